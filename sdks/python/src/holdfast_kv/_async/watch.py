"""Watches, which resume after lost connections."""

import json
from collections.abc import AsyncGenerator
from contextlib import aclosing
from typing import Any, Generic, Self, TypeVar

from .._codecs import Codec
from .._errors import HoldfastError, bad_request, parse_problem
from .._protocol import (
    EXACT_VALUES,
    Request,
    bounds_query,
    parse_item,
    parse_key,
    resource_path,
    snapshot_request,
)
from .._results import Event
from .._retries import backoff_ms
from .transport import AsyncTransport, logger

T = TypeVar("T")


class AsyncWatch(Generic[T]):
    """Delivers each change once, in the order of revisions, and reconnects for as long as it takes.

    Without `from_revision`, it delivers every change after the `with` statement was entered. It raises
    `HF_COMPACTED` if it falls behind by more than the retention window.
    """

    def __init__(
        self,
        transport: AsyncTransport,
        keyspace: str,
        codec: Codec[T],
        bounds: dict[str, Any],
        after: int | None,
    ) -> None:
        self._transport = transport
        self._keyspace = keyspace
        self._codec = codec
        self._bounds = bounds
        self._resume = after
        self._is_stopped = False
        self._events = self._follow()

    @property
    def resume(self) -> int:
        """The `from_revision` for a later watch. An event counts when the loop asks for the next one."""
        if self._resume is None:
            raise bad_request("the watch has not started")
        return self._resume

    def stop(self) -> None:
        """Ends the loop after the current revision. Another thread or task can call this."""
        self._is_stopped = True

    async def __aenter__(self) -> Self:
        await self._start()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._events.aclose()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Event[T]:
        return await anext(self._events)

    async def _start(self) -> None:
        # A stream that began "now" and broke before its first event would have no position to resume at.
        if self._resume is None:
            response = await self._transport.send(snapshot_request(self._keyspace, self._bounds))
            self._resume = response.json["revision"]

    async def _follow(self) -> AsyncGenerator[Event[T], None]:
        await self._start()
        failures = 0
        while not self._is_stopped:
            delay_ms = backoff_ms(failures)
            failures += 1
            try:
                async with aclosing(self._revisions()) as revisions:
                    async for revision, events in revisions:
                        failures = 0
                        for event in events:
                            yield event
                        self._resume = max(self.resume, revision)
                        if self._is_stopped:
                            return
            except HoldfastError as error:
                if not error.retryable:
                    error.outcome = "not_applied"
                    raise
                logger.info("resuming a watch of %s after %s", self._keyspace, error)
                delay_ms += error.retry_after_ms
            await self._transport.closed.wait(delay_ms)

    async def _revisions(self) -> AsyncGenerator[tuple[int, list[Event[T]]], None]:
        """The complete revisions of one connection. An incomplete one is dropped: the next repeats it."""
        query = bounds_query(self._bounds) | {"from": self.resume}
        request = Request("GET", resource_path(self._keyspace, "watch"), "read", {}, query, EXACT_VALUES)
        waiting: list[Event[T]] = []
        async with aclosing(self._transport.events(request)) as stream:
            async for message in stream:
                if message.event == "end":
                    raise parse_problem(json.loads(message.data))
                if message.event not in ("put", "delete", "expire", "progress"):
                    continue
                row = json.loads(message.data)
                if message.event != "progress" and row["revision"] > self.resume:
                    key = parse_key(row)
                    item = parse_item(key, row, self._codec) if message.event == "put" else None
                    waiting.append(Event(message.event, key, row["revision"], item))  # type: ignore[arg-type]
                # The id advances with the last change of a revision.
                if message.id == str(row["revision"]):
                    yield row["revision"], waiting
                    waiting = []
