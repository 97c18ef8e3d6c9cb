# Generated from _async/message.py by generate.py. Do not edit.
"""A message that has been received, and the requests that extend or end its delivery."""

import sys
from functools import cached_property
from typing import TYPE_CHECKING, Any, Unpack

from .. import _shapes as shapes
from .._arguments import checks_arguments
from .._codecs import to_model
from .._errors import HoldfastError, bad_request
from .._generated import responses
from .._options import (
    CallOptions,
    given,
)
from .._protocol import Request, Response, positive, present
from .renewal import LossSignal

if TYPE_CHECKING:
    from .queue import Queue


# The most messages in one request.
MESSAGES_MAX = 100
# A poll runs to its end although its caller has left, so that no delivered message is dropped.
POLL_MS = 1000
_ERROR_CHARS_MAX = 2000


@checks_arguments
class Message[T]:
    """One delivery of a message. Its methods raise `HF_RECEIPT_STALE` once the delivery has ended.

    Attributes:
        id: The same in every delivery.
        attempts: The number of deliveries, including this one.
        schedule: The name of the schedule that has enqueued it, or None.
        scheduled_at_ms: The time of that occurrence, in milliseconds since 1970.
        lost: Set before the visibility timeout can end, and when the message is settled.
    """

    def __init__(self, queue: Queue[T], members: dict[str, Any], visibility_ms: int, sent_ms: float) -> None:
        self.queue = queue
        self.id: str = members["id"]
        self._body = members["body"]
        self.attempts: int = members["attempts"]
        self.max_attempts: int = members["max_attempts"]
        self.priority: int = members.get("priority", 0)
        self.enqueued_at_ms: int = members.get("enqueued_at_ms", 0)
        self.error: str | None = members.get("error")
        """Why the last attempt has failed."""
        self.group: str | None = members.get("group")
        self.schedule: str | None = members.get("schedule")
        self.scheduled_at_ms: int | None = members.get("scheduled_at_ms")
        self.receipt: str = members["receipt"]
        self.lost = LossSignal("HF_RECEIPT_STALE", visibility_ms, sent_ms + members["valid_for_ms"])
        self._is_settled = False
        self._is_rejected = False
        self._has_worker = False
        self._has_timed_out = False
        self._runs_alone: bool = members.get("runs_alone", False)
        self._unanswered_ms = sys.maxsize

    @cached_property
    def body(self) -> T:
        """Converted on access, so that an unreadable body fails only its own message."""
        body: T = to_model(self.queue._model, self._body, f"the message {self.id}")
        return body

    def __repr__(self) -> str:
        return f"Message(id={self.id!r}, body={self._body!r}, attempts={self.attempts})"

    def acknowledge(self, **options: Unpack[CallOptions]) -> None:
        """Removes the message from the queue."""
        self._end("acknowledge", {}, given(options, CallOptions))

    def retry(
        self,
        *,
        delay_ms: int | None = None,
        dead: bool = False,
        error: str | None = None,
        **options: Unpack[CallOptions],
    ) -> bool:
        """Returns the message to the queue, and tells whether it has become a dead letter instead."""
        self._is_rejected = True
        reason = error and error[:_ERROR_CHARS_MAX].encode(errors="replace").decode()
        members = present(delay_ms=delay_ms, dead=dead or None, error=reason)
        response = self._end("retry", members, given(options, CallOptions))
        return bool(response.json["is_dead"])

    def defer(self, delay_ms: int, **options: Unpack[CallOptions]) -> None:
        """Returns the message to the queue for `delay_ms`. Unlike `retry`, this does not use an attempt."""
        self._is_rejected = True
        self._end("retry", {"delay_ms": delay_ms, "keeps_attempt": True}, given(options, CallOptions))

    def extend(self, visibility_ms: int, **options: Unpack[CallOptions]) -> None:
        """Lets the visibility timeout end `visibility_ms` from now.

        Raises `HF_BAD_REQUEST` for the message of a worker, whose next extension would undo this one.
        A failed or retried extension may still arrive, so `lost` does not rely on a longer one after it.
        """
        if self._has_worker:
            raise bad_request("the worker extends this message by itself: pass visibility_ms to work()")
        checked_options = given(options, CallOptions)
        self.lost._shorten(positive("visibility_ms", visibility_ms))
        earlier_ms = self._unanswered_ms
        self._unanswered_ms = min(earlier_ms, visibility_ms)
        response = self._send("extend", {"visibility_ms": visibility_ms}, checked_options)
        # An extension without a response can still arrive, and replace this one.
        ttl_ms = self._unanswered_ms
        if not response.has_copy:
            self._unanswered_ms = earlier_ms
        self.lost._ttl_ms, self.lost._ends_ms = ttl_ms, response.sent_ms + ttl_ms

    def _renew(self, deadline_ms: int) -> Response:
        return self._send("extend", {"visibility_ms": self.lost._ttl_ms}, {"deadline_ms": deadline_ms})

    def _end(self, action: str, members: dict[str, Any], options: dict[str, Any]) -> Response:
        def run() -> Response:
            response = self._send(action, members, options)
            self._settle()
            return response

        return self.queue._transport.finish(run)

    def _send(self, action: str, members: dict[str, Any], options: dict[str, Any]) -> Response:
        body = members | {"receipt": self.receipt}
        request = Request("POST", f"{self.queue._path}:{action}", "unrepeatable", options, body=body)
        request.pool = "renewals" if action == "extend" else "settlements"
        if action == "retry":
            request.recognizes_copies = True
        else:
            request.kind = "recorded" if action == "acknowledge" else "repeatable"
        shape = responses.RETRY_MESSAGE if action == "retry" else shapes.EMPTY
        return self.queue._transport.send(request, shape)

    def _settle(self) -> None:
        self._is_settled = True
        self.lost._set(HoldfastError("HF_RECEIPT_STALE", "the message has been processed"))
