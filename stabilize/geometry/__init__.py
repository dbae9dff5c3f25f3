"""Mathematics that several stages share: grids, similarities, rotations, crop windows and filters along time."""
