# Generated from _async/connections.py by generate.py. Do not edit.
"""The connections of one client in one process and event loop."""

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

import httpx

from .._errors import HoldfastError
from .._thread_runtime import CANCELLATIONS, Flag, shielded
from .flow import FlowControl

_IDLE_MAX = 64
# These arise only at known points, where httpx cleans up after itself.
_ORDERLY = (httpx.RequestError, httpx.InvalidURL, HoldfastError, GeneratorExit)


class Slots:
    """A semaphore that serves its waiters in order. Like `AsyncConnections`, it takes no thread lock."""

    def __init__(self, count: int) -> None:
        self._count = count
        self._free = [None] * count
        self._waiters: deque[Flag] = deque()

    @property
    def in_use(self) -> int:
        return self._count - len(self._free)

    def acquire(self, left_ms: Callable[[], float]) -> bool:
        """Waits while `left_ms` is positive, and returns whether the caller has a slot."""
        turn = Flag()
        self._waiters.append(turn)
        try:
            self._hand_over()
            while not turn.is_set() and (wait_ms := left_ms()) > 0:
                turn.wait(wait_ms)
        except BaseException:
            if not self._withdraw(turn):
                self.release()
            raise
        return turn.is_set() or not self._withdraw(turn)

    def release(self) -> None:
        self._free.append(None)
        self._hand_over()

    def _withdraw(self, turn: Flag) -> bool:
        """Returns False if the waiter has been given a slot."""
        with suppress(ValueError):
            self._waiters.remove(turn)
            return True
        return False

    def _hand_over(self) -> None:
        # Each step is atomic, and a thread that adds to either list calls this afterwards.
        while self._free and self._waiters:
            with suppress(IndexError):
                self._free.pop()
                try:
                    self._waiters.popleft().set()
                except IndexError:
                    self._free.append(None)


class Connections:
    """Lends each request an HTTP client of its own, which keeps one connection alive.

    A borrower must have room in `flow`, or for a long poll or a watch, one of the `slots`. They thereby
    limit the connections.

    An exception from a signal handler, such as `KeyboardInterrupt`, can arise anywhere in an HTTP client,
    and leave its thread lock held. That client is never called again, not even to close it, and no other
    request shares it. This class takes no lock, for the same reason.
    """

    def __init__(self, create: Callable[[], httpx.Client], size: int, deadline_ms: int) -> None:
        self.flow = FlowControl(size, deadline_ms)
        self.slots = Slots(size)
        self._create = create
        self._idle: list[httpx.Client] = []
        self._open: set[httpx.Client] = set()
        self._is_closed = False

    @contextmanager
    def borrow(self) -> Iterator[httpx.Client]:
        try:
            http = self._idle.pop()
        except IndexError:
            http = self._create()
        is_intact = is_cancelled = False
        try:
            self._open.add(http)
            yield http
            is_intact = True
        except _ORDERLY:
            is_intact = True
            raise
        except CANCELLATIONS:
            # httpcore can keep a connection that it never uses or closes again (its issue 1093).
            is_cancelled = True
            raise
        finally:
            if is_intact and not self._is_closed and len(self._idle) < _IDLE_MAX:
                self._idle.append(http)
            else:
                self._open.discard(http)
                if is_intact or is_cancelled:
                    shielded(http.close)

    def close(self) -> None:
        self._is_closed = True
        for http in list(self._open):
            http.close()
