"""The checkpoint of a complete output, so that a run that was interrupted in its comparison repeats only that.

It holds the report. Its key includes the state of the output, so it is void once that file is changed or removed.
"""

import json
import os
from contextlib import suppress
from dataclasses import replace

import msgspec

from stabilize.errors import InputError, file_errors
from stabilize.files import read_bytes, write_text
from stabilize.files.errors import LocalFileError
from stabilize.notes.note import Note, merge_notes
from stabilize.pipeline.checkpoints.resume import run_key
from stabilize.pipeline.plan import RunPlan
from stabilize.reporting.report import Report
from stabilize.storage.checkpoints import OUTPUT_STAGE, CheckpointFolder, Checkpoints, Defects, resume_folder
from stabilize.storage.keys import file_state

REPORT_BYTES_MAX = 1 << 24


def save_output_checkpoint(plan: RunPlan, folder: CheckpointFolder, report: Report) -> None:
    """Record that the output is complete, and delete the checkpoints that led to it. Raises OutputError."""
    checkpoints = folder.stage(OUTPUT_STAGE, _key(plan), 1)
    with file_errors():
        write_text(checkpoints.file(0), json.dumps(report.record()), overwrite=True)
    checkpoints.commit(0, Defects())
    folder.keep_only(OUTPUT_STAGE)


def finished_report(plan: RunPlan) -> Report | None:
    """Return the report of an interrupted run that has completed this plan's output, or None. Nothing is changed."""
    target = plan.request.target
    assert target is not None
    with suppress(InputError, LocalFileError, OSError):
        checkpoints = Checkpoints(resume_folder(target), OUTPUT_STAGE, _key(plan), 1)
        if checkpoints.is_valid(0):
            record = json.loads(read_bytes(checkpoints.file(0), REPORT_BYTES_MAX, "checkpoint"))
            report = msgspec.convert(record, Report, dec_hook=lambda _, note: Note(**note))
            return replace(report, target=os.fspath(target), warnings=merge_notes(report.notes))
    return None


def _key(plan: RunPlan) -> str:
    outputs = [file_state(file) for file in (plan.request.target, plan.request.mask) if file is not None]
    return run_key(plan, plan.config, outputs)
