"""Write the start of a clip at 320x180: `python .ci/small_clip.py IN OUT SECONDS [fade]`.

With `fade`, the last second fades to black.
"""

import sys

import av

source, target, duration_s, fades = *sys.argv[1:3], float(sys.argv[3]), "fade" in sys.argv[4:]
with av.open(source) as clip, av.open(target, "w") as out:
    video = clip.streams.video[0]
    graph = av.filter.Graph()
    fade = graph.add("fade", f"out:st={duration_s - 1}:d=0.5") if fades else graph.add("null")
    graph.link_nodes(graph.add_buffer(template=video), graph.add("scale", "320:180"), fade, graph.add("buffersink"))
    graph.configure()
    stream = out.add_stream("libx264", rate=video.average_rate, options={"crf": "18", "preset": "veryfast"})
    context = stream.codec_context
    context.width, context.height, context.pix_fmt = 320, 180, "yuv420p"
    stream.time_base = video.time_base
    for frame in clip.decode(video):
        if frame.time >= duration_s:
            break
        graph.push(frame)
        out.mux(stream.encode(graph.pull()))
    out.mux(stream.encode(None))
