"""Who may talk to the page's server: whoever has its whole address, from a page of its own, on this machine."""

import secrets

from starlette.datastructures import Headers
from starlette.responses import Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

type App = ASGIApp
PATH_CHARACTERS_MAX = 1024  # far more than the page asks for; Python refuses to parse numbers of 4300 digits
HEADERS = {
    "content-security-policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob: data:; "
    "media-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    "cross-origin-opener-policy": "same-origin",
    "cross-origin-resource-policy": "same-origin",
    "referrer-policy": "no-referrer",  # the address has the token
    "x-content-type-options": "nosniff",
    "cache-control": "no-store",
}


class Guard:
    """An ASGI application around another, which only sees requests with the token in their path.

    `port` is that of the server. A page of another site that has its name resolve to this machine still sends that
    name as the host, and a script of another page its own origin: both are refused.
    """

    def __init__(self, app: App, token: str, port: int) -> None:
        self._app, self._token = app, token.encode()
        self._hosts = {f"{name}:{port}" for name in ("127.0.0.1", "localhost")}
        self._origins = {f"http://{host}" for host in self._hosts}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def send_guarded(message: Message) -> None:
            if message["type"] == "http.response.start":
                headers = [(name.encode(), value.encode()) for name, value in HEADERS.items()]
                message["headers"] = [*message.get("headers", ()), *headers]
            await send(message)

        if scope["type"] == "http":
            app = self._app if self._may_enter(scope) else Response(status_code=403)
            await app(scope, receive, send_guarded)

    def _may_enter(self, scope: Scope) -> bool:
        headers = Headers(scope=scope)
        hosts, origins = headers.getlist("host"), set(headers.getlist("origin"))
        token = scope["path"].encode().partition(b"/")[2].partition(b"/")[0]  # `OPTIONS *` has no slash
        is_here = len(hosts) == 1 and hosts[0] in self._hosts and origins <= self._origins
        return secrets.compare_digest(token, self._token) and is_here and len(scope["path"]) <= PATH_CHARACTERS_MAX
