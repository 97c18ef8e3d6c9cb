"""Concurrency for the synchronous client. `_asyncio_runtime` has the same interface."""

import inspect
import math
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, nullcontext
from typing import Annotated, TypeAlias, TypeVar

from ._callbacks import reject_pending
from ._retries import now_ms

T = TypeVar("T")

Returns: TypeAlias = Annotated[T, "synchronous"]
BulkInput: TypeAlias = Iterable[T]
Mutex = threading.Lock
CANCELLATIONS: tuple[type[BaseException], ...] = ()
# A signal that another thread has received does not end a wait of the main thread, which must handle it.
_MAIN_WAIT_MS_MAX = 100


class Flag:
    def __init__(self) -> None:
        self._event = threading.Event()
        self.set = self._event.set
        self.clear = self._event.clear
        self.is_set = self._event.is_set

    def wait(self, timeout_ms: float | None = None) -> bool:
        if threading.get_ident() != threading.main_thread().ident:
            return self._event.wait(None if timeout_ms is None else max(0, timeout_ms / 1000))
        ends_ms = math.inf if timeout_ms is None else now_ms() + timeout_ms
        while not self.is_set() and (left_ms := ends_ms - now_ms()) > 0:
            self._event.wait(min(left_ms, _MAIN_WAIT_MS_MAX) / 1000)
        return self.is_set()


def iterate(source: BulkInput[T]) -> Iterator[T]:
    return iter(source)


def current_loop() -> object:
    """All threads can share a client."""
    return None


def has_ended(loop: object) -> bool:
    return False


def spawn(function: Callable[[], None]) -> Callable[[], object]:
    """Runs a function in the background. The result does nothing, because a thread cannot be cancelled."""
    threading.Thread(target=function, name="holdfast-kv", daemon=True).start()
    return lambda: None


def outside_cancel_scopes() -> AbstractContextManager[object]:
    return nullcontext()


def shielded(function: Callable[[], T]) -> T:
    return function()


class Unfinished:
    """A thread cannot be cancelled, so each caller runs its work to the end."""

    def __init__(self) -> None:
        self._running: dict[Flag, int] = {}

    def finish(self, function: Callable[[], T]) -> T:
        ended = Flag()
        try:
            self._running[ended] = threading.get_ident()
            return function()
        finally:
            self._running.pop(ended, None)
            ended.set()

    def detach(self, function: Callable[[], T], undo: Callable[[T | None], None]) -> T:
        return self.finish(function)

    def wait(self, timeout_ms: float) -> None:
        ends_ms = now_ms() + timeout_ms
        for ended, thread in self._running.copy().items():
            # A signal handler runs in the thread that it has interrupted.
            if thread != threading.get_ident():
                ended.wait(ends_ms - now_ms())


def checked(result: T) -> T:
    """Rejects the result of a callback whose body has not run, which would otherwise count as a success."""
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError("an async function needs AsyncClient")
    reject_pending(result)
    return result
