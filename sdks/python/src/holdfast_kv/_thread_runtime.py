"""Concurrency for the synchronous client. `_asyncio_runtime` has the same interface."""

import inspect
import math
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, nullcontext, suppress
from typing import TypeVar

from ._callbacks import check_signature, reject_pending
from ._retries import now_ms

T = TypeVar("T")

type Returns[T] = T
type BulkInput[T] = Iterable[T]
CANCELLATIONS: tuple[type[BaseException], ...] = ()
# A signal that another thread has received does not end a wait of the main thread, which must handle it.
_MAIN_WAIT_S_MAX = 0.1
_WAIT_S_MAX = 86_400


def wait_slices_s(timeout_ms: float | None) -> Iterator[float]:
    """The timeouts of the blocking calls that together make up one wait."""
    is_main = threading.get_ident() == threading.main_thread().ident
    left_s = math.inf if timeout_ms is None else timeout_ms / 1000
    ends_s = time.perf_counter() + left_s
    while left_s > 0:
        yield min(left_s, _MAIN_WAIT_S_MAX if is_main else _WAIT_S_MAX)
        left_s = ends_s - time.perf_counter()


class Flag:
    """Unlike `threading.Event`, it has no lock for which a signal handler could wait in its own thread."""

    def __init__(self) -> None:
        self._is_set = False
        self._waiters: set[threading.Lock] = set()

    def is_set(self) -> bool:
        return self._is_set

    def clear(self) -> None:
        self._is_set = False

    def set(self) -> None:
        self._is_set = True
        for waiter in self._waiters.copy():
            # An earlier call may have released it.
            with suppress(RuntimeError):
                waiter.release()

    def wait(self, timeout_ms: float | None = None) -> bool:
        waiter = threading.Lock()
        waiter.acquire()
        try:
            self._waiters.add(waiter)
            is_woken = any(self._is_set or waiter.acquire(timeout=each) for each in wait_slices_s(timeout_ms))
            return is_woken or self._is_set
        finally:
            self._waiters.discard(waiter)


class Mutex:
    def __init__(self) -> None:
        self._lock = threading.Lock()

    def __enter__(self) -> None:
        for slice_s in wait_slices_s(None):
            if self._lock.acquire(timeout=slice_s):
                return

    def __exit__(self, *_: object) -> None:
        self._lock.release()


def iterate[T](source: BulkInput[T]) -> Iterator[T]:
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


def shielded[T](function: Callable[[], T]) -> T:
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


def check_callback(name: str, function: Callable[..., object], count: int) -> None:
    """Finds before the first call what `checked` would find after each."""
    check_signature(name, function, count)
    if inspect.iscoroutinefunction(function):
        raise TypeError(f"{name} is an async function, which needs AsyncClient")


def checked[T](result: T) -> T:
    """Rejects the result of a callback whose body has not run, which would otherwise count as a success."""
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError("an async function needs AsyncClient")
    reject_pending(result)
    return result
