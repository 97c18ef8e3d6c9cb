"""Sends requests to the gateways, with deadlines, retries and failover."""

import logging
import math
import re
import secrets
import ssl
from collections.abc import AsyncGenerator, Callable, Sequence
from dataclasses import replace
from functools import partial

import httpx
from httpx_sse import EventSource, ServerSentEvent

from .._asyncio_runtime import Flag, current_loop
from .._codecs import encode_json
from .._errors import HoldfastError, bad_request
from .._process import PerProcess
from .._protocol import Request, Response, network_error, parse_object, positive, response_error
from .._retries import backoff_ms, final_outcome, may_retry, now_ms
from .._shapes import Shape, has_shape
from .connections import AsyncConnections

logger = logging.getLogger("holdfast_kv")

_GATEWAY_DEADLINE_MS_MAX = 60_000
# The attempts of a call with at most this deadline arrive within the five minutes of a brief record.
_BRIEF_CALL_MS_MAX = 120_000
# Revisions grow by 4,096 per millisecond, and the clocks of nodes differ by less than two seconds.
_CLOCKS_APART_REVISIONS = 2000 * 4096
# A gateway sends something on a watch every three seconds.
_STREAM_SILENCE_S = 7
_UNUSABLE_STATUSES = (502, 503, 504)


def parse_gateways(urls: str | Sequence[str]) -> list[str]:
    """In `http://a:7700,b:7700`, the scheme of the first gateway also applies to the others."""
    parts = [part.strip() for part in (urls.split(",") if isinstance(urls, str) else urls)]
    if not parts or not re.match(r"https?://", parts[0]):
        raise bad_request("the address of a gateway begins with http:// or https://")
    scheme = parts[0].partition("://")[0]
    gateways = [(part if "://" in part else f"{scheme}://{part}").rstrip("/") for part in parts]
    for gateway in gateways:
        try:
            url = httpx.URL(gateway)
        except httpx.InvalidURL as error:
            raise bad_request(f"the address of a gateway is not valid: {error}") from error
        if url.scheme != scheme or not url.host or url.userinfo or url.query or url.fragment:
            raise bad_request(f"each gateway needs a host, the scheme {scheme}, and no user or query")
    return gateways


def _printable(name: str, text: str) -> str:
    if not isinstance(text, str) or not re.fullmatch(r"[!-~]+", text):
        raise bad_request(f"{name} must be printable ASCII without spaces, and not empty")
    return text


