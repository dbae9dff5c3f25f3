"""Create the filters of a chain in a PyAV graph, and link them by their order and their labels."""

from collections.abc import Sequence
from itertools import zip_longest
from typing import Any, NamedTuple

from stabilize.rendering.filters.catalogue import RETIMING, RETIMING_ADVICE, check_available, check_writes_no_file
from stabilize.rendering.filters.syntax import FilterSpec, chain_error, parse_chain


class _Pad(NamedTuple):
    """An input or output of a filter."""

    position: int
    """Of the filter in the chain."""
    number: int
    label: str | None


def append_chain(graph: Any, previous: Any, chain: str) -> Any:
    """Add a chain after the filter `previous`, and return the filter that gives its output.

    Raises UsageError, and FFmpeg's errors for invalid options.
    """
    specs = parse_chain(chain)
    for spec in specs:
        check_available(spec)
    check_writes_no_file(specs)
    filters = [graph.add(spec.name, _arguments(spec), name=spec.instance) for spec in specs]
    links, inputs, outputs = _find_links(specs, filters)
    for side, pads in (("input", inputs), ("output", outputs)):
        if len(pads) != 1:
            names = ", ".join(f"[{pad.label}]" if pad.label else specs[pad.position].name for pad in pads)
            raise chain_error(
                f"the chain must have exactly one open {side}, but has {len(pads)} ({names or 'all are linked'}): "
                "check its labels; the filter movie reads a second image"
            )
    fed = _downstream(inputs[0].position, links)  # a second source, such as a logo, may be looped or retimed
    if retiming := sorted(RETIMING.intersection(specs[position].name for position in fed)):
        raise chain_error(f"{retiming[0]} changes the timing of the frames: ", RETIMING_ADVICE)
    if outputs[0].position not in fed:
        raise chain_error("the video does not reach the output of the chain: check its labels")
    for source, target in links:
        if source.position in _downstream(target.position, links):
            raise chain_error(f"the output of {specs[source.position].name} leads back to it: check the labels")
        filters[source.position].link_to(filters[target.position], source.number, target.number)
    previous.link_to(filters[inputs[0].position], 0, inputs[0].number)
    last = graph.add("null")
    filters[outputs[0].position].link_to(last, outputs[0].number)
    return last


def _arguments(spec: FilterSpec) -> str:
    """Return the options of a filter, with decoding threads turned off.

    PyAV holds the GIL while it frees a graph and waits for its threads. A thread that logs then waits for the GIL.
    """
    is_decoder = spec.name in ("movie", "amovie")
    return f"{spec.arguments.removesuffix(':')}:dec_threads=1" if is_decoder and spec.arguments else spec.arguments


def _find_links(
    specs: Sequence[FilterSpec], filters: Sequence[Any]
) -> tuple[list[tuple[_Pad, _Pad]], list[_Pad], list[_Pad]]:
    """Return the links as (output, input), and the inputs and outputs that remain open."""
    inputs, outputs, links = list[_Pad](), list[_Pad](), []
    for position, (spec, context) in enumerate(zip(specs, filters, strict=True)):
        for pads, labels, own in ((inputs, spec.inputs, context.inputs), (outputs, spec.outputs, context.outputs)):
            if len(labels) > len(own):
                raise chain_error(f"{spec.name} has no input or output for the label [{labels[-1]}]: remove it")
            pads.extend(_Pad(position, number, label) for number, label in zip_longest(range(len(own)), labels))
    for source in tuple(outputs):
        following = source.position + 1 if specs[source.position].feeds_next else None
        matching = (pad for pad in inputs if pad.label == source.label and (pad.label or pad.position == following))
        if target := next(matching, None):
            links.append((source, target))
            outputs.remove(source)
            inputs.remove(target)
    return links, inputs, outputs


def _downstream(first: int, links: Sequence[tuple[_Pad, _Pad]]) -> set[int]:
    """Return the positions of a filter and of all that receive its frames."""
    reached = {first}
    while added := {target.position for source, target in links if source.position in reached} - reached:
        reached |= added
    return reached
