"""Plan a preview: a few seconds, cut from the path that the whole run would have, or as near to it as is quick."""

from dataclasses import replace

from stabilize.core import Motion
from stabilize.pipeline.analysis import duration_s
from stabilize.pipeline.checkpoints.motion_cache import load_cached_motion
from stabilize.pipeline.context import Run
from stabilize.pipeline.plan import RunPlan, plan_run
from stabilize.pipeline.preview import WHOLE_S_MAX, context_config, preview_config
from stabilize.pipeline.stages.motion import keeps_matches
from stabilize.pipeline.stages.sync import find_gyro_logs


def plan_preview(whole: RunPlan, length_s: float, at_s: float | None) -> RunPlan:
    """Return the plan for so many seconds around a time, or around the strongest shake. Raises like `plan_run`."""
    info, config, request = whole.source, whole.config, whole.request
    assert request.target is not None
    is_short = duration_s(info) <= WHOLE_S_MAX
    # The first preview of a short video fills the cache. The next one must not choose another part because of that.
    motion = None if is_short else _cached_motion(whole)
    shown = preview_config(info, length_s, at_s, config, motion, request.target)
    is_whole = is_short or motion is not None
    context = whole if is_whole else plan_run(info, context_config(info, shown.part, config), request)
    return replace(plan_run(info, shown, request), context=context)


def _cached_motion(plan: RunPlan) -> Motion | None:
    """Return the motion that a run would take from the cache, if it is there."""
    if not plan.request.cached:
        return None
    has_log = find_gyro_logs(Run(plan)) is not None
    return load_cached_motion(plan.info, plan.config, keeps_matches(plan.config, has_log=has_log))