class AsyncTransport:
    def __init__(
        self,
        gateways: list[str],
        token: str | Callable[[], str] | None,
        tls: ssl.SSLContext | None,
        deadline_ms: int,
    ) -> None:
        self.deadline_ms = positive("deadline_ms", deadline_ms)
        self._is_closed = False
        self._closed = PerProcess(Flag)
        self._loop = PerProcess(current_loop)
        self.on_close: set[Callable[[HoldfastError], None]] = set()
        self._gateways = gateways
        self._current = 0
        self._revision = 0
        self._token = token if token is None or callable(token) else _printable("the token", token)
        create = partial(
            httpx.AsyncClient,
            # Without HTTPS, an empty context saves loading the certificates of httpx.
            verify=tls or ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT),
            limits=httpx.Limits(max_connections=None, max_keepalive_connections=1),
            trust_env=False,
        )
        # On a socket that two processes share, one would read the response for the other.
        self._connections = PerProcess(partial(AsyncConnections, create))

    @property
    def closed(self) -> Flag:
        flag = self._closed.get()
        if self._is_closed:
            flag.set()
        return flag

    async def close(self) -> None:
        self._is_closed = True
        self._closed.get().set()
        for notify in list(self.on_close):
            notify(_closed_error())
        await self._connections.get().close()

    async def send(self, request: Request, shape: Shape) -> Response:
        """Repeats the request while that is safe and its deadline allows it.

        A response that does not have the `shape` raises `HF_PROTOCOL`.
        """
        deadline_ms = positive("deadline_ms", request.options.get("deadline_ms", self.deadline_ms))
        headers = request.headers | _idempotency_headers(request, deadline_ms)
        retry_headers: dict[str, str] = {}
        if request.sends_repeated_since:
            # A keyspace that has been replaced since then has no record of the first attempt.
            retry_headers["holdfast-repeated-since"] = str(max(0, self._revision - _CLOCKS_APART_REVISIONS))
        ends_ms = now_ms() + request.wait_ms + deadline_ms
        maybe_applied = False
        failures = 0
        while True:
            try:
                response = await self._attempt(request, shape, headers, deadline_ms, ends_ms)
                return replace(response, has_copy=True) if maybe_applied else response
            except HoldfastError as error:
                delay_ms = error.retry_after_ms + backoff_ms(failures)
                # The last tenth is too short for an attempt, whose timeout would make the outcome unknown.
                if not may_retry(request, error) or now_ms() + delay_ms >= ends_ms - deadline_ms / 10:
                    error.outcome = final_outcome(request, error, maybe_applied)
                    raise
                if error.outcome != "not_applied":
                    maybe_applied = True
                    headers |= retry_headers
                logger.debug("retrying %s %s after %s", request.method, request.path, error)
            failures += 1
            await self.closed.wait(delay_ms)

    async def _attempt(
        self, request: Request, shape: Shape, headers: dict[str, str], deadline_ms: int, ends_ms: float
    ) -> Response:
        sent_ms = now_ms()
        left_ms = max(1, ends_ms - sent_ms)
        # The gateway gives up first, so that its response, which knows the outcome, arrives in time.
        gateway_ms = min(_GATEWAY_DEADLINE_MS_MAX, math.ceil(0.9 * min(deadline_ms, left_ms)))
        headers = headers | self._authorization() | {"holdfast-deadline-ms": str(gateway_ms)}
        body = request.body
        if isinstance(body, dict):
            # A request for a lock keeps its place only if it waits, so a retry waits too.
            wait = {"wait_ms": max(1, math.ceil(left_ms - deadline_ms))} if request.wait_ms else {}
            body = encode_json(body | wait)
            headers["content-type"] = "application/json"
        at = self._choose()
        # An unreachable gateway leaves time for the others.
        connect_ms = min(deadline_ms, left_ms) / len(self._gateways)
        try:
            async with self._connections.get().borrow() as http:
                response = await http.request(
                    request.method,
                    self._gateways[at] + request.path,
                    params=request.query,
                    headers=headers,
                    content=body,
                    timeout=httpx.Timeout(left_ms / 1000, connect=connect_ms / 1000),
                )
        except RuntimeError:
            # httpx raises this if another thread has just closed the client.
            self._choose()
            raise
        except httpx.InvalidURL as error:
            raise bad_request(f"the request cannot be sent: {error}") from error
        except httpx.RequestError as error:
            self._leave(at)
            raise network_error(self._gateways[at], error) from error
        # Only the value of a key can be anything but a JSON object, and it comes with its revision.
        revision = response.headers.get("holdfast-revision", "")
        if request.reads_value:
            members = {"revision": int(revision)} if revision.isdecimal() else None
        elif request.expects_no_content:
            members = {} if response.status_code == httpx.codes.NO_CONTENT else None
        else:
            members = parse_object(response.content)
        if not response.is_success or members is None or not has_shape(members, {"revision?": int} | shape):
            raise self._refusal(at, response)
        self._revision = max(self._revision, members.get("revision", 0))
        return Response(response.headers, response.content, members, sent_ms)

    async def events(self, request: Request) -> AsyncGenerator[ServerSentEvent, None]:
        """The server-sent events of one connection."""
        at = self._choose()
        try:
            async with (
                self._connections.get().borrow() as http,
                http.stream(
                    "GET",
                    self._gateways[at] + request.path,
                    params=request.query,
                    headers=request.headers
                    | self._authorization()
                    | {"accept": "text/event-stream", "holdfast-deadline-ms": "3000"},
                    timeout=_STREAM_SILENCE_S,
                ) as response,
            ):
                if "text/event-stream" not in response.headers.get("content-type", ""):
                    await response.aread()
                    raise self._refusal(at, response)
                async for event in EventSource(response).aiter_sse():
                    yield event
        except httpx.RequestError as error:
            self._leave(at)
            raise network_error(self._gateways[at], error) from error

    def _authorization(self) -> dict[str, str]:
        """An exception of the token function becomes the cause of an error that locks and workers handle."""
        if self._token is None:
            return {}
        try:
            token = self._token() if callable(self._token) else self._token
        except Exception as error:
            raise HoldfastError("HF_UNAVAILABLE", "the token function has failed", retryable=True) from error
        return {"authorization": f"Bearer {_printable('the token', token)}"}

    def _choose(self) -> int:
        if self._is_closed:
            raise _closed_error()
        # A connection of another loop could send a write, but not read its response.
        if self._loop.get() is not current_loop():
            raise bad_request("the client belongs to the event loop of its first request")
        return self._current

    def _refusal(self, at: int, response: httpx.Response) -> HoldfastError:
        if response.status_code in _UNUSABLE_STATUSES:
            self._leave(at)
        return response_error(response)

    def _leave(self, at: int) -> None:
        # Concurrent requests fail together, and must not skip the next gateway too.
        if self._current == at:
            self._current = (at + 1) % len(self._gateways)


def _idempotency_headers(request: Request, deadline_ms: int) -> dict[str, str]:
    if request.kind != "recorded" and not request.recognizes_copies:
        return {}
    if "idempotency_key" in request.options:
        return {"idempotency-key": _printable("idempotency_key", request.options["idempotency_key"])}
    window = "5m" if deadline_ms <= _BRIEF_CALL_MS_MAX else "call"
    return {"idempotency-key": secrets.token_hex(16), "holdfast-idempotency-window": window}


def _closed_error() -> HoldfastError:
    return HoldfastError("HF_CANCELLED", "the client is closed")
