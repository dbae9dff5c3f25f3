"""Use a gyroscope's samples while they arrive, for live video. Nothing here waits, and all buffers are bounded.

tables         parses a text log, or a table of OIS samples or frame times, piece by piece
whole          passes on a log that could only be read whole
samples        takes samples from any thread, puts them in order, and integrates them
camera         turns a profile and the stated values into what the other modules need
sensors        gives the rotation of the camera and the shift of its lens at any time
image_motion   reduces the motion of the image and the log's prediction of it to three comparable numbers
search         finds the time offset between both, anywhere in the buffered log
offset         follows that offset from frame to frame
synchroniser   combines these, and decides how far the log is trusted in each frame
"""
