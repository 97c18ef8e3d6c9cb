"""Concurrency for the synchronous client. `_asyncio_runtime` has the same interface."""

import inspect
import threading
from collections.abc import Callable
from typing import Annotated, TypeAlias, TypeVar

from ._callbacks import reject_pending

T = TypeVar("T")

Returns: TypeAlias = Annotated[T, "synchronous"]
Mutex = threading.Lock


class Flag:
    def __init__(self) -> None:
        self._event = threading.Event()
        self.set = self._event.set
        self.clear = self._event.clear
        self.is_set = self._event.is_set

    def wait(self, timeout_ms: float | None = None) -> bool:
        return self._event.wait(None if timeout_ms is None else max(0, timeout_ms / 1000))


def current_loop() -> object:
    """All threads can share a client."""
    return None


def spawn(function: Callable[[], None]) -> Callable[[], object]:
    """Runs a function in the background. The result does nothing, because a thread cannot be cancelled."""
    threading.Thread(target=function, name="holdfast-kv", daemon=True).start()
    return lambda: None


def checked(result: T) -> T:
    """Rejects the result of a callback whose body has not run, which would otherwise count as a success."""
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError("an async function needs AsyncClient")
    reject_pending(result)
    return result
