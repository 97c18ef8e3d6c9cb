# Generated from _async/bulk.py by generate.py. Do not edit.
"""Divides the input of a bulk call into groups, and accounts for each of its entries (ADR 0172)."""

import math
from collections.abc import Callable, Iterator, Sized
from dataclasses import dataclass, field
from typing import Any, TypeVar

from .._errors import HoldfastError
from .._protocol import Request, positive
from .._results import batch_error
from .._retries import now_ms
from .._thread_runtime import BulkInput, Returns, iterate
from .transport import Transport

T = TypeVar("T")

UNSENT: Any = object()
_END: Any = object()


@dataclass
class Entry:
    """An encoded operation or message. Its `result` is a `HoldfastError` if it has failed."""

    text: bytes
    is_write: bool = True
    result: Any = field(default=UNSENT, kw_only=True)

    @property
    def has_effect(self) -> bool:
        """Whether it has written something, or may have."""
        if isinstance(self.result, HoldfastError):
            return self.is_write and self.result.outcome != "not_applied"
        return self.is_write and self.result is not UNSENT


class BulkCall[E: "Entry"]:
    """Sends one group after the other, and reads no further than the entry after the current one.

    It has no room in the window while it reads, so its input can come from calls of the same client.
    """

    def __init__(self, options: dict[str, Any], transport: Transport) -> None:
        self._transport = transport
        self._ends_ms = self._margin_ms = math.inf
        if "deadline_ms" in options:
            deadline_ms = positive("deadline_ms", options["deadline_ms"])
            self._ends_ms = now_ms() + deadline_ms
            self._margin_ms = min(deadline_ms, transport.deadline_ms) / 10
        self._requests = 0

    def prepare(self, request: Request) -> Request:
        """Makes a request the next one of this call. Raises an error if too little time is left for it."""
        request.lane = "bulk"
        if self._ends_ms < math.inf:
            if (left_ms := self._ends_ms - now_ms()) < self._margin_ms:
                raise _late()
            request.options = request.options | {"deadline_ms": math.ceil(left_ms)}
        self._requests += 1
        return request

    def run(
        self,
        source: BulkInput[T],
        encode: Callable[[T], E],
        limits: Callable[[], Callable[[int, int], bool]],
        send: Callable[[list[E]], Returns[None]],
    ) -> list[Any]:
        """Returns the result of each entry, or raises `BatchError`.

        For each group, `limits` returns a test of whether a number of entries and their bytes fit into it.
        `send` stores the result of each entry that it has sent, and raises `HoldfastError` to stop the call.
        An error of the input is passed on as it is only while nothing has been sent.
        """
        items = iterate(source)
        group: list[E] = []
        results: list[Any] = []
        unsent: HoldfastError | None = None
        count, size, fits, has_effect = 0, 0, limits(), False
        while unsent is None:
            entry = None
            try:
                if (item := self._read(source, items)) is not _END:
                    count += 1
                    entry = encode(item)
            except Exception as error:
                if not self._requests:
                    raise
                unsent = _unsent(error)
            if group and (entry is None or not fits(len(group) + 1, size + len(entry.text))):
                try:
                    if unsent is None:
                        send(group)
                except HoldfastError as error:
                    unsent = _unsent(error)
                has_effect = has_effect or any(each.has_effect for each in group)
                results += [unsent if each.result is UNSENT else each.result for each in group]
                group, size, fits = [], 0, limits()
            if entry is None:
                break
            group.append(entry)
            size += len(entry.text) + 1
        if unsent is not None:
            results += [unsent] * ((len(source) if isinstance(source, Sized) else count) - len(results))
        if any(isinstance(result, HoldfastError) for result in results):
            raise batch_error(results, has_effect)
        return results

    def _read(self, source: BulkInput[T], items: Iterator[T]) -> Any:
        """The next item, or `_END`. Raises an error at the deadline, and when the client is closed."""
        self._transport.check_open()
        if now_ms() >= self._ends_ms:
            raise _late()
        return next(items, _END)


def _late() -> HoldfastError:
    return HoldfastError("HF_DEADLINE_EXCEEDED", "the deadline has passed", retryable=True)


def _unsent(cause: Exception) -> HoldfastError:
    if isinstance(cause, HoldfastError):
        error = HoldfastError(cause.code, f"not sent after: {cause.detail}", retryable=cause.retryable)
    else:
        error = HoldfastError("HF_CANCELLED", f"not sent after: {cause!r}")
    error.__cause__ = cause
    return error
