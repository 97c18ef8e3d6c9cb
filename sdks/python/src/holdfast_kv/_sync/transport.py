# Generated from _async/transport.py by generate.py. Do not edit.
"""Sends requests to the gateways, with deadlines, retries and failover."""

import logging
import math
import re
import ssl
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import TypeVar

import httpx

from .._codecs import encode_json
from .._errors import HoldfastError, bad_request, closed_error
from .._http import (
    EventParser,
    ExchangeError,
    HttpRequest,
    HttpResponse,
    ServerSentEvent,
    format_target,
    trace_headers,
)
from .._process import PerProcess, open_files_max
from .._protocol import (
    Pool,
    Request,
    Response,
    network_error,
    parse_object,
    positive,
    printable,
    response_error,
)
from .._retries import (
    REVISIONS_PER_MS,
    WriteWindows,
    backoff_ms,
    may_retry,
    now_ms,
    rank_failure,
)
from .._shapes import Shape, has_shape
from .._thread_connection import Connection
from .._thread_runtime import Flag, Returns, Unfinished, current_loop, has_ended, shielded, spawn
from .call import Call
from .connections import Connections, Slots
from .flow import FlowControl

T = TypeVar("T")

logger = logging.getLogger("holdfast_kv")

_GATEWAY_DEADLINE_MS_MAX = 60_000
# The clocks of nodes differ by less than two seconds.
_CLOCKS_APART_REVISIONS = 2000 * REVISIONS_PER_MS
_UPKEEP_CONNECTIONS = 16
_POLLS_MAX = 4096
_CLOSING_MS_MAX = 5000
# A gateway sends something on a watch every three seconds.
_STREAM_SILENCE_MS = 7000
_UNUSABLE_STATUSES = (502, 503, 504)


def parse_gateways(urls: str | Sequence[str]) -> list[str]:
    """In `http://a:7700,b:7700`, the scheme of the first gateway also applies to the others."""
    parts = [part.strip() for part in (urls.split(",") if isinstance(urls, str) else urls)]
    if not parts or not re.match(r"https?://", parts[0]):
        raise bad_request("the address of a gateway begins with http:// or https://")
    scheme = parts[0].partition("://")[0]
    gateways = []
    for part in parts:
        try:
            url = httpx.URL(part if "://" in part else f"{scheme}://{part}")
        except httpx.InvalidURL as error:
            raise bad_request(f"the address of a gateway is not valid: {error}") from error
        if url.scheme != scheme or not url.host or url.userinfo or url.query or url.fragment:
            raise bad_request(f"each gateway needs a host, the scheme {scheme}, and no user or query")
        if not 0 < (url.port or 1) < 65536:
            raise bad_request(f"the port of a gateway is 1 to 65535, not {url.port}")
        gateways.append(str(url).rstrip("/"))
    return gateways


class _Session:
    """What belongs to one process and one event loop.

    On a socket that two processes share, one would read the response for the other.
    """

    def __init__(self, create: Callable[[], Connection], sizes: dict[Pool, int], deadline_ms: int) -> None:
        self.loop = current_loop()
        self.closed = Flag()
        self.unfinished = Unfinished()
        self.withdrawals: set[Callable[[], Returns[None]]] = set()
        # No kind of request can take the connections of another, so a burst of calls delays no renewal.
        self.pools = {name: Connections(create, size, deadline_ms) for name, size in sizes.items()}


