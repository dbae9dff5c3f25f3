"""The page's server: its own files, pictures, fields, and answers in JSON."""

import re
from collections.abc import Callable, Mapping, Sequence
from functools import cache
from importlib.resources import files
from pathlib import Path
from typing import Any

import msgspec
from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.requests import ClientDisconnect, Request
from starlette.responses import FileResponse, Response
from starlette.routing import Route

from stabilize.errors import OutputError, StabilizeError, UsageError
from stabilize.files import LocalFileError
from stabilize.tuning import shown
from stabilize.tuning.advice import advice_text
from stabilize.tuning.answers import ANSWERS, Session
from stabilize.tuning.still import render_still

BODY_BYTES_MAX = 1 << 20
PTS = re.compile(r"-?[0-9]{1,18}")
KINDS = {".html": "text/html", ".css": "text/css", ".js": "text/javascript"}


def page_app(session: Session) -> Starlette:
    """The application for one clip."""
    return application(clip_routes("/{token}", lambda _: session))


def application(routes: Sequence[Route]) -> Starlette:
    """Its paths begin with any word: `guard.Guard` checks it."""
    kinds = (StabilizeError, LocalFileError)
    return Starlette(routes=routes, exception_handlers=dict.fromkeys(kinds, _told))


def clip_routes(place: str, session_of: Callable[[Request], Session]) -> list[Route]:
    """The page of a clip, and all that it asks for."""

    async def answer(request: Request) -> Response:
        question = ANSWERS.get(request.path_params["question"])
        if question is None:
            return Response(status_code=404)
        asked = await _body(request)
        return _json(await run_in_threadpool(lambda: question(session_of(request), asked)))

    def picture(request: Request) -> Response:
        if not PTS.fullmatch(request.path_params["pts"]):
            return Response(status_code=404)
        found = session_of(request).pictures.at(int(request.path_params["pts"]))
        return Response(found.jpeg, media_type="image/jpeg", headers={"x-pts": str(found.pts)})

    def fields(request: Request) -> Response:
        number, first, count = (request.path_params[name] for name in ("number", "first", "count"))
        data = shown.fields(session_of(request).clip.path(number), first, count)
        return Response(data, media_type="application/octet-stream")

    def still(request: Request) -> Response:
        clip = session_of(request).clip
        data = render_still(clip.info, clip.solved(request.path_params["number"]), request.path_params["frame"])
        return Response(data, media_type="image/png")

    def rendered(request: Request) -> Response:
        rendering = session_of(request).rendering
        is_latest = rendering is not None and rendering.number == request.path_params["number"]
        if rendering is None or not is_latest or rendering.status != "done" or not rendering.target.is_file():
            return Response(status_code=404)
        # Browsers refuse QuickTime's own type, although they play its H.264.
        is_matroska = rendering.target.suffix.lower() in (".mkv", ".webm")
        return FileResponse(rendering.target, media_type="video/webm" if is_matroska else "video/mp4")

    return [
        Route(place + "/", asset),
        Route(place + "/page/{name}", asset),
        Route(place + "/ask/{question}", answer, methods=["POST"]),
        Route(place + "/picture/{pts}", picture),
        Route(place + "/fields/{number:int}/{first:int}/{count:int}", fields),
        Route(place + "/still/{number:int}/{frame:int}", still),
        Route(place + "/rendered/{number:int}", rendered),
    ]


def asset(request: Request) -> Response:
    """One of the page's own files."""
    found = _assets().get(request.path_params.get("name", "index.html"))
    return Response(status_code=404) if found is None else Response(found[0], media_type=found[1])


async def _body(request: Request) -> Mapping[str, Any]:
    """The JSON object of a request. Raises UsageError for anything else."""
    data = b""
    try:
        async for part in request.stream():
            data += part
            if len(data) > BODY_BYTES_MAX:
                raise UsageError(f"the request is too large; the limit is {BODY_BYTES_MAX >> 20} MiB")
        return msgspec.json.decode(data or b"{}", type=dict[str, Any])
    except ClientDisconnect as error:
        raise UsageError("the request was interrupted") from error
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        raise UsageError(f"the request must be a JSON object ({error})") from error


def _json(value: Any, status: int = 200) -> Response:
    return Response(msgspec.json.encode(value), status, media_type="application/json")


def _told(request: Request, error: Exception) -> Response:
    """An error that the user can mend, as text for the page."""
    exists = isinstance(error, OutputError) and "already exists" in str(error)
    return _json({"error": advice_text(error), "exists": exists}, 400)


@cache
def _assets() -> dict[str, tuple[bytes, str]]:
    """The page's own files."""
    folder = files("stabilize.tuning").joinpath("page")
    found = [(file.name, Path(file.name).suffix) for file in folder.iterdir()]
    return {name: (folder.joinpath(name).read_bytes(), KINDS[suffix]) for name, suffix in found if suffix in KINDS}
