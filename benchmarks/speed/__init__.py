"""Wall time, CPU time, memory and latency."""
