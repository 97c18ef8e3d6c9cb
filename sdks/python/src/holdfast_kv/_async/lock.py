"""Locks that renew themselves. docs/guide/locks.md describes their guarantees."""

import math
import secrets
from contextlib import suppress
from typing import Any, Self, Unpack

from .. import _shapes as shapes
from .._errors import HoldfastError, bad_request
from .._options import CallOptions, given
from .._protocol import Request, Response, present, resource_path
from .._retries import backoff_ms, now_ms
from .renewal import AsyncLossSignal, keep_alive
from .transport import AsyncTransport

_TTL_MS_DEFAULT = 10_000
_POLL_MS = 20_000


class AsyncLock:
    """A granted lock, which is renewed in the background. Leaving its `with` statement releases it.

    Attributes:
        token: The fencing token, which is greater than that of every earlier grant.
        lost: Set before another process can be granted the lock, even if the cluster is unreachable.
            That cannot stop a paused process, so pass the lock as the `fence` of writes.
    """

    def __init__(
        self, transport: AsyncTransport, keyspace: str, name: str, token: int, lost: AsyncLossSignal
    ) -> None:
        self._transport = transport
        self._path = resource_path(keyspace, "locks", name)
        self.keyspace = keyspace
        self.name = name
        self.token = token
        self.lost = lost
        self._is_entered = False
        keep_alive(transport, lost, self._renew)

    async def release(self, **options: Unpack[CallOptions]) -> None:
        """Sets `lost`, and hands the lock to the next waiter. If this fails, the lock expires.

        In a forked child, it raises `HF_LOCK_NOT_HELD`, and the parent keeps the lock.
        """
        checked = given(options, CallOptions)
        if self.lost._is_inherited():
            self.lost.raise_if_set()
        self.lost._set(HoldfastError("HF_LOCK_NOT_HELD", "the lock was released"))
        body = {"token": self.token}
        await self._transport.send(
            Request("POST", f"{self._path}:release", "recorded", checked, body=body), shapes.RELEASED
        )

    async def __aenter__(self) -> Self:
        self.lost.raise_if_set()
        if self._is_entered:
            raise bad_request("a lock is not reentrant: the inner with statement would release it")
        self._is_entered = True
        return self

    async def __aexit__(self, *_: object) -> None:
        with suppress(HoldfastError):
            await self.release()

    async def _renew(self, deadline_ms: int) -> Response:
        options, body = {"deadline_ms": deadline_ms}, {"token": self.token}
        return await self._transport.send(
            Request("POST", f"{self._path}:renew", "repeatable", options, body=body), shapes.RENEWED
        )


async def acquire(transport: AsyncTransport, name: str, wait_ms: float, options: dict[str, Any]) -> AsyncLock:
    """Waits with long polls. They share a request id, so the request keeps its place between them."""
    if not wait_ms >= 0:
        raise bad_request(f"wait_ms must not be negative, but is {wait_ms!r}")
    keyspace = options.get("keyspace", "default")
    ttl_ms = options.get("ttl_ms", _TTL_MS_DEFAULT)
    path = resource_path(keyspace, "locks", name)
    body = present(ttl_ms=ttl_ms, mode=options.get("mode"), permits=options.get("permits"))
    until_ms = now_ms() + wait_ms
    request_id = {"request_id": secrets.token_hex(16)}
    may_be_queued = False
    failures = 0
    try:
        while True:
            poll_ms = math.ceil(min(_POLL_MS, max(0, until_ms - now_ms())))
            request = Request(
                "POST", f"{path}:acquire", "repeatable", options, body=body | request_id, wait_ms=poll_ms
            )
            was_queued, may_be_queued = may_be_queued, True
            try:
                response = await transport.send(request, shapes.GRANT)
                grant = response.json
                lost = AsyncLossSignal("HF_LOCK_NOT_HELD", ttl_ms, response.sent_ms + grant["valid_for_ms"])
                if not lost.is_set():
                    return AsyncLock(transport, keyspace, name, grant["token"], lost)
                # A repetition renews the grant, or finds that it has ended.
                raise HoldfastError(
                    "HF_TIMEOUT", "the grant has arrived too late", outcome="unknown", retryable=True
                )
            except HoldfastError as error:
                if error.code == "HF_LOCK_NOT_HELD":
                    request_id, may_be_queued = {"request_id": secrets.token_hex(16)}, False
                    if now_ms() >= until_ms:
                        raise HoldfastError("HF_LOCK_BUSY", "the wait has ended", retryable=True) from error
                    continue
                is_busy = error.code == "HF_LOCK_BUSY"
                may_be_queued = (
                    poll_ms > 0
                    if is_busy
                    else was_queued or error.outcome != "not_applied" or (error.retryable and poll_ms > 0)
                )
                has_ended = now_ms() >= until_ms
                if is_busy and has_ended:
                    # The refusal of a poll says that the request stays queued, but it is withdrawn below.
                    raise HoldfastError("HF_LOCK_BUSY", "the wait has ended", retryable=True) from error
                if not error.retryable or has_ended:
                    raise
                failures = 0 if is_busy else failures + 1
                await transport.closed.wait(backoff_ms(failures))
    except BaseException:
        # This includes a cancellation. An abandoned request would hold up others for its time to live.
        if may_be_queued:
            with suppress(HoldfastError):
                await transport.send(
                    Request("POST", f"{path}:release", "repeatable", options, body=request_id),
                    shapes.RELEASED,
                )
        raise
