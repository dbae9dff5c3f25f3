"""Turn a camera path into what the solvers stabilise: capture times, sweeps, the subject and its framing."""
