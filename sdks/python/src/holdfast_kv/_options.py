"""The keyword arguments of operations. Durations are in milliseconds, as in the HTTP API."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, Literal, Protocol, TypeAlias, TypedDict

from ._errors import bad_request

Key: TypeAlias = str | bytes
MessageState: TypeAlias = Literal["ready", "delayed", "blocked", "in_flight", "dead"]


class Fence(Protocol):
    """The grant of a lock. A write with a fence is applied only while the grant holds the lock."""

    @property
    def keyspace(self) -> str: ...
    @property
    def name(self) -> str: ...
    @property
    def token(self) -> int: ...


class CallOptions(TypedDict, total=False):
    deadline_ms: int | None
    """Limits the request and its retries. Defaults to the deadline of the client."""


class ReadOptions(CallOptions, total=False):
    consistency: Literal["strong", "bounded", "eventual", "one", "quorum", "all"] | None
    max_staleness_ms: int | None
    """The greatest age of a `bounded` read."""
    min_revision: int | None
    """A weak read includes all writes up to this revision."""
    revision: int | None
    """Reads the state at this revision, which must be within the retention window."""
    at: datetime | None
    """Reads the state at this time, which must have a time zone. Not together with `revision`."""


class Bounds(TypedDict, total=False):
    """Either a `prefix`, or an inclusive `start` and an exclusive `end`.

    A bound that is None or empty does not restrict the keys, as in the TypeScript client.
    """

    prefix: Key | None
    start: Key | None
    end: Key | None


class CountOptions(ReadOptions, Bounds, total=False):
    pass


class ScanOptions(CountOptions, total=False):
    reverse: bool | None


class CommitOptions(CallOptions, total=False):
    idempotency_key: str | None
    """Names the write for a day, so that another call can repeat it safely. Printable ASCII."""


class WriteOptions(CommitOptions, total=False):
    fence: Fence


class Expiry(TypedDict, total=False):
    ttl_ms: int | Literal["never"] | None
    """The time to live. Defaults to that of the keyspace; patches and increments keep the expiry."""


class Where(TypedDict, total=False):
    where: str
    """A condition on the fields of the stored document, such as `stock >= $1`."""
    parameters: Sequence[Any]


class SetStepOptions(Expiry, total=False):
    keep_ttl: bool | None
    """Keeps the expiry that the key has."""


class SetOptions(WriteOptions, SetStepOptions, Where, total=False):
    pass


class SwapOptions(WriteOptions, SetStepOptions, total=False):
    if_revision: int
    """The revision that the key must have; 0 means that it has no value."""
    if_absent: Literal[True]
    if_exists: Literal[True]


class DeleteOptions(WriteOptions, Where, total=False):
    if_revision: int
    if_exists: Literal[True]


class IncrementOptions(WriteOptions, Expiry, total=False):
    pass


class PatchStepOptions(Expiry, total=False):
    create: bool | None
    """Begins with `{}` if the key has no value."""


class PatchOptions(WriteOptions, PatchStepOptions, Where, total=False):
    if_revision: int
    returning: Literal["new", "old"] | None


class Check(Where, total=False):
    revision: int
    exists: bool


class MessageOptions(TypedDict, total=False):
    """See docs/guide/queues.md."""

    delay_ms: int | None
    priority: int | None
    group: str | None
    deduplication_id: str | None
    deduplication_ms: int | None
    max_attempts: int | None
    backoff_ms: int | None


class EnqueueOptions(CommitOptions, MessageOptions, total=False):
    pass


class ReplaceOptions(CallOptions, MessageOptions, total=False):
    pass


class WebhookSettings(CallOptions, total=False):
    """See docs/guide/webhooks.md."""

    format: Literal["plain", "cloudevents"] | None
    timeout_ms: int | None
    concurrency: int | None
    paused: bool | None


class LockOptions(CallOptions, total=False):
    keyspace: str | None
    """Defaults to `default`."""
    ttl_ms: int | None
    """How long the lock outlasts a holder that has crashed: 500 to a day. Defaults to 10,000."""
    mode: Literal["exclusive", "shared", "counting"] | None
    permits: int | None
    """The number of holders of a `counting` lock."""


class KeyspaceSettings(CallOptions, total=False):
    """See docs/guide/keyspaces.md."""

    default_ttl_ms: int | None
    retention_ms: int | None
    leader_zone: str | None
    replication_factor: int | None
    key_bytes_max: int | None
    value_bytes_max: int | None


_CONDITIONS = frozenset({"fence", "if_revision", "if_absent", "if_exists", "where", "exists"})


def given(options: Mapping[str, Any], kind: type) -> dict[str, Any]:
    """Returns the options that are not None, after the checks that Python omits for `**options`.

    A condition must not be None: `fence=db.try_lock(...)` would otherwise write without the lock.
    """
    for name, value in options.items():
        if name not in kind.__annotations__:
            raise TypeError(f"unexpected keyword argument {name!r}")
        if value is None and name in _CONDITIONS:
            raise bad_request(f"{name} is None; omit it for an unconditional operation")
    return {name: value for name, value in options.items() if value is not None}
