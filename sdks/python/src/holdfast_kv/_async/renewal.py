"""Keeps a lock, a lease or the delivery of a message alive, and signals its loss."""

import math
from collections.abc import Callable

from .._asyncio_runtime import Flag, Returns, spawn
from .._errors import HoldfastError
from .._process import current_process
from .._protocol import Response
from .._retries import now_ms
from .transport import AsyncTransport

# A holder gives up this share of the term early, for drifting clocks and late timers.
_MARGIN = 0.1
_ATTEMPT_MS_MIN = 1000


class AsyncLossSignal:
    """Set when a lock, a lease or a message must no longer be relied on. It is never cleared.

    It compares the local monotonic clock with the end of the last renewed term, so it depends neither on
    a response of the cluster nor on a background thread or task. In a forked child, it is always set.
    """

    def __init__(self, code: str, ttl_ms: int, ends_ms: float, parent: AsyncLossSignal | None = None) -> None:
        self._code = code
        self._ttl_ms = ttl_ms
        self._ends_ms = ends_ms
        self._reason: HoldfastError | None = None
        self._flag = Flag()
        self._process = current_process()
        # The signal of a lock with a lease is set together with that of the lease.
        self._parent = parent
        self._children: set[AsyncLossSignal] = set()
        if parent is not None:
            parent._children.add(self)

    @property
    def reason(self) -> HoldfastError | None:
        """Why the signal is set, or None if it is not."""
        if self._is_inherited():
            return HoldfastError(self._code, "it belongs to the process from which this one was forked")
        if self._parent is not None and (reason := self._parent.reason) is not None:
            self._set(reason)
        if self._reason is None and self._left_ms() <= 0:
            self._set(HoldfastError(self._code, "it could not be renewed in time, and may end at any moment"))
        return self._reason

    def is_set(self) -> bool:
        return self.reason is not None

    def __bool__(self) -> bool:
        return self.is_set()

    def raise_if_set(self) -> None:
        if (reason := self.reason) is not None:
            raise reason

    async def wait(self, *, wait_ms: float = math.inf) -> bool:
        """Waits until the signal is set, for at most `wait_ms`, and returns whether it is."""
        until_ms = now_ms() + wait_ms
        while not self.is_set() and (left_ms := until_ms - now_ms()) > 0:
            await self._flag.wait(min(left_ms, self._left_ms()))
        return self.is_set()

    def _is_inherited(self) -> bool:
        return self._process != current_process()

    def _left_ms(self) -> float:
        if self._parent is not None:
            return self._parent._left_ms()
        return self._ends_ms - _MARGIN * self._ttl_ms - now_ms()

    def _shorten(self, ttl_ms: int) -> None:
        """Call this before a request that can shorten the term, because its response can be lost."""
        if (ends_ms := now_ms() + ttl_ms) < self._ends_ms:
            self._ttl_ms, self._ends_ms = ttl_ms, ends_ms
            # Those who wait compute their timeouts again.
            woken, self._flag = self._flag, Flag()
            woken.set()

    def _set(self, reason: HoldfastError) -> None:
        # In a child, the thread lock of the flag can be held by a thread that does not exist there.
        if not self._is_inherited():
            self._reason = self._reason or reason
            self._flag.set()
            if self._parent is not None:
                self._parent._children.discard(self)
            for child in list(self._children):
                child._set(reason)


def is_transient(error: HoldfastError) -> bool:
    return error.retryable or error.outcome == "unknown"


def keep_alive(
    transport: AsyncTransport, lost: AsyncLossSignal, renew: Callable[[int], Returns[Response]]
) -> None:
    """Calls `renew` with a deadline after each third of the term, until the signal is set."""

    async def run() -> None:
        try:
            while not await lost.wait(wait_ms=lost._ends_ms - lost._ttl_ms * 2 / 3 - now_ms()):
                ttl_ms = lost._ttl_ms
                try:
                    response = await renew(max(_ATTEMPT_MS_MIN, ttl_ms // 6))
                except HoldfastError as error:
                    if not is_transient(error):
                        lost._set(error)
                    await lost.wait(wait_ms=min(0.03 * ttl_ms, _ATTEMPT_MS_MIN))
                else:
                    # The term counts from the request: the response can have been delayed.
                    if not lost.is_set():
                        lost._ends_ms = response.sent_ms + ttl_ms
        finally:
            transport.on_close.discard(lost._set)

    transport.on_close.add(lost._set)
    spawn(run)
