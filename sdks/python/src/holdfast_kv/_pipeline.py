"""Lets the concurrent calls of `AsyncClient` share requests (docs/reference/http.md#pipelines)."""

import asyncio
import json
import re
from base64 import b64decode, b64encode
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from copy import copy
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple

from ._asyncio_connection import AsyncConnection
from ._asyncio_runtime import spawn
from ._errors import HoldfastError
from ._http import REFUSAL_STATUSES, ExchangeError, HttpRequest, HttpResponse, Lines
from ._protocol import Request
from ._retries import now_ms

_CALLS_MAX = 64
_BYTES_MAX = 240 * 1024
# Large values are faster without JSON around them. For responses, this limits the moving average.
_BODY_BYTES_MAX = 8 * 1024
_SMOOTHING = 1 / 64
# Calls are sent alone after a pipeline was refused as a whole, or has failed before its first line.
_REFUSED_MS, _FAILED_MS = 60_000, 1000
_ROUTE = re.compile(
    r"/v1/(transactions|query|keyspaces/[^/]+/(keys/[^:]+(:increment)?|queues/.+:(enqueue|acknowledge)))"
)
_LISTING = re.compile(r"/v1/keyspaces/[^/]+/keys")
# Follows the header fields of a response whose body is JSON. Within them, quotes are escaped.
_VALUE_MEMBER = b'},"value":'


class _Destination(NamedTuple):
    """What the calls of one pipeline have in common."""

    gateway: str
    authorization: str | None


@dataclass
class _Pipeline:
    requests: list[str] = field(default_factory=list)
    # None: the call has had no effect, and needs a request of its own.
    responses: list[asyncio.Future[HttpResponse | None]] = field(default_factory=list)
    size: int = 0
    connect_ms: float = 0
    silence_ms: float = 0
    has_opened: bool = False
    is_abandoned: bool = False
    cancel: Callable[[], object] = lambda: None


class Pipelines:
    """Combines the calls of one turn of the event loop. Each ends as it would alone, and retries itself."""

    def __init__(self, borrow: Callable[[], AbstractAsyncContextManager[AsyncConnection]]) -> None:
        self._borrow = borrow
        self._open: dict[_Destination, _Pipeline] = {}
        self._average_bytes = 0.0
        self._paused_until_ms = 0.0

    def observe(self, request: Request, response: HttpResponse) -> None:
        """Call this for every response, with or without a pipeline."""
        if _can_share(request):
            self._average_bytes += _SMOOTHING * (len(response.content) - self._average_bytes)

    async def send(self, request: Request, sent: HttpRequest) -> HttpResponse | None:
        """Returns None if the caller must send the request alone. Raises `ExchangeError`."""
        if (
            not _can_share(request)
            or max(len(sent.body or b""), self._average_bytes) > _BODY_BYTES_MAX
            or now_ms() < self._paused_until_ms
        ):
            return None
        text = _format(sent)
        pipeline = self._join(_Destination(sent.gateway, sent.headers.get("authorization")), len(text))
        loop = asyncio.get_running_loop()
        response: asyncio.Future[HttpResponse | None] = loop.create_future()
        pipeline.requests.append(text)
        pipeline.responses.append(response)
        pipeline.connect_ms = max(pipeline.connect_ms, sent.connect_ms)
        pipeline.silence_ms = max(pipeline.silence_ms, sent.silence_ms)
        timer = loop.call_later(sent.silence_ms / 1000, lambda: _fail(response, ExchangeError("timeout", "")))
        try:
            return await response
        except BaseException:
            pipeline.is_abandoned = True
            raise
        finally:
            timer.cancel()
            # A connection must not outlast the calls that have slots for it.
            if pipeline.is_abandoned and all(other.done() for other in pipeline.responses):
                pipeline.cancel()

    def _join(self, destination: _Destination, size: int) -> _Pipeline:
        pipeline = self._open.get(destination)
        if pipeline is None or len(pipeline.requests) == _CALLS_MAX or pipeline.size + size > _BYTES_MAX:
            pipeline = self._open[destination] = _Pipeline()
            asyncio.get_running_loop().call_soon(self._flush, destination, pipeline)
        pipeline.size += size
        return pipeline

    def _flush(self, destination: _Destination, pipeline: _Pipeline) -> None:
        if self._open.get(destination) is pipeline:
            del self._open[destination]
        kept = [index for index, response in enumerate(pipeline.responses) if not response.done()]
        pipeline.requests = [pipeline.requests[index] for index in kept]
        pipeline.responses = [pipeline.responses[index] for index in kept]
        if len(kept) > 1:
            pipeline.cancel = spawn(partial(self._run, destination, pipeline))
        elif kept:
            pipeline.responses[0].set_result(None)

    async def _run(self, destination: _Destination, pipeline: _Pipeline) -> None:
        failure: Exception = ExchangeError("lost", "the response to a pipeline lacks lines")
        try:
            await self._exchange(destination, pipeline)
        except Exception as error:
            failure = error
            if not pipeline.has_opened:
                self._paused_until_ms = now_ms() + _FAILED_MS
        finally:
            for response in pipeline.responses:
                # Each call gives its error an outcome of its own.
                _fail(response, copy(failure) if isinstance(failure, HoldfastError) else failure)

    async def _exchange(self, destination: _Destination, pipeline: _Pipeline) -> None:
        headers = {"content-type": "application/json"}
        if destination.authorization is not None:
            headers["authorization"] = destination.authorization
        body = f'{{"requests":[{",".join(pipeline.requests)}]}}'.encode()
        limits_ms = pipeline.connect_ms, pipeline.silence_ms
        sent = HttpRequest("POST", destination.gateway, "/v1/pipeline", headers, body, *limits_ms)
        async with self._borrow() as connection, connection.stream(sent) as (head, chunks):
            if head.status == 200 and "application/x-ndjson" in head.headers.get("content-type", ""):
                pipeline.has_opened = True
                lines = Lines()
                async for chunk in chunks:
                    for line in lines.feed(chunk):
                        _deliver(pipeline, line)
                return
            whole = head._replace(content=b"".join([chunk async for chunk in chunks]))
        is_refused = _is_refusal(whole)
        is_lasting = is_refused and whole.status != 429
        self._paused_until_ms = now_ms() + (_REFUSED_MS if is_lasting else _FAILED_MS)
        if whole.is_success:
            return
        for response in pipeline.responses:
            if not response.done():
                response.set_result(None if is_refused else whole)


