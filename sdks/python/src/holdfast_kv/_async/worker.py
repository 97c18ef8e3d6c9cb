"""Receives the messages of a queue in the background, and runs a handler for each one."""

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Self

from .._asyncio_runtime import Flag, Returns, checked, outside_cancel_scopes, spawn
from .._errors import HoldfastError, bad_request
from .._process import current_process
from .._retries import backoff_ms, now_ms
from .connections import AsyncSlots
from .message import MESSAGES_MAX, POLL_MS, AsyncMessage
from .renewal import is_transient, keep_alive
from .transport import logger

if TYPE_CHECKING:
    from .queue import AsyncQueue


# A worker receives ahead while its handlers take less than this on average.
_QUICK_HANDLER_MS = 100
# Messages that were received ahead then go back to their queue, so that another worker can take them.
_PREFETCHED_MS_MAX = 1000
# The delivery has ended, or its handler has run out of time. The queue recovers from both.
_LOST_DELIVERY = ("HF_RECEIPT_STALE", "HF_DEADLINE_EXCEEDED")


def _describe(error: BaseException) -> str:
    """The class and the text of an exception, or only its class if `__str__` fails."""
    try:
        return f"{type(error).__name__}: {error}"
    except Exception:
        return type(error).__name__


def _log(error: Exception, message: AsyncMessage[Any] | None) -> None:
    subject = "receiving messages" if message is None else f"the message {message.id}"
    if isinstance(error, HoldfastError) and (is_transient(error) or error.code in _LOST_DELIVERY):
        logger.warning("%s has failed: %s", subject, error)
    else:
        logger.error("%s has failed", subject, exc_info=error)


