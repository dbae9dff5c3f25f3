"""The default solver: one similarity per frame from one objective, with the crop as a hard constraint."""
