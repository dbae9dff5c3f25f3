"""Find the prefix and suffix that a method has added to the names of its results, as in `walk_stabilized.mp4`."""

from collections import defaultdict
from collections.abc import Collection, Iterator
from itertools import combinations


def original_names(results: Collection[str], clips: Collection[str]) -> dict[str, str]:
    """Return the clip's name for each result that has the most common prefix and suffix. Names have no extension.

    Nothing is returned if other results have another prefix or suffix just as often, because either may be meant.
    """
    by_affixes: defaultdict[tuple[str, str], dict[str, str]] = defaultdict(dict)
    for result in results:
        for prefix, clip, suffix in _splits(result, clips):
            by_affixes[prefix, suffix][result] = clip
    plausible = [
        names
        for (prefix, suffix), names in by_affixes.items()
        if len(names) > 1 or not any(_joins(prefix, clip) or _joins(clip, suffix) for clip in names.values())
    ]
    # `walk_2_out` is the result of `walk_2` rather than of `walk`.
    best = max(plausible, key=lambda names: (len(names), sum(map(len, names.values()))), default={})
    is_ambiguous = any(len(names) == len(best) and names.keys() != best.keys() for names in plausible)
    return {} if is_ambiguous else best


def _splits(result: str, clips: Collection[str]) -> Iterator[tuple[str, str, str]]:
    """Yield every way to read a name as a prefix, a clip and a suffix that does not split a number."""
    cuts = [at for at in range(len(result) + 1) if not (0 < at < len(result) and result[at - 1 : at + 1].isdigit())]
    for start, end in combinations(cuts, 2):
        if result[start:end] in clips:
            yield result[:start], result[start:end], result[end:]


def _joins(left: str, right: str) -> bool:
    """Return whether two parts of a name meet within a word, which one name alone may do by chance."""
    return left[-1:].isalpha() and right[:1].isalpha()
