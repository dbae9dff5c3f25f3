"""Send requests to the tuning page's server."""

import json
from http.client import HTTPConnection
from typing import Any
from urllib.parse import urlsplit

from tests.stabilize.tuning.conftest import Served


def ask(served: Served, path: str, about: Any = None, method: str = "GET", **headers: str) -> tuple[int, bytes, Any]:
    """Status, body and headers of an answer; `path` follows the token, or is a whole one with a slash before it."""
    address = urlsplit(served.address)
    connection = HTTPConnection(address.hostname or "", address.port or 0, timeout=20)
    body = None if about is None else about if isinstance(about, bytes) else json.dumps(about).encode()
    connection.request(method, path if path.startswith("/") else address.path + path, body, headers)
    answer = connection.getresponse()
    found = answer.status, answer.read(), answer.headers
    connection.close()
    return found


def told(served: Served, question: str, **about: Any) -> tuple[int, Any]:
    status, body, _ = ask(served, f"ask/{question}", about, "POST")
    return status, json.loads(body)
