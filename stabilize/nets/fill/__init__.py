"""Networks that fill the borders of a warped frame from its neighbours."""
