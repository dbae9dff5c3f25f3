"""Read and write metadata: colour, HDR, stereo layout and the recording date."""
