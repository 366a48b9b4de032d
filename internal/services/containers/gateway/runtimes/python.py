"""Serves a Python function over HTTP. It needs Python 3.9 or later, and only its standard library."""

import base64
import importlib
import json
import os
import signal
import socketserver
import sys
import threading
import traceback
from http.server import BaseHTTPRequestHandler
from typing import Any, Awaitable, Callable
from urllib.parse import parse_qsl

MAX_BODY_BYTES = 6 << 20

Event = dict[str, Any]
Response = tuple[int, list[tuple[str, str]], bytes]

LOOP_LOCK = threading.Lock()
LOOPS: list[Any] = []


def load() -> Callable[[Event], Any]:
    module, _, name = (os.environ.get("HCP_HANDLER") or "main.handler").rpartition(".")
    sys.path[0] = os.getcwd()
    handler: Callable[[Event], Any] = getattr(importlib.import_module(module.replace("/", ".")), name)
    return handler


def wait_for(result: Awaitable[Any]) -> Any:
    """All asynchronous handlers share one loop, so that they can keep their clients."""
    import asyncio  # It would double the start of every other function.

    async def run() -> Any:
        try:
            return await result
        except SystemExit as stop:
            raise RuntimeError("the handler has called exit") from stop

    with LOOP_LOCK:
        if not LOOPS:
            LOOPS.append(asyncio.new_event_loop())
            threading.Thread(target=LOOPS[0].run_forever, daemon=True).start()
    return asyncio.run_coroutine_threadsafe(run(), LOOPS[0]).result()


def response_of(result: Any) -> Response:
    """A dict with an HTTP status is a whole response. Any other result is a body."""
    status = 200
    headers: list[tuple[str, str]] = []
    has_status = isinstance(result, dict) and result.get("status") in range(200, 600)
    if has_status and result.keys() <= {"status", "headers", "body"}:
        for name, values in result.get("headers", {}).items():
            headers += [(str(name).lower(), str(value)) for value in (values if isinstance(values, list) else [values])]
        status, result = int(result["status"]), result.get("body")
    if any(c in "\r\n" or ord(c) > 255 for name, value in headers for c in name + value):
        raise ValueError("the response has an invalid header")
    if result is None:
        return status, headers, b""
    if isinstance(result, bytes):
        media, body = "application/octet-stream", result
    elif isinstance(result, str):
        media, body = "text/plain; charset=utf-8", result.encode()
    else:
        media, body = "application/json", json.dumps(result).encode()
    return status, headers if "content-type" in dict(headers) else [*headers, ("content-type", media)], body


class Requests(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    wbufsize = -1

    def read_body(self) -> bytes:
        """Discards what is far beyond the limit, because a close with unread data would lose the response."""
        body = bytearray()

        def read(size: int) -> None:
            while size and (part := self.rfile.read(min(size, 1 << 16))):
                size -= len(part)
                if len(body) <= MAX_BODY_BYTES:
                    body.extend(part)

        if self.headers.get("Transfer-Encoding") != "chunked":
            read(int(self.headers.get("Content-Length", 0)))
            return bytes(body)
        while size := int(self.rfile.readline().split(b";")[0], 16):
            read(size)
            self.rfile.readline()
        while self.rfile.readline().strip():
            pass
        return bytes(body)

    def event_of(self, body: bytes) -> Event:
        if "Hcp-Trigger" in self.headers:
            message: Event = json.loads(body)
            return message
        path, _, query = self.path.partition("?")
        event: Event = {
            "trigger": "http",
            "method": self.command,
            "path": path,
            "query": dict(parse_qsl(query, keep_blank_values=True)),
            "raw_query": query,
            "headers": {name.lower(): ", ".join(self.headers.get_all(name, [])) for name in self.headers},
        }
        try:
            event["body"] = body.decode()
        except UnicodeDecodeError:
            event["body_base64"] = base64.b64encode(body).decode()
        return event

    def call(self) -> Response:
        body = self.read_body()
        if len(body) > MAX_BODY_BYTES:
            return 413, [], b"the request is larger than 6 MiB\n"
        try:
            result = HANDLER(self.event_of(body))
            return response_of(wait_for(result) if hasattr(result, "__await__") else result)
        except (Exception, SystemExit):
            traceback.print_exc()
            return 500, [], b"the function has failed\n"

    def respond(self) -> None:
        status, headers, body = self.call()
        has_body = status not in (204, 304)
        self.send_response_only(status)
        for name, value in headers:
            if name not in ("content-length", "transfer-encoding"):
                self.send_header(name, value)
        if has_body:
            self.send_header("content-length", str(len(body)))
        self.end_headers()
        if has_body and self.command != "HEAD":
            self.wfile.write(body)

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = do_OPTIONS = respond

    def handle_expect_100(self) -> bool:
        return True  # The gateway answers it.


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True
    request_queue_size = 1024


if __name__ == "__main__":  # multiprocessing imports this file again.
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))  # The gateway has waited for the requests.
    HANDLER = load()
    Server((os.environ.get("HCP_LISTEN", "0.0.0.0"), int(os.environ["PORT"])), Requests).serve_forever()
