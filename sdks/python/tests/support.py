"""Faults, and the concurrency that the scenarios need in both their forms."""

import asyncio
import os
import re
import socket
import socketserver
import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import httpx
import pytest

from holdfast_kv import HoldfastError

# Far above what anything needs on a machine with other work.
PATIENCE_MS = 60_000


@contextmanager
def fails(code: str, outcome: str = "not_applied") -> Iterator[pytest.ExceptionInfo[HoldfastError]]:
    with pytest.raises(HoldfastError) as caught:
        yield caught
    assert (caught.value.code, caught.value.outcome) == (code, outcome), caught.value


class Tools:
    @staticmethod
    def together(*functions: Callable[[], Any]) -> list[Any]:
        with ThreadPoolExecutor(len(functions)) as pool:
            return [future.result() for future in [pool.submit(function) for function in functions]]

    @staticmethod
    def sleep(ms: float) -> None:
        time.sleep(ms / 1000)

    @staticmethod
    def control(action: str) -> str:
        """Has the cluster do something, such as `kill-leader`."""
        url = f"{os.environ['CONTROL_URL']}/{action}"
        return httpx.post(url, timeout=None, trust_env=False).raise_for_status().text

    @staticmethod
    def lock_waiters(keyspace: str, name: str) -> int:
        url = f"{os.environ['GATEWAY_URL']}/v1/keyspaces/{keyspace}/locks/{name}"
        headers = {"authorization": f"Bearer {os.environ['TOKEN']}"}
        return int(httpx.get(url, headers=headers, timeout=None, trust_env=False).json().get("waiting", -1))


def lock_holder(keyspace: str, name: str) -> object:
    url = f"{os.environ['GATEWAY_URL']}/v1/keyspaces/{keyspace}/locks/{name}"
    headers = {"authorization": f"Bearer {os.environ['TOKEN']}"}
    return httpx.get(url, headers=headers, timeout=None, trust_env=False).json()["holders"][0].get("holder")


def post_json(path: str, text: str) -> None:
    """Sends JSON that the client cannot produce."""
    headers = {"authorization": f"Bearer {os.environ['TOKEN']}", "content-type": "application/json"}
    url = os.environ["GATEWAY_URL"] + path
    httpx.post(url, headers=headers, content=text, timeout=None, trust_env=False).raise_for_status()


class AsyncTools:
    @staticmethod
    async def together(*functions: Callable[[], Awaitable[Any]]) -> list[Any]:
        return await asyncio.gather(*(function() for function in functions))

    @staticmethod
    async def sleep(ms: float) -> None:
        await asyncio.sleep(ms / 1000)

    @staticmethod
    async def control(action: str) -> str:
        return await asyncio.to_thread(Tools.control, action)

    @staticmethod
    async def lock_waiters(keyspace: str, name: str) -> int:
        return await asyncio.to_thread(Tools.lock_waiters, keyspace, name)


@contextmanager
def impostor(
    body: str, status: int = 200, content_type: str = "application/json", first: str | None = None
) -> Iterator[str]:
    """The URL of a server that gives the same response to every request, or to all but the `first`."""
    bodies = iter([first or body])

    class Handler(BaseHTTPRequestHandler):
        def answer(self) -> None:
            self.rfile.read(int(self.headers.get("content-length", 0)))
            self.send_response_only(status)
            self.send_header("content-type", content_type)
            self.end_headers()
            self.wfile.write(next(bodies, body).encode())

        do_GET = do_PUT = do_POST = do_PATCH = do_DELETE = answer

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()


@contextmanager
def raw_server(*responses: bytes) -> Iterator[str]:
    """The URL of a server that answers the first request of each connection with the next of these."""
    left = iter(responses)

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            while self.rfile.readline().strip():
                pass
            self.wfile.write(next(left))

    with socketserver.TCPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()


class Clock:
    """Stands in for `time.monotonic`, so that a test can let deadlines pass without waiting for them."""

    def __init__(self) -> None:
        self._real = time.monotonic
        self._skipped_s = 0.0
        self._lock = threading.Lock()

    def __call__(self) -> float:
        return self._real() + self._skipped_s

    def advance(self, ms: float) -> None:
        with self._lock:
            self._skipped_s += ms / 1000


class Proxy:
    """A path to a gateway. It ends the connection at a response that it `loses` or a request it `drops`.

    A request without a body that it `refuses` gets the status 429, as from an overloaded gateway.
    """

    def __init__(self, gateway: str) -> None:
        self.loses: Callable[[bytes], bool] = lambda _: False
        self.drops: Callable[[bytes], bool] = lambda _: False
        self.refuses: Callable[[bytes], bool] = lambda _: False
        self.rewrites: Callable[[bytes], bytes] = lambda request: request
        self.lost = 0
        self.is_silent = False
        self._target = httpx.URL(gateway)
        self._server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), self._carry)  # type: ignore[arg-type]
        self._server.daemon_threads = True
        self.url = f"http://127.0.0.1:{self._server.server_address[1]}"
        threading.Thread(target=self._server.serve_forever, args=(0.01,), daemon=True).start()

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()

    def show_lost_state(self, revision: int) -> None:
        """The next read of a snapshot gets the state at this revision, and all later requests the real one.

        To the client, the cluster has then lost writes after that read, as by a return to a disk snapshot.
        """

        def rewrite(request: bytes) -> bytes:
            changed, count = re.subn(rb"^(GET \S*[?&]revision=)\d+", rb"\g<1>%d" % revision, request)
            if count:
                self.rewrites = lambda request: request
            return changed

        self.rewrites = rewrite

    def _carry(self, near: socket.socket, *_: object) -> None:
        with socket.create_connection((self._target.host, self._target.port)) as far:
            for end in (near, far):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            requests = threading.Thread(target=self._pipe, args=(near, far, False), daemon=True)
            requests.start()
            self._pipe(far, near, True)
            requests.join()

    def _pipe(self, source: socket.socket, target: socket.socket, is_response: bool) -> None:
        with suppress(OSError):
            while data := source.recv(4096):
                if (self.loses if is_response else self.drops)(data):
                    self.lost += 1
                    break
                if not is_response and self.refuses(data):
                    source.sendall(b"HTTP/1.1 429 Too Many Requests\r\ncontent-length: 0\r\n\r\n")
                elif not self.is_silent:
                    target.sendall(data if is_response else self.rewrites(data))
        for end in (source, target):
            with suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
