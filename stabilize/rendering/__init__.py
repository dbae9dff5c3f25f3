"""Render output frames from a stabilised path and the decoded video.

`renderer` places each decoded frame on the path's timeline (`frames`), chooses the output timestamps (`retiming`) and
calls a composer (`compose`), which resamples frames with a backend (`warp`). `fill`, `overlays`, `restore` and `stereo`
provide the composers other than the plain crop.
"""
