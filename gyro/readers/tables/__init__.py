"""The parser of text tables: their header, the meaning of their columns, and their numbers."""
