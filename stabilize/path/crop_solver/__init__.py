"""The default solver: convex optimisation of one similarity per frame, with the crop as a hard constraint."""
