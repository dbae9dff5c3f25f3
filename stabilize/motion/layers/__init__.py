"""Tell the background from what moves by itself and from what is fixed to the frame."""
