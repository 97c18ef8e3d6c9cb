"""Long polls, of which a client has a limited number."""

import math
from typing import Self

from .._retries import backoff_ms, now_ms
from .transport import AsyncTransport

# Proxies commonly end a request that is silent for 30 or 60 seconds.
POLL_MS = 20_000
_TRY_MS_BASE, _TRY_MS_MAX = 200, 5000


class AsyncPolls:
    """The requests of one wait, which keeps its connection until its `with` statement ends.

    While all connections for long polls are taken, it asks now and then without waiting. It could otherwise
    be stuck behind waits that end only after its own, although its lock is free.
    """

    def __init__(self, transport: AsyncTransport, wait_ms: float) -> None:
        self._slots = transport.slots("polls")
        self._until_ms = now_ms() + wait_ms
        self._has_slot = False
        self._tries = 0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self._has_slot:
            self._slots.release()

    @property
    def has_ended(self) -> bool:
        return now_ms() >= self._until_ms

    async def next_wait_ms(self, poll_ms: int = POLL_MS) -> int:
        """How long the next request may wait in the gateway."""
        if not self._has_slot and not self.has_ended:
            pause_ms = backoff_ms(self._tries, _TRY_MS_BASE, _TRY_MS_MAX) if self._tries else 0
            ends_ms = min(self._until_ms, now_ms() + pause_ms)
            self._has_slot = await self._slots.acquire(lambda: ends_ms - now_ms())
            self._tries += 1
        return math.ceil(min(poll_ms, max(0, self._until_ms - now_ms()))) if self._has_slot else 0
