"""A connection of the synchronous client, on `http.client`. `_asyncio_connection` has the same interface."""

import gzip
import http.client
import io
import socket
import ssl
import time
import zlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any
from urllib.parse import urlsplit

from ._http import ExchangeError, HttpRequest, HttpResponse
from ._thread_runtime import wait_slices_s

# A server or a firewall may have dropped an older connection without notice.
_IDLE_S_MAX = 5
_CHUNK_BYTES = 64 * 1024


class Connection:
    """Sends one request at a time, and connects on demand. Without a response, it raises `ExchangeError`."""

    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._channel: _Channel | None = None

    def send(self, request: HttpRequest) -> HttpResponse:
        with self._converting_errors():
            channel = self._open(request)
            response, headers = channel.begin(request, "gzip")
            content = response.read()
            channel.idle_since_s = time.monotonic()
            if response.will_close:
                self.close()
            if content and headers.get("content-encoding") == "gzip":
                content = gzip.decompress(content)
        return HttpResponse(response.status, headers, content)

    @contextmanager
    def stream(self, request: HttpRequest) -> Iterator[tuple[HttpResponse, Iterator[bytes]]]:
        """The response without its content, and the chunks of that as they arrive."""
        try:
            with self._converting_errors():
                response, headers = self._open(request).begin(request, "identity")
                yield HttpResponse(response.status, headers), iter(lambda: response.read1(_CHUNK_BYTES), b"")
        finally:
            self.close()

    def abort(self) -> None:
        """Fails the request that is in progress. Another thread or a signal handler can call this."""
        if (channel := self._channel) is not None:
            with suppress(OSError):
                # `SSLSocket.shutdown` would let a concurrent write continue without encryption.
                socket.socket.shutdown(channel.socket, socket.SHUT_RDWR)

    def close(self) -> None:
        channel, self._channel = self._channel, None
        if channel is not None:
            channel.socket.close()

    def _open(self, request: HttpRequest) -> _Channel:
        channel = self._channel
        if channel is None or channel.gateway != request.gateway or not channel.is_usable():
            self.close()
            try:
                channel = self._channel = _Channel(request, self._tls)
            except (OSError, UnicodeError) as error:
                raise ExchangeError("unsent", repr(error)) from error
        return channel

    @contextmanager
    def _converting_errors(self) -> Iterator[None]:
        try:
            yield
        except (OSError, http.client.HTTPException, EOFError, zlib.error) as error:
            self.close()
            raise ExchangeError(
                "timeout" if isinstance(error, TimeoutError) else "lost", repr(error)
            ) from error


class _Channel:
    """An open socket, which `http.client` uses through this class, so that its waits admit signals."""

    def __init__(self, request: HttpRequest, tls: ssl.SSLContext) -> None:
        url = urlsplit(request.gateway)
        is_secure = url.scheme == "https"
        self._http = http.client.HTTPConnection(url.hostname or "", url.port or (443 if is_secure else 80))
        self._http.default_port = 443 if is_secure else 80
        self._prefix = url.path
        self._silence_ms = 0.0
        self.gateway = request.gateway
        self.idle_since_s = 0.0
        self.has_ended = False
        self.socket = socket.create_connection((self._http.host, self._http.port), request.connect_ms / 1000)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if is_secure:
            self.socket = tls.wrap_socket(self.socket, server_hostname=self._http.host)
        self._http.sock = self

    def is_usable(self) -> bool:
        """Between two requests, anything that can be read means that the server has given up the socket."""
        if time.monotonic() - self.idle_since_s < _IDLE_S_MAX:
            self.socket.settimeout(0)
            try:
                self.socket.recv(1)
            except OSError as error:
                return isinstance(error, BlockingIOError | ssl.SSLWantReadError)
        return False

    def begin(self, request: HttpRequest, encoding: str) -> tuple[http.client.HTTPResponse, dict[str, str]]:
        """Sends a request, and reads its response up to the content."""
        self._silence_ms = request.silence_ms
        headers = request.headers | {"accept-encoding": encoding, "user-agent": "holdfast-kv"}
        self._http.request(request.method, self._prefix + request.target, request.body, headers)
        response = self._http.getresponse()
        # `http.client` takes the end of the connection for that of the header fields and of an empty content.
        if self.has_ended:
            raise ConnectionError("the header fields of the response are incomplete")
        return response, {name.lower(): value.strip() for name, value in response.getheaders()}

    def sendall(self, data: bytes) -> None:
        rest = memoryview(data)
        # A server can refuse a large request before its end. Reading then finds its response, or fails.
        with suppress(ConnectionError, ssl.SSLEOFError):
            while rest:
                rest = rest[self.transfer(self.socket.send, rest) :]

    def makefile(self, mode: str) -> io.BufferedReader:
        return io.BufferedReader(_Reader(self))

    def close(self) -> None:
        """`http.client` calls this before it reads the last response, so `Connection` closes the socket."""

    def transfer(self, operation: Callable[[Any], int], buffer: Any) -> int:
        for slice_s in wait_slices_s(self._silence_ms):
            self.socket.settimeout(slice_s)
            try:
                return operation(buffer)
            except TimeoutError as error:
                # One with a number is from the network, and final.
                if error.errno is not None:
                    raise
        raise TimeoutError


class _Reader(io.RawIOBase):
    def __init__(self, channel: _Channel) -> None:
        self._channel = channel

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        count = self._channel.transfer(self._channel.socket.recv_into, buffer)
        self._channel.has_ended = count == 0
        return count