def _can_share(request: Request) -> bool:
    if _LISTING.fullmatch(request.path):
        # Later pages are likely to be large, and would delay the other lines.
        return request.method == "GET" and "cursor" not in request.query
    return (
        request.kind != "unrepeatable" and request.method != "HEAD" and bool(_ROUTE.fullmatch(request.path))
    )


def _is_refusal(response: HttpResponse) -> bool:
    """Whether a pipeline has had no effect, for a reason that need not apply to its calls."""
    is_of_gateway = response.headers.get("content-type") == "application/problem+json"
    if response.status == 401:
        return not is_of_gateway
    # Alone, an acknowledgement can use the reserve of an exhausted budget.
    if response.status == 429:
        return is_of_gateway
    return 300 <= response.status < 400 or response.status in REFUSAL_STATUSES


def _format(request: HttpRequest) -> str:
    members: dict[str, Any] = {
        "method": request.method,
        "target": request.target,
        "headers": {name: value for name, value in request.headers.items() if name != "authorization"},
    }
    if (body := request.body) is not None:
        try:
            members["text"] = body.decode()
        except UnicodeDecodeError:
            members["base64"] = b64encode(body).decode()
    return json.dumps(members)


def _deliver(pipeline: _Pipeline, line: bytes) -> None:
    head, has_value, value = line.partition(_VALUE_MEMBER)
    try:
        members = json.loads(head + b"}}" if has_value else line)
        response, result = pipeline.responses[members["index"]], None
        if not members.get("send_alone"):
            body = value[:-1] or members.get("text", "").encode() or b64decode(members.get("base64", ""))
            headers = {name.lower(): str(value) for name, value in members["headers"].items()}
            result = HttpResponse(int(members["status"]), headers, body)
    except (AttributeError, LookupError, TypeError, ValueError) as error:
        raise ExchangeError("lost", "a line of the response is not from a gateway") from error
    if not response.done():
        response.set_result(result)


def _fail(response: asyncio.Future[HttpResponse | None], error: Exception) -> None:
    if not response.done():
        response.set_exception(error)
