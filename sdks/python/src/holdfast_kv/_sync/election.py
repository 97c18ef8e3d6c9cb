# Generated from _async/election.py by generate.py. Do not edit.
"""Leader elections, which are locks whose holder has a value."""

import math
from collections.abc import Iterator
from typing import Any, Unpack

from .._arguments import checks_arguments
from .._codecs import from_model, readable, to_model
from .._errors import HoldfastError
from .._generated import responses
from .._options import CallOptions, HoldOptions, given
from .._protocol import Request, present
from .._results import Leader
from .._retries import backoff_ms
from .lease import Lease
from .lock import Lock, LockName, acquire
from .pagination import Rows
from .polls import Polls
from .transport import Transport


@checks_arguments
class Election[T]:
    """A leader election. Candidates become leader in the order of their campaigns."""

    def __init__(self, transport: Transport, keyspace: str, name: str, model: Any) -> None:
        self._transport = transport
        self._name = LockName(keyspace, name, is_election=True)
        self._model = readable(model)

    def campaign(
        self,
        value: T,
        *,
        wait_ms: float = math.inf,
        lease: Lease | None = None,
        **options: Unpack[HoldOptions],
    ) -> Lock:
        """Waits until this candidate leads, like `Client.lock`. Releasing the result resigns.

        `value` is at most 4 KiB of JSON, such as the address of the candidate.
        """
        members, checked = {"value": from_model(self._model, value)}, given(options, HoldOptions)
        return acquire(self._transport, self._name, members, wait_ms, lease, checked)

    def leader(self, **options: Unpack[CallOptions]) -> Leader[T] | None:
        """The current leader, by a linearizable read, or None if there is none."""
        return self._inspect(None, 0, given(options, CallOptions))

    def observe(self) -> Iterator[Leader[T] | None]:
        """Yields the current leader and then each later one, or None while there is none.

        Leaders that come and go while the loop is busy are skipped. Transient failures are retried.
        """
        first: tuple[int | None] = (None,)
        return Rows(self._next, first)

    def _next(self, position: tuple[int | None]) -> tuple[list[Leader[T] | None], tuple[int | None]]:
        (known,), failures = position, 0
        with Polls(self._transport, math.inf) as polls:
            while True:
                try:
                    leader = self._inspect(known, 0 if known is None else polls.next_wait_ms(), {})
                except HoldfastError as error:
                    if not error.retryable:
                        raise
                    failures += 1
                    self._transport.closed.wait(backoff_ms(failures))
                    continue
                if (token := leader.token if leader else 0) != known:
                    return [leader], (token,)
                failures = 0

    def _inspect(self, known: int | None, wait_ms: int, options: dict[str, Any]) -> Leader[T] | None:
        query = present(known=known, wait_ms=wait_ms) if wait_ms else {}
        request = Request("GET", self._name.path, "read", options, query, wait_ms=wait_ms)
        request.keeps_digits = self._model is not Any
        for holder in (self._transport.send(request, responses.GET_LOCK)).json["holders"]:
            return Leader(holder["token"], to_model(self._model, holder.get("value"), "the leader's value"))
        return None
