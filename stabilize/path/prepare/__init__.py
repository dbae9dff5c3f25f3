"""Turn a camera path into what the solvers stabilise: the blend with a subject, and its framing."""
