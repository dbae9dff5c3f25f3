"""Notes on what the means of a summary table do not show."""

from collections import Counter
from collections.abc import Iterable, Sequence
from statistics import fmean

from stabilize.metrics.dataset.run import Outcome
from stabilize.metrics.dataset.statistics import MIN_CLIPS, duel
from stabilize.metrics.names import label
from stabilize.metrics.notes import PARTIAL_KINDS
from stabilize.notes.note import notes_of_kind

FAILED_FRACTION_MAX = 0.1  # of a clip's frames; a cut or a few blurred frames stay below it
INPUT_FIRST_NOTE = "This formula of stability ranks the unstabilised input first, because it rewards slow sway."


def assumed_rate_notes(outcomes: Sequence[Outcome]) -> list[str]:
    """Repeat the note on the frame rate of inputs that are images."""
    notes = {note for outcome in outcomes for note in notes_of_kind(outcome.notes, "assumed_rate")}
    return [f"For inputs that are folders, {note}." for note in sorted(notes)]


def storage_notes(outcomes: Sequence[Outcome]) -> list[str]:
    """Say for each method what was undone of how its results were stored: name, frame rate, size and padding."""
    notes = []
    for method in sorted({outcome.job.method for outcome in outcomes}):
        scored = [outcome for outcome in outcomes if outcome.job.method == method and outcome.judgement]
        counts = Counter(change for outcome in scored for change in _storage_changes(outcome))
        if changes := ", ".join(f"{change} ({count}/{len(scored)})" for change, count in counts.items()):
            notes.append(f"Before measuring {method}, {changes}.")
    return notes


def _storage_changes(outcome: Outcome) -> list[str]:
    job, changes = outcome.job, notes_of_kind(outcome.notes, "storage_undone")
    is_renamed = job.out.parent != job.ref.parent and job.ref.stem != job.out.stem and job.ref.stem in job.out.stem
    if is_renamed:  # beside its input, a result needs another name
        changes.insert(0, "the output's renaming was undone")
    return changes


def partial_measurement_notes(outcomes: Sequence[Outcome], names: Sequence[str], mode: str) -> list[str]:
    """Count each method's clips in which these scores leave out many frames, or frames were skipped or retimed."""

    def has_many_failures(outcome: Outcome) -> bool:
        scores = (outcome.score(name) for name in names if outcome.value(name) is not None)
        return any(score["failures"] > FAILED_FRACTION_MAX * score["total"] > 0 for score in scores)

    def counts(selected: Iterable[Outcome]) -> str:
        clips, partial = (Counter(outcome.job.method for outcome in group) for group in (outcomes, selected))
        return ", ".join(f"{method} {count}/{clips[method]}" for method, count in partial.items())

    notes = []
    if failed := counts(filter(has_many_failures, outcomes)):
        notes.append(
            f"Clips with over {100 * FAILED_FRACTION_MAX:.0f} % of their frames not measured: {failed}. "
            f"The column 'failures' of {mode}.md names them."
        )
    if skipped := counts(one for one in outcomes if notes_of_kind(one.notes, *PARTIAL_KINDS)):
        notes.append(f"Clips of which some frames were skipped: {skipped}. {mode}.json gives the reasons.")
    if retimed := counts(one for one in outcomes if notes_of_kind(one.notes, "retimed")):
        notes.append(
            f"Clips that were measured at another speed than their input's: {retimed}. Their shake and stability "
            f"do not compare with those of other methods. {mode}.json gives the speeds."
        )
    return notes


def ranking_notes(outcomes: Sequence[Outcome], names: Sequence[str], mode: str) -> list[str]:
    """Say where the method with the best mean loses on most clips, so that a few clips decide the ranking.

    Also say if a paper's stability prefers the input to every method.
    """
    notes = []
    for name in names:
        measured = [outcome for outcome in outcomes if outcome.value(name) is not None]
        by_method: dict[str, dict[tuple[str, str], float]] = {}
        for outcome in measured:
            by_method.setdefault(outcome.job.method, {})[outcome.clip_key] = outcome.score(name)["value"]
        if not by_method:
            continue
        better = measured[0].score(name)["better"]
        means = {method: fmean(values.values()) for method, values in by_method.items()}
        leader = (min if better == "lower" else max)(means, key=means.__getitem__)
        inputs = {o.clip_key: o.score(name)["input"] for o in measured}
        if mode != "robust" and name == "stability" and None not in inputs.values():
            notes += [INPUT_FIRST_NOTE] * (fmean(inputs.values()) > means[leader])
        for rival, values in by_method.items():
            pairs = [(values[clip], by_method[leader][clip]) for clip in values.keys() & by_method[leader].keys()]
            wins = duel(rival, leader, pairs, better, measured[0].score(name)["unit"]).wins
            if len(pairs) >= MIN_CLIPS and wins > len(pairs) / 2:
                notes.append(
                    f"In {label(name, mode)}, {leader} has the best mean, "
                    f"but {rival} is better on {wins} of {len(pairs)} clips."
                )
    return notes
