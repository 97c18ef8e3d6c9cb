"""Locks that renew themselves. docs/guide/locks.md describes their guarantees."""

import math
import os
import secrets
import socket
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any, Self, Unpack

from .._arguments import checks_arguments
from .._asyncio_runtime import spawn
from .._errors import HoldfastError, bad_request
from .._generated import responses
from .._options import CallOptions, given
from .._protocol import Request, Response, present, resource_path
from .._retries import backoff_ms
from .lease import AsyncLease
from .polls import AsyncPolls
from .renewal import AsyncLossSignal, is_transient, keep_alive
from .transport import AsyncTransport

_TTL_MS_DEFAULT = 10_000


@dataclass(frozen=True)
class LockName:
    keyspace: str
    name: str
    is_election: bool = False

    @property
    def path(self) -> str:
        return resource_path(self.keyspace, "elections" if self.is_election else "locks", self.name)


@checks_arguments
class AsyncLock:
    """A granted lock, or the leadership of an election, which is renewed in the background.

    Leaving its `with` statement releases it, and raises no error if it was lost before.
    """

    def __init__(
        self,
        transport: AsyncTransport,
        name: LockName,
        token: int,
        lost: AsyncLossSignal,
        lease: AsyncLease | None,
    ) -> None:
        self._transport = transport
        self._name = name
        self._lease = lease
        self._is_entered = False
        self.keyspace = name.keyspace
        self.name = name.name
        self.is_election = name.is_election
        self.token = token
        """The fencing token, which is greater than that of every earlier grant."""
        self.lost = lost
        """Set before another process can be granted the lock, even if the cluster is unreachable.

        That cannot stop a paused process, so pass the lock as the `fence` of writes. If someone else releases
        the lock, only the next renewal notices it.
        """
        if lease is None:
            keep_alive(transport, lost, self._renew)
        else:
            spawn(partial(self._check, lease))

    async def release(self, **options: Unpack[CallOptions]) -> None:
        """Sets `lost`, and hands the lock to the next waiter, even if the caller is cancelled.

        If this fails, the lock expires, or further attempts release it while its lease lasts. In a forked
        child, it raises `HF_LOCK_NOT_HELD`, and the parent keeps the lock.
        """
        checked = given(options, CallOptions)
        if self.lost._is_inherited():
            self.lost.raise_if_set()
        self.lost._set(HoldfastError("HF_LOCK_NOT_HELD", "the lock was released"))
        body = {"token": self.token}
        await self._transport.finish(
            partial(_release, self._transport, self._name, body, self._lease, checked)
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
        request = Request("POST", f"{self._name.path}:renew", "repeatable", options, body=body)
        request.pool = "renewals"
        return await self._transport.send(request, responses.ACQUIRE_LOCK)

    async def _check(self, lease: AsyncLease) -> None:
        """The renewals of a lease do not show that someone else has released one of its locks."""
        while not await self.lost.wait(wait_ms=lease.ttl_ms / 3):
            try:
                state = await self._transport.send(
                    Request("GET", self._name.path, "read"), responses.GET_LOCK
                )
                if all(holder["token"] != self.token for holder in state.json["holders"]):
                    raise HoldfastError("HF_LOCK_NOT_HELD", "someone else has released the lock")
            except HoldfastError as error:
                if not is_transient(error):
                    self.lost._set(error)


async def _release(
    transport: AsyncTransport,
    name: LockName,
    body: dict[str, Any],
    lease: AsyncLease | None,
    options: dict[str, Any],
) -> None:
    """`body` has a token or a request id."""

    async def send() -> None:
        path = f"{name.path}:{'resign' if name.is_election else 'release'}"
        request = Request("POST", path, "repeatable", options, body=body, pool="releases")
        if "token" in body:
            request.kind = "recorded"
        await transport.send(request, responses.RELEASE_LOCK)

    async def persist(lost: AsyncLossSignal) -> None:
        failures = 0
        while not await lost.wait(wait_ms=backoff_ms(failures := failures + 1, 50, 2000)):
            try:
                return await send()
            except HoldfastError as error:
                if not is_transient(error):
                    return

    try:
        await send()
    except HoldfastError as error:
        # With a lease that is still renewed, the request would never expire.
        if lease is not None and is_transient(error):
            spawn(partial(persist, lease.lost))
        raise


async def acquire(
    transport: AsyncTransport,
    name: LockName,
    members: dict[str, Any],
    wait_ms: float,
    lease: AsyncLease | None,
    options: dict[str, Any],
) -> AsyncLock:
    """Waits with long polls. They share a request id, so the request keeps its place between them."""
    if lease is not None and "ttl_ms" in options:
        raise bad_request("lease and ttl_ms exclude each other")
    ttl_ms = options.get("ttl_ms", _TTL_MS_DEFAULT)
    path = f"{name.path}:{'campaign' if name.is_election else 'acquire'}"
    body = members | present(ttl_ms=None if lease else ttl_ms, lease=lease and lease.id)
    holder = {"holder": options.get("holder", f"{socket.gethostname()}:{os.getpid()}")}
    request_id = {"request_id": secrets.token_hex(16)}
    may_be_queued = was_busy = False
    failures = 0

    async def withdraw(_: Response | None = None) -> None:
        if may_be_queued:
            await _release(transport, name, request_id, lease, options)

    def to_lock(response: Response) -> AsyncLock:
        if lease is None:
            ends_ms = response.sent_ms + response.json["valid_for_ms"]
            lost = AsyncLossSignal("HF_LOCK_NOT_HELD", ttl_ms, ends_ms)
        else:
            lost = AsyncLossSignal("HF_LOCK_NOT_HELD", 0, math.inf, lease.lost)
        if lost.is_set():
            # A repetition renews the grant, or finds that it has ended.
            raise HoldfastError(
                "HF_TIMEOUT", "the grant has arrived too late", outcome="unknown", retryable=True
            )
        return AsyncLock(transport, name, response.json["token"], lost, lease)

    with transport.withdrawing(withdraw), AsyncPolls(transport, wait_ms) as polls:
        try:
            while True:
                if lease is not None:
                    lease.lost.raise_if_set()
                poll_ms = await polls.next_wait_ms()
                request = Request("POST", path, "repeatable", options, body=body | holder | request_id)
                request.wait_ms = poll_ms
                was_queued, may_be_queued = may_be_queued, True
                try:
                    shape = (
                        responses.ACQUIRE_LOCK if lease else responses.ACQUIRE_LOCK | {"valid_for_ms": int}
                    )
                    return to_lock(await transport.claim(request, shape, withdraw))
                except HoldfastError as error:
                    # During a rolling upgrade, a gateway of 0.1.0 refuses the member.
                    is_refused = error.code == "HF_BAD_REQUEST" and "holder" in str(error)
                    if is_refused and holder and "holder" not in options:
                        holder, may_be_queued = {}, was_queued
                        continue
                    is_over = error.code == "HF_LOCK_NOT_HELD"
                    is_busy = error.code == "HF_LOCK_BUSY"
                    if is_over:
                        request_id, may_be_queued = {"request_id": secrets.token_hex(16)}, False
                    elif is_busy:
                        may_be_queued = poll_ms > 0
                    else:
                        may_have_effect = error.outcome != "not_applied" or (error.retryable and poll_ms > 0)
                        may_be_queued = was_queued or may_have_effect
                    was_busy = was_busy or is_busy
                    # With many waiters, the last request may find no free connection.
                    is_unsent = error.code == "HF_DEADLINE_EXCEEDED" and error.outcome == "not_applied"
                    if (is_over or is_busy or (was_busy and is_unsent)) and polls.has_ended:
                        # The refusal of a poll says that the request stays queued, but it is withdrawn below.
                        raise HoldfastError("HF_LOCK_BUSY", "the wait has ended", retryable=True) from error
                    if not (is_over or error.retryable) or polls.has_ended:
                        raise
                    failures = 0 if is_over or is_busy else failures + 1
                    await transport.closed.wait(backoff_ms(failures))
        except GeneratorExit:
            # The event loop has ended.
            raise
        except BaseException as error:
            # This includes a cancellation. An abandoned request would hold up others for its time to live.
            try:
                await transport.finish(withdraw)
            except HoldfastError:
                if isinstance(error, HoldfastError) and error.outcome == "not_applied":
                    detail = f"{error.detail}; an earlier request could not be withdrawn, and may be granted"
                    raise HoldfastError(
                        error.code, detail, outcome="unknown", retryable=error.retryable
                    ) from error
            raise
