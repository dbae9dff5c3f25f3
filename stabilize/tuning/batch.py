"""The page of a batch, served: each clip on it opens to be tuned, and its settings go back into the list."""

import threading
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import HTMLResponse, Response
from starlette.routing import Route

from stabilize.batches.jobs import Job, with_tuned
from stabilize.batches.ledger import open_ledger
from stabilize.batches.page import STYLE, page
from stabilize.batches.tuned import output_name, put_back
from stabilize.errors import UsageError
from stabilize.files.reading import PathLike
from stabilize.pipeline.plan import plan_run
from stabilize.pipeline.request import RunRequest
from stabilize.pipeline.sinks import check_sinks
from stabilize.pipeline.source import select_video
from stabilize.settings.config import Config
from stabilize.settings.overrides import with_overwrite
from stabilize.tuning.answers import Session
from stabilize.tuning.app import application, asset, clip_routes
from stabilize.tuning.clip import Clip
from stabilize.video.decode.open_input import reopen

OPEN_MAX = 2  # clips, besides those that are being written: each has an analysis, and pictures in memory


class Batch:
    """The clips of a batch that has run. Several threads may call it.

    `inputs` are the files of the command line, such as that of `--config`; the page never replaces them.
    """

    def __init__(self, jobs: Sequence[Job], folder: Path, inputs: Sequence[PathLike | None] = ()) -> None:
        self.is_finished = False
        """Whether the user has asked for the tuned clips to be steadied."""
        self._jobs, self._folder = jobs, folder
        self._inputs = [*inputs, *(file for job in jobs for file in (job.source, job.gyro))]
        self._lock = threading.Lock()
        self._open: dict[int, Session] = {}
        with open_ledger(folder) as ledger:
            self._records = ledger.records()

    def app(self, end: Callable[[], None]) -> Starlette:
        """The application; `end()` ends its server."""

        def finish(request: Request) -> Response:
            self.is_finished = True
            end()
            return Response(b"{}", media_type="application/json")

        routes = [
            Route("/{token}/", self._page),
            Route("/{token}/batch.css", lambda _: Response(STYLE, media_type="text/css")),
            Route("/{token}/page/{name}", asset),
            Route("/{token}/ask/finish", finish, methods=["POST"]),
        ]
        return application([*routes, *clip_routes("/{token}/{clip:int}", self._session)])

    def close(self) -> None:
        """End all that runs in the background."""
        with self._lock:
            for session in self._open.values():
                session.close()

    def _page(self, request: Request) -> Response:
        links = {output_name(job.target, self._folder): f"{number}/" for number, job in enumerate(self._jobs)}
        return HTMLResponse(page(self._records, self._folder, links).encode(errors="backslashreplace"))

    def _session(self, request: Request) -> Session:
        number = request.path_params["clip"]
        if number >= len(self._jobs):
            raise UsageError("the batch has no such clip")
        with self._lock:
            self._open[number] = self._open.pop(number) if number in self._open else self._begin(self._jobs[number])
            for oldest in [key for key, one in self._open.items() if not one.is_writing][:-OPEN_MAX]:
                self._open.pop(oldest).close()
            return self._open[number]

    def _begin(self, job: Job) -> Session:
        (job,) = with_tuned([job], self._folder)
        config = replace(job.config, encode=replace(job.config.encode, overwrite=False))
        clip = Clip(select_video(job.source, config), config, job.gyro)
        # Not the batch's own output: a batch replaces no file that it has not written.
        target = job.target.absolute().with_stem(f"{job.target.stem}_tuned")
        return Session(clip, config, target, partial(self._apply, job), self._inputs)

    def _apply(self, job: Job, config: Config, changed: Mapping[str, Any]) -> None:
        """Store the changed settings of a clip, if they pass the checks with which its run begins."""
        plan = plan_run(job.source, with_overwrite(config), RunRequest(job.target, gyro=job.gyro))
        with reopen(plan.info) as source:
            check_sinks(plan, source)
        put_back(self._folder, job.target, changed)
