"""Concurrency for the asynchronous client. `_thread_runtime` has the same interface."""

import asyncio
import inspect
from collections.abc import AsyncIterable, AsyncIterator, Awaitable, Callable, Iterable
from contextlib import AbstractContextManager, suppress
from typing import Any, TypeVar

import anyio

from ._callbacks import check_signature, reject_pending

T = TypeVar("T")

type Returns[T] = Awaitable[T]
type BulkInput[T] = Iterable[T] | AsyncIterable[T]
Mutex = asyncio.Lock
CANCELLATIONS: tuple[type[BaseException], ...] = (asyncio.CancelledError,)

# The event loop has only weak references to its tasks.
_tasks: set[asyncio.Future[Any]] = set()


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


class _Items(AsyncIterator[T]):
    """Unlike an asynchronous generator, it need not be closed."""

    def __init__(self, items: Iterable[T]) -> None:
        self._items = iter(items)

    async def __anext__(self) -> T:
        for item in self._items:
            return item
        raise StopAsyncIteration


def iterate[T](source: BulkInput[T]) -> AsyncIterator[T]:
    return aiter(source) if isinstance(source, AsyncIterable) else _Items(source)


def current_loop() -> object:
    return asyncio.get_running_loop()


def has_ended(loop: object) -> bool:
    return isinstance(loop, asyncio.AbstractEventLoop) and loop.is_closed()


def _start[T](function: Callable[[], Awaitable[T]], tasks: set[asyncio.Future[Any]]) -> asyncio.Future[T]:
    task = asyncio.ensure_future(function())
    tasks.add(task)
    task.add_done_callback(tasks.discard)
    return task


def spawn(function: Callable[[], Awaitable[None]]) -> Callable[[], object]:
    """Runs a function in the background. The result cancels it."""
    return _start(function, _tasks).cancel


def outside_cancel_scopes() -> AbstractContextManager[object]:
    """A cancelled scope of anyio interrupts every `await` in it, including those that clean up."""
    return anyio.CancelScope(shield=True)


async def shielded[T](function: Callable[[], Awaitable[T]]) -> T:
    """Runs a function to its end, and only then passes on a cancellation. It needs a deadline of its own."""
    return await _outlast(_start(function, _tasks))


async def _outlast[T](task: asyncio.Future[T]) -> T:
    cancellation = None
    with outside_cancel_scopes():
        while not task.done():
            try:
                await asyncio.wait([task])
            except asyncio.CancelledError as error:
                cancellation = error
    if cancellation is None:
        return task.result()
    _result(task)
    raise cancellation


def _result[T](task: asyncio.Future[T]) -> T | None:
    return None if task.cancelled() or task.exception() else task.result()


class Unfinished:
    """The work of a client that continues although its caller is cancelled."""

    def __init__(self) -> None:
        self._tasks: set[asyncio.Future[Any]] = set()

    async def finish(self, function: Callable[[], Awaitable[T]]) -> T:
        """Like `shielded`."""
        return await _outlast(_start(function, self._tasks))

    async def detach(
        self, function: Callable[[], Awaitable[T]], undo: Callable[[T | None], Awaitable[None]]
    ) -> T:
        """A cancelled caller leaves at once, and `undo` later gets the result, or None after an error."""
        task = _start(function, self._tasks)

        async def abandon() -> None:
            await asyncio.wait([task])
            await undo(_result(task))

        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:
            _start(abandon, self._tasks)
            raise
        return task.result()

    async def wait(self, timeout_ms: float) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_ms / 1000):
                while self._tasks:
                    await asyncio.wait(self._tasks)


def check_callback(name: str, function: Callable[..., object], count: int) -> None:
    """Finds before the first call what `checked` would find after each. A lambda can return a coroutine."""
    check_signature(name, function, count)
    is_async = inspect.iscoroutinefunction(function) or inspect.iscoroutinefunction(inspect.unwrap(function))
    if not is_async and inspect.isroutine(function) and function.__name__ != "<lambda>":
        raise TypeError(f"AsyncClient needs an async function as {name}, or a lambda that calls one")


async def checked[T](call: Awaitable[T]) -> T:
    """Awaits a callback. Rejects one that is not asynchronous, or that returns work which has not run."""
    if not inspect.isawaitable(call):
        raise TypeError("AsyncClient needs an async function")
    result = await call
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError("the function has returned a coroutine without awaiting it")
    reject_pending(result)
    return result