class Transport:
    def __init__(
        self,
        gateways: list[str],
        token: str | Callable[[], str] | None,
        tls: ssl.SSLContext | None,
        deadline_ms: int,
        max_connections: int,
        max_long_polls: int | None,
    ) -> None:
        self.deadline_ms = positive("deadline_ms", deadline_ms)
        self._is_closing = self._is_closed = False
        self._windows = WriteWindows()
        self.on_close: set[Callable[[HoldfastError], None]] = set()
        self._gateways = gateways
        self._current = 0
        self._revision = 0
        self._token = token if token is None or callable(token) else printable("the token", token)
        # Without HTTPS, an empty context saves loading certificates.
        create = partial(Connection, tls or ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
        if max_long_polls is None:
            max_long_polls = min(_POLLS_MAX, open_files_max() // 4)
        self._polls_max = positive("max_long_polls", max_long_polls)
        sizes: dict[Pool, int] = {
            "calls": positive("max_connections", max_connections),
            "control": max_connections,
            "renewals": _UPKEEP_CONNECTIONS,
            "releases": _UPKEEP_CONNECTIONS,
            "settlements": _UPKEEP_CONNECTIONS,
            "polls": max_long_polls,
            "watches": max_long_polls,
        }
        self._sessions = PerProcess(partial(_Session, create, sizes, deadline_ms))

    @property
    def _session(self) -> _Session:
        session = self._sessions.get()
        if session.loop is current_loop():
            return session
        if has_ended(session.loop):
            return self._sessions.renew()
        # A connection of another loop could send a write, but not read its response.
        raise bad_request("the client belongs to another event loop, which has not been closed")

    @property
    def closed(self) -> Flag:
        flag = self._session.closed
        if self._is_closing:
            flag.set()
        return flag

    def slots(self, pool: Pool) -> Slots:
        return self._session.pools[pool].slots

    @property
    def flow(self) -> FlowControl:
        """The flow control of ordinary calls."""
        return self._session.pools["calls"].flow

    def close(self) -> None:
        shielded(partial(self._close, self._session))

    def _close(self, session: _Session) -> None:
        """Until the connections are closed, only requests that give up a lock or a message are sent."""
        self._is_closing = True
        session.closed.set()
        for notify in list(self.on_close):
            notify(closed_error())
        ends_ms = now_ms() + min(_CLOSING_MS_MAX, self.deadline_ms)
        if withdrawals := list(session.withdrawals):
            withdrawn = Flag()

            def withdraw_all() -> None:
                for withdraw in withdrawals:
                    with suppress(HoldfastError):
                        withdraw()
                withdrawn.set()

            spawn(withdraw_all)
            withdrawn.wait(ends_ms - now_ms())
        session.unfinished.wait(ends_ms - now_ms())
        self._is_closed = True
        for pool in session.pools.values():
            pool.close()

    def check_open(self) -> None:
        if self._is_closing:
            raise closed_error()

    @contextmanager
    def withdrawing(self, withdraw: Callable[[], Returns[None]]) -> Iterator[None]:
        """Has `close` withdraw a request that waits in the cluster."""
        withdrawals = self._session.withdrawals
        withdrawals.add(withdraw)
        try:
            yield
        finally:
            withdrawals.discard(withdraw)

    def finish(self, function: Callable[[], Returns[T]]) -> T:
        """Runs a function to its end, although the caller is cancelled or the client is being closed."""
        return self._session.unfinished.finish(function)

    def claim(
        self, request: Request, shape: Shape, undo: Callable[[Response | None], Returns[None]]
    ) -> Response:
        """Sends a request for something that others must then wait for, such as a lock or a message.

        Ending its connection could lose a grant that is on its way. So if the caller is cancelled or the
        client is closed, the request continues, and `undo` gets its response, or None after an error.
        """

        def give_back(response: Response | None) -> None:
            with suppress(HoldfastError):
                undo(response)

        def run() -> Response:
            response = self.send(request, shape)
            if self._is_closing:
                try:
                    undo(response)
                except HoldfastError as error:
                    raise closed_error("unknown") from error
                raise closed_error()
            return response

        return self._session.unfinished.detach(run, give_back)

    def send(self, request: Request, shape: Shape) -> Response:
        """Makes a call of one request. A response that does not have the `shape` raises `HF_PROTOCOL`."""
        return self.run(Call(request, shape, self.deadline_ms))

    def run(self, call: Call) -> Response:
        """Waits for room, and repeats the request while that is safe and its deadline allows it.

        If only parts of it have failed in the end, this returns its last response.
        """
        pool = self._session.pools[call.request.pool]
        repeat = partial(self._repeat, call, pool)
        return repeat() if call.request.wait_ms else pool.flow.run(call, repeat)

    def _repeat(self, call: Call, pool: Connections) -> Response:
        request, flow, retries = call.request, pool.flow, 0
        call.since_revision = max(0, self._revision - _CLOCKS_APART_REVISIONS)
        while True:
            response, parts = None, request.keys
            try:
                response = self._attempt(call, pool)
                if not (failures := call.take(response)):
                    flow.observe(call, None)
                    return response
            except HoldfastError as failure:
                failures = [failure]
            error = max(failures, key=rank_failure)
            flow.observe(call, error)
            if response is not None and len(failures) < parts:
                flow.observe(call, None)
            is_expired = error.code == "HF_WRITE_EXPIRED"
            delay_ms = 0 if is_expired and not retries else error.retry_after_ms + backoff_ms(retries)
            if not may_retry(request, error) or not flow.allows_retry(call, error, delay_ms):
                if response is None:
                    raise call.conclude(error)
                return response
            call.has_copy |= response is None and error.outcome != "not_applied"
            for each in failures:
                self._note_failure(call, each)
            logger.debug("retrying %s %s after %s", request.method, request.path, error)
            retries += 1
            # Closing ends the pause, except that of a release which it waits for.
            (Flag() if self._is_closing else self.closed).wait(delay_ms)

    def _note_failure(self, call: Call, error: HoldfastError) -> None:
        """Prepares a call for another attempt."""
        if error.outcome != "not_applied":
            call.maybe_applied = True
            call.after_revision = max(call.after_revision, call.before_revision)
        elif error.code == "HF_WRITE_EXPIRED" and call.before_revision:
            # All operations of a batch expire together.
            call.expirations, call.before_revision = call.expirations + 1, 0
            self._windows.executed(error.revision or 0, call.attempt_ms, call.after_revision)

    def _attempt_headers(self, call: Call) -> dict[str, str]:
        headers = call.headers | self._authorization() | trace_headers()
        if call.request.sends_repeated_since and call.maybe_applied:
            # A keyspace that has been replaced since then has no record of the first attempt.
            headers["holdfast-repeated-since"] = str(call.since_revision)
        if call.request.has_write_window:
            call.before_revision = self._windows.bound(call.after_revision, call.expirations)
            headers["holdfast-before-revision"] = str(call.before_revision)
            if call.after_revision:
                headers["holdfast-after-revision"] = str(call.after_revision)
        return headers

    def _attempt(self, call: Call, pool: Connections) -> Response:
        request, deadline_ms = call.request, call.deadline_ms
        sent_ms = call.attempt_ms = now_ms()
        left_ms = max(1, call.ends_ms - sent_ms)
        # The gateway gives up first, so that its response, which knows the outcome, arrives in time.
        gateway_ms = min(_GATEWAY_DEADLINE_MS_MAX, math.ceil(0.9 * min(deadline_ms, left_ms)))
        headers = self._attempt_headers(call) | {"holdfast-deadline-ms": str(gateway_ms)}
        body = request.body
        if isinstance(body, dict):
            # A request for a lock keeps its place only if it waits, so a retry waits too.
            wait = {"wait_ms": max(1, math.ceil(left_ms - deadline_ms))} if request.wait_ms else {}
            body = encode_json(body | wait)
            headers["content-type"] = "application/json"
        at = self._choose(request)
        # An unreachable gateway leaves time for the others.
        connect_ms = min(deadline_ms, left_ms) / len(self._gateways)
        target = format_target(request.path, request.query)
        sent = HttpRequest(request.method, self._gateways[at], target, headers, body, connect_ms, left_ms)
        response: HttpResponse | None = None
        try:
            if response is None:
                with pool.borrow() as connection:
                    response = connection.send(sent)
        except ExchangeError as error:
            self._leave(at)
            raise network_error(self._gateways[at], error) from error
        # Only the value of a key can be anything but a JSON object, and it comes with its revision.
        revision = response.headers.get("holdfast-revision", "")
        if request.reads_value and response.status not in request.accepts:
            members = {"revision": int(revision)} if revision.isdecimal() else None
        elif request.expects_no_content:
            members = {} if response.status in (202, 204) else None
        else:
            members = parse_object(response.content, request.keeps_digits)
        is_result = response.is_success or response.status in request.accepts
        if not is_result or members is None or not has_shape(members, {"revision?": int} | call.shape):
            raise self._refusal(at, response)
        self._revision = max(self._revision, members.get("revision", 0))
        result = Response(
            response.headers, response.content, members, sent_ms, call.has_copy, call.sent_ms, response.status
        )
        if request.has_write_window and not result.replayed:
            self._windows.executed(members.get("revision", 0), sent_ms, call.after_revision)
        return result

    def events(self, request: Request, deadline_ms: int = 3000) -> Generator[ServerSentEvent]:
        """The server-sent events of one connection."""
        at, pool = self._choose(request), self._session.pools["watches"]
        if not pool.slots.acquire(lambda: 0):
            detail = f"the client has {self._polls_max} open watches; close some, or raise max_long_polls"
            raise HoldfastError("HF_OVERLOADED", detail)
        try:
            headers = request.headers | self._authorization() | trace_headers()
            gateway_ms = min(_GATEWAY_DEADLINE_MS_MAX, deadline_ms)
            body = request.body if isinstance(request.body, bytes) else None
            headers |= {"accept": "text/event-stream", "holdfast-deadline-ms": str(gateway_ms)}
            target, limit_ms = format_target(request.path, request.query), _STREAM_SILENCE_MS
            sent = HttpRequest(request.method, self._gateways[at], target, headers, body, limit_ms, limit_ms)
            with pool.borrow() as connection, connection.stream(sent) as (head, chunks):
                if "text/event-stream" not in head.headers.get("content-type", ""):
                    content = b"".join([chunk for chunk in chunks])
                    raise self._refusal(at, head._replace(content=content))
                parser = EventParser()
                for chunk in chunks:
                    for event in parser.feed(chunk):
                        yield event
        except ExchangeError as error:
            self._leave(at)
            raise network_error(self._gateways[at], error) from error
        finally:
            pool.slots.release()

    def _authorization(self) -> dict[str, str]:
        """An exception of the token function becomes the cause of an error that locks and workers handle."""
        if self._token is None:
            return {}
        try:
            token = self._token() if callable(self._token) else self._token
        except Exception as error:
            raise HoldfastError("HF_UNAVAILABLE", "the token function has failed", retryable=True) from error
        return {"authorization": f"Bearer {printable('the token', token)}"}

    def _choose(self, request: Request) -> int:
        if self._is_closed or (self._is_closing and request.pool not in ("releases", "settlements")):
            raise closed_error()
        return self._current

    def _refusal(self, at: int, response: HttpResponse) -> HoldfastError:
        if response.status in _UNUSABLE_STATUSES:
            self._leave(at)
        return response_error(response)

    def _leave(self, at: int) -> None:
        # Concurrent requests fail together, and must not skip the next gateway too.
        if self._current == at:
            self._current = (at + 1) % len(self._gateways)
