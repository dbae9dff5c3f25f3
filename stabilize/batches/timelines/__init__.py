"""An editor's timeline as the input of a batch: `formats` reads and writes it, and `relinking` plans and edits it."""