class AsyncWorker[T]:
    """Receives messages and runs a handler for each one. Leaving its `with` statement closes it."""

    def __init__(
        self,
        queue: AsyncQueue[T],
        handler: Callable[[AsyncMessage[T]], Returns[object]],
        concurrency: int,
        prefetch: int,
        visibility_ms: int,
        timeout_ms: int | None,
        on_error: Callable[[Exception, AsyncMessage[T] | None], object] | None,
    ) -> None:
        self._queue = queue
        self._handler = handler
        self._concurrency = concurrency
        self._prefetch = prefetch
        self._slots = AsyncSlots(concurrency)
        # The moving average of the handlers; None before the first, and after a message has waited in vain.
        self._average_ms: float | None = None
        self._visibility_ms = visibility_ms
        self._timeout_ms = timeout_ms
        self._on_error = on_error or _log
        self._running: set[AsyncMessage[T]] = set()
        self._stopped, self._changed, self._done = Flag(), Flag(), Flag()
        self._failure: BaseException | None = None
        self._owner = current_process()
        spawn(self._run)

    def stop(self) -> None:
        """Receives no further messages after the current poll. It does not wait, so a handler can call it."""
        if not self._is_inherited():
            self._stopped.set()

    async def wait(self) -> None:
        """Waits until the worker has stopped and its handlers have ended.

        Raises the error that has ended it, for example after its keyspace was deleted.
        """
        if self._is_inherited():
            raise bad_request("the worker belongs to the process from which this one was forked")
        await self._done.wait()
        if self._failure is not None:
            raise self._failure

    async def close(self) -> None:
        """Stops the worker and waits for it. A handler must not call this."""
        self.stop()
        await self.wait()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        if not self._is_inherited():
            # Like a single cancellation of asyncio, a cancelled scope lets the running handlers finish.
            with outside_cancel_scopes():
                await self.close()

    def _is_inherited(self) -> bool:
        return self._owner != current_process()

    async def _run(self) -> None:
        try:
            try:
                await self._receive()
            except Exception as error:
                self._failure = error
            await self._until_fewer_than(lambda: 1)
        finally:
            self._done.set()

    async def _receive(self) -> None:
        failures = 0
        while not self._stopped.is_set() and not self._is_inherited():
            try:
                messages = await self._queue.receive(
                    max_messages=min(MESSAGES_MAX, max(1, self._capacity() - len(self._running))),
                    wait_ms=POLL_MS,
                    visibility_ms=self._visibility_ms,
                )
            except HoldfastError as error:
                if self._queue._transport.closed.is_set():
                    return
                self._report(error, None)
                if not is_transient(error):
                    raise
                failures += 1
                await self._stopped.wait(backoff_ms(failures))
                continue
            failures = 0
            # Such a message may crash this process, and must not take others with it.
            runs_alone = any(message._runs_alone for message in messages)
            for message in messages:
                message._has_worker = True
                keep_alive(self._queue._transport, message.lost, message._renew)
            if runs_alone:
                await self._until_fewer_than(lambda: 1)
            for message in messages:
                self._running.add(message)
                spawn(partial(self._process, message))
            await self._until_fewer_than((lambda: 1) if runs_alone else self._capacity)

    def _capacity(self) -> int:
        is_quick = (average_ms := self._average_ms) is not None and average_ms < _QUICK_HANDLER_MS
        return self._concurrency + (self._prefetch if is_quick else 0)

    async def _acquire_slot(self, message: AsyncMessage[T]) -> bool:
        ends_ms = now_ms() + _PREFETCHED_MS_MAX
        must_wait = self._slots.in_use == self._concurrency
        has_slot = await self._slots.acquire(lambda: 0 if self._stopped.is_set() else ends_ms - now_ms())
        if has_slot and must_wait and (self._stopped.is_set() or message.lost.is_set()):
            self._slots.release()
            return False
        return has_slot

    async def _until_fewer_than(self, count: Callable[[], int]) -> None:
        while len(self._running) >= count():
            await self._changed.wait()
            self._changed.clear()

    async def _process(self, message: AsyncMessage[T]) -> None:
        try:
            if not await self._acquire_slot(message):
                self._average_ms = None
                await self._persist(message, partial(message.defer, 0))
                return
            began_ms = now_ms()
            failure = await self._handle_in_time(message)
            # A child that the handler has forked arrives here too.
            if self._is_inherited():
                return
            elapsed_ms = now_ms() - began_ms
            self._average_ms = (elapsed_ms + 7 * (self._average_ms or elapsed_ms)) / 8
            self._slots.release()
            if message._is_settled:
                return
            if failure is not None:
                await self._persist(message, partial(message.retry, error=_describe(failure)))
            elif not message._is_rejected:
                await self._persist(message, message.acknowledge)
        except HoldfastError as error:
            self._report(error, message)
        finally:
            if not self._is_inherited():
                message._settle()
                self._running.discard(message)
                self._changed.set()

    async def _persist(self, message: AsyncMessage[T], settle: Callable[[], Returns[object]]) -> None:
        """Repeats a request while the delivery lasts, so that an outage does not make a job run again."""
        may_be_applied, failures = False, 0
        while True:
            try:
                await checked(settle())
                return
            except HoldfastError as error:
                if may_be_applied and error.code == "HF_RECEIPT_STALE":
                    return
                closed = self._queue._transport.closed
                if not is_transient(error) or message.lost._reason is not None or closed.is_set():
                    raise
                may_be_applied = may_be_applied or error.outcome == "unknown"
                failures += 1
                await closed.wait(backoff_ms(failures))

    async def _handle_in_time(self, message: AsyncMessage[T]) -> BaseException | None:
        if self._timeout_ms is None:
            return await self._handle(message)
        ended, failures = Flag(), []

        async def run() -> None:
            failures.append(await self._handle(message))
            if not self._is_inherited():
                ended.set()

        cancel = spawn(run)
        if await ended.wait(self._timeout_ms):
            return failures[0]
        error = HoldfastError(
            "HF_DEADLINE_EXCEEDED", f"the handler has not ended within {self._timeout_ms} ms"
        )
        message._has_timed_out = True
        message.lost._set(error)
        cancel()
        self._report(error, message)
        return error

    async def _handle(self, message: AsyncMessage[T]) -> BaseException | None:
        """Runs the handler, and reports and returns its exception."""
        try:
            await checked(self._handler(message))
            # The handler may have returned because of the signal, with its work undone.
            if message.lost._reason is not None and not message._is_settled:
                raise message.lost._reason
        except BaseException as error:
            # GeneratorExit closes a coroutine whose event loop has ended.
            if self._is_inherited() or isinstance(error, GeneratorExit):
                raise
            self._stop_if_exit(error)
            if message._has_timed_out:
                return error
            if isinstance(error, Exception):
                self._report(error, message)
            else:
                wrapper = RuntimeError(f"the handler has raised {_describe(error)}")
                wrapper.__cause__ = error
                self._report(wrapper, message)
            return error
        return None

    def _stop_if_exit(self, error: BaseException) -> None:
        if isinstance(error, SystemExit | KeyboardInterrupt):
            self._failure = self._failure or error
            self.stop()

    def _report(self, error: Exception, message: AsyncMessage[T] | None) -> None:
        try:
            self._on_error(error, message)
        except BaseException as failure:
            logger.exception("on_error has failed")
            self._stop_if_exit(failure)
