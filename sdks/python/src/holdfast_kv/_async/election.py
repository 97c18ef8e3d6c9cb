"""Leader elections, which are locks whose holder has a value."""

import math
from collections.abc import AsyncIterator
from typing import Any, Unpack

from .._arguments import checks_arguments
from .._codecs import from_model, readable, to_model
from .._errors import HoldfastError
from .._generated import responses
from .._options import CallOptions, HoldOptions, given
from .._protocol import Request, present
from .._results import Leader
from .._retries import backoff_ms
from .lease import AsyncLease
from .lock import AsyncLock, LockName, acquire
from .pagination import AsyncRows
from .polls import AsyncPolls
from .transport import AsyncTransport


@checks_arguments
class AsyncElection[T]:
    """A leader election. Candidates become leader in the order of their campaigns."""

    def __init__(self, transport: AsyncTransport, keyspace: str, name: str, model: Any) -> None:
        self._transport = transport
        self._name = LockName(keyspace, name, is_election=True)
        self._model = readable(model)

    async def campaign(
        self,
        value: T,
        *,
        wait_ms: float = math.inf,
        lease: AsyncLease | None = None,
        **options: Unpack[HoldOptions],
    ) -> AsyncLock:
        """Waits until this candidate leads, like `Client.lock`. Releasing the result resigns.

        `value` is at most 4 KiB of JSON, such as the address of the candidate.
        """
        members, checked = {"value": from_model(self._model, value)}, given(options, HoldOptions)
        return await acquire(self._transport, self._name, members, wait_ms, lease, checked)

    async def leader(self, **options: Unpack[CallOptions]) -> Leader[T] | None:
        """The current leader, by a linearizable read, or None if there is none."""
        return await self._inspect(None, 0, given(options, CallOptions))

    def observe(self) -> AsyncIterator[Leader[T] | None]:
        """Yields the current leader and then each later one, or None while there is none.

        Leaders that come and go while the loop is busy are skipped. Transient failures are retried.
        """
        first: tuple[int | None] = (None,)
        return AsyncRows(self._next, first)

    async def _next(self, position: tuple[int | None]) -> tuple[list[Leader[T] | None], tuple[int | None]]:
        (known,), failures = position, 0
        with AsyncPolls(self._transport, math.inf) as polls:
            while True:
                try:
                    leader = await self._inspect(
                        known, 0 if known is None else await polls.next_wait_ms(), {}
                    )
                except HoldfastError as error:
                    if not error.retryable:
                        raise
                    failures += 1
                    await self._transport.closed.wait(backoff_ms(failures))
                    continue
                if (token := leader.token if leader else 0) != known:
                    return [leader], (token,)
                failures = 0

    async def _inspect(self, known: int | None, wait_ms: int, options: dict[str, Any]) -> Leader[T] | None:
        query = present(known=known, wait_ms=wait_ms) if wait_ms else {}
        request = Request("GET", self._name.path, "read", options, query, wait_ms=wait_ms)
        request.keeps_digits = self._model is not Any
        for holder in (await self._transport.send(request, responses.GET_LOCK)).json["holders"]:
            return Leader(holder["token"], to_model(self._model, holder.get("value"), "the leader's value"))
        return None
