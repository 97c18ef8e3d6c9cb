"""The entry point of the library."""

import math
import os
import ssl
from collections.abc import AsyncIterator, Callable, Sequence
from typing import Any, Self, TypeVar, Unpack, overload

from .. import _shapes as shapes
from .._asyncio_runtime import Returns
from .._codecs import JSON, Codec
from .._errors import HoldfastError, bad_request
from .._options import CallOptions, CommitOptions, LockOptions, ReadOptions, given
from .._protocol import Request, positive, present, resource_path
from .._results import Changes, RateLimitResult, from_json
from .admin import AsyncIndexes, AsyncKeyspaces
from .keyspace import AsyncKeyspace
from .lock import AsyncLock, acquire
from .pagination import AsyncRows
from .query import AsyncQuery, execute
from .queue import AsyncQueue
from .schemas import AsyncSchemas
from .transaction import AsyncAtomic, AsyncTransaction, run_transaction
from .transport import AsyncTransport, parse_gateways
from .webhooks import AsyncWebhooks

T = TypeVar("T")

# The attempts of a transaction together get this many deadlines of the client.
_TRANSACTION_DEADLINES = 6


class AsyncClient:
    """A client of the gateways of one cluster. Share it within a process, and close it at the end.

    It connects on demand. Until the deadline of a call, it retries every request for which that is safe;
    writes have idempotency keys, so they are applied once.

    Args:
        urls: One or more gateways, as a list or as `http://a:7700,b:7700`. The client uses one until it
            fails, and then the next.
        token: An API key or another bearer token, or a function that returns the current one. It is called
            for every request, so it must return at once and must not be `async`.
        ca: A PEM file with the authorities to trust, in place of those of the system.
        tls: A context of your own in place of `ca`, for example with a client certificate.
        deadline_ms: The default limit for a request and its retries.
    """

    def __init__(
        self,
        urls: str | Sequence[str],
        *,
        token: str | Callable[[], str] | None = None,
        ca: str | os.PathLike[str] | None = None,
        tls: ssl.SSLContext | None = None,
        deadline_ms: int = 5000,
    ) -> None:
        gateways = parse_gateways(urls)
        if ca is not None and tls is not None:
            raise bad_request("ca and tls exclude each other")
        if gateways[0].startswith("https:"):
            try:
                tls = tls or ssl.create_default_context(cafile=None if ca is None else os.fspath(ca))
            except OSError as error:
                raise bad_request(f"ca cannot be read as PEM certificates: {error}") from error
        elif ca is not None or tls is not None:
            raise bad_request("ca and tls need an address with https://")
        self._transport = AsyncTransport(gateways, token, tls, deadline_ms)
        self.keyspaces = AsyncKeyspaces(self._transport)
        self.indexes = AsyncIndexes(self._transport)
        self.schemas = AsyncSchemas(self._transport)
        self.webhooks = AsyncWebhooks(self._transport)

    async def close(self) -> None:
        """Closes the connections. Locks that are still held are no longer renewed, and expire."""
        await self._transport.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    @overload
    def keyspace(self, name: str) -> AsyncKeyspace[Any]: ...
    @overload
    def keyspace(self, name: str, codec: Codec[T]) -> AsyncKeyspace[T]: ...
    def keyspace(self, name: str, codec: Codec[Any] = JSON) -> AsyncKeyspace[Any]:
        """The keys of an existing keyspace, with JSON values by default. This sends no request."""
        return AsyncKeyspace(self._transport, name, codec)

    def atomic(self) -> AsyncAtomic:
        """Begins a transaction whose checks and steps are known in advance."""
        return AsyncAtomic(self._transport)

    async def transaction(
        self, function: Callable[[AsyncTransaction], Returns[T]], *, deadline_ms: int | None = None
    ) -> T:
        """Runs a function as a strictly serializable transaction, and returns its result.

        The function runs again if others change what it has read, so it must have no other effects. If
        it raises an exception, nothing is written, and the exception is passed on once the reads have been
        validated. No run begins after `deadline_ms`, by default six deadlines of the client; the call then
        raises `HF_CONFLICT`.
        """
        if deadline_ms is None:
            deadline_ms = _TRANSACTION_DEADLINES * self._transport.deadline_ms
        return await run_transaction(self._transport, function, positive("deadline_ms", deadline_ms))

    def query(self, text: str, parameters: Sequence[Any] = (), **options: Unpack[ReadOptions]) -> AsyncQuery:
        """The rows of a `SELECT`, in which `$1` stands for the first parameter."""
        return AsyncQuery(self._transport, text, parameters, given(options, ReadOptions))

    async def execute(
        self,
        text: str,
        parameters: Sequence[Any] = (),
        *,
        atomic: bool = True,
        **options: Unpack[CommitOptions],
    ) -> Changes:
        """Runs a statement that changes rows or indexes. Raises `StatementError` if a row fails.

        Up to 500 rows are changed atomically. With more, or with `atomic=False`, each is changed by itself.
        """
        return await execute(self._transport, text, parameters, atomic, given(options, CommitOptions))

    async def lock(
        self, name: str, *, wait_ms: float = math.inf, **options: Unpack[LockOptions]
    ) -> AsyncLock:
        """Waits for a lock, and raises `HF_LOCK_BUSY` after `wait_ms`. Locks are not reentrant."""
        return await acquire(self._transport, name, wait_ms, given(options, LockOptions))

    async def try_lock(self, name: str, **options: Unpack[LockOptions]) -> AsyncLock | None:
        """Takes a lock without waiting. Returns None if others hold it or wait for it."""
        try:
            return await self.lock(name, wait_ms=0, **options)
        except HoldfastError as error:
            if error.code == "HF_LOCK_BUSY":
                return None
            raise

    def queue(self, name: str, *, keyspace: str = "default") -> AsyncQueue[Any]:
        """A queue of JSON messages. This sends no request."""
        return AsyncQueue(self._transport, keyspace, name)

    def queues(
        self, *, keyspace: str = "default", prefix: str = "", **options: Unpack[CallOptions]
    ) -> AsyncIterator[str]:
        """Iterates over the names of the queues of a keyspace, in order."""
        path, checked = resource_path(keyspace, "queues"), given(options, CallOptions)

        async def load(after: str) -> tuple[list[str], str | None]:
            request = Request(
                "GET", path, "read", checked, present(prefix=prefix or None, after=after or None)
            )
            page = (await self._transport.send(request, shapes.NAMES)).json
            return page["names"], page.get("next")

        return AsyncRows(load, "")

    async def rate_limit(
        self,
        name: str,
        *,
        limit: int,
        period_ms: int,
        burst: int | None = None,
        cost: int = 1,
        keyspace: str = "default",
        **options: Unpack[CallOptions],
    ) -> RateLimitResult:
        """Takes `cost` units from a token bucket. Each retry after a lost response can take them again."""
        path = f"{resource_path(keyspace, 'rate-limits', name)}:take"
        body = present(limit=limit, period_ms=period_ms, burst=burst, cost=cost)
        request = Request("POST", path, "repeatable", given(options, CallOptions), body=body)
        return from_json(RateLimitResult, (await self._transport.send(request, shapes.RATE_LIMIT)).json)

    async def inspect_rate_limit(
        self,
        name: str,
        *,
        limit: int,
        period_ms: int,
        burst: int | None = None,
        cost: int = 1,
        keyspace: str = "default",
        **options: Unpack[CallOptions],
    ) -> RateLimitResult:
        """Whether `rate_limit` would allow this request, and how many units are left. It takes nothing."""
        path = resource_path(keyspace, "rate-limits", name)
        query = present(limit=limit, period_ms=period_ms, burst=burst, cost=cost)
        request = Request("GET", path, "read", given(options, CallOptions), query)
        return from_json(RateLimitResult, (await self._transport.send(request, shapes.RATE_LIMIT)).json)

    async def reset_rate_limit(
        self, name: str, *, keyspace: str = "default", **options: Unpack[CallOptions]
    ) -> None:
        """Replenishes all units of a rate limit, for example after a successful login."""
        path = resource_path(keyspace, "rate-limits", name)
        request = Request("DELETE", path, "unrepeatable", given(options, CallOptions), recognizes_copies=True)
        await self._transport.send(request, shapes.EMPTY)
