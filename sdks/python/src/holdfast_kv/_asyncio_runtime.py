"""Concurrency for the asynchronous client. `_thread_runtime` has the same interface."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import TypeAlias, TypeVar

from ._callbacks import reject_pending

T = TypeVar("T")

Returns: TypeAlias = Awaitable[T]
Mutex = asyncio.Lock

# The event loop has only weak references to its tasks.
_tasks: set[asyncio.Future[None]] = set()


class Flag:
    def __init__(self) -> None:
        self._event = asyncio.Event()
        self.set = self._event.set
        self.clear = self._event.clear
        self.is_set = self._event.is_set

    async def wait(self, timeout_ms: float | None = None) -> bool:
        with suppress(TimeoutError):
            async with asyncio.timeout(None if timeout_ms is None else timeout_ms / 1000):
                await self._event.wait()
        return self.is_set()


def current_loop() -> object:
    return asyncio.get_running_loop()


def spawn(function: Callable[[], Awaitable[None]]) -> Callable[[], object]:
    """Runs a function in the background. The result cancels it."""
    task = asyncio.ensure_future(function())
    _tasks.add(task)
    task.add_done_callback(_tasks.discard)
    return task.cancel


async def checked(call: Awaitable[T]) -> T:
    """Awaits a callback. Rejects one that is not asynchronous, or that returns work which has not run."""
    if not inspect.isawaitable(call):
        raise TypeError("AsyncClient needs an async function")
    result = await call
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError("the function has returned a coroutine without awaiting it")
    reject_pending(result)
    return result
