"""The keyword arguments of operations. Durations are in milliseconds, as in the HTTP API."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, Literal, NotRequired, Protocol, TypedDict, Unpack
from uuid import UUID

from ._arguments import checks_arguments
from ._errors import bad_request
from ._generated import options as generated
from ._generated.options import MessageOptions

Key = str | bytes | UUID
"""Text is stored as UTF-8, and a UUID as its text."""
MessageState = Literal["ready", "delayed", "blocked", "in_flight", "dead"]


class Fence(Protocol):
    """The grant of a lock. A write with a fence is applied only while the grant holds the lock."""

    @property
    def keyspace(self) -> str: ...
    @property
    def name(self) -> str: ...
    @property
    def token(self) -> int: ...


class LeaseReference(Protocol):
    """A `Lease`."""

    @property
    def id(self) -> int: ...


class CallOptions(TypedDict, total=False):
    deadline_ms: int | None
    """Counts from the call, unlike the deadline of the client, which begins when a request is sent."""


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


class PageOptions(TypedDict, total=False):
    page_size: int | None
    """The rows of a page: 1 to 1,000, which is the default."""


class QueryOptions(ReadOptions, PageOptions, total=False):
    cursor: str | None
    """Continues after the page that has returned it."""


class Bounds(TypedDict, total=False):
    """Either a `prefix`, or an inclusive `start` and an exclusive `end`.

    A bound that is None or empty does not restrict a read. `delete_range` refuses it, except for
    `prefix=""`.
    """

    prefix: Key | None
    start: Key | None
    end: Key | None


class CountOptions(ReadOptions, Bounds, total=False):
    snapshot: bool | None
    """False reads the latest state for each page, so the listing can outlast the retention window."""


class ScanOptions(CountOptions, total=False):
    reverse: bool | None
    keys_only: bool | None
    """Omits the values, so the `value` of an item raises an error."""


class CommitOptions(CallOptions, total=False):
    idempotency_key: str | None
    """Names the write for a day, so that another call can repeat it safely. Printable ASCII."""


class LevelOptions(TypedDict, total=False):
    """For writes in leaderless keyspaces."""

    consistency: Literal["one", "quorum", "all"] | None
    """The replicas that must have the write. Defaults to the level of the keyspace."""
    min_revision: int | None
    """The new revision is above this one."""


class ChangeOptions(CallOptions, LevelOptions, total=False):
    pass


class DeleteRangeOptions(ChangeOptions, Bounds, total=False):
    pass


class Fenced(TypedDict, total=False):
    fence: Fence
    """The write is applied only while this grant holds its lock. Otherwise: `HF_LOCK_NOT_HELD`."""


class DefinitionOptions(CallOptions, Fenced, total=False):
    """For changes of keyspaces and schemas."""


class WriteOptions(CommitOptions, LevelOptions, Fenced, total=False):
    pass


class Replacement(TypedDict, total=False):
    context: str | None
    """From `get_concurrent` or an earlier write. The write replaces the values that it stands for."""
    return_existed: bool | None
    """Reports whether the key had a value, which costs a read. Deletions do so by default."""


class Expiry(TypedDict, total=False):
    ttl_ms: int | Literal["never"] | None
    """The time to live. Defaults to that of the keyspace; patches and increments keep the expiry."""
    lease: int | LeaseReference
    """The key is deleted when this lease ends. Not together with `ttl_ms`."""


class Where(TypedDict, total=False):
    where: str
    """A condition on the fields of the stored document, such as `stock >= $1`."""
    parameters: Sequence[Any]


class SetStepOptions(Expiry, total=False):
    keep_ttl: bool | None
    """Keeps the expiry that the key has."""
    content_type: str | None
    """Defaults to that of the codec."""


class SetOptions(WriteOptions, SetStepOptions, Where, Replacement, total=False):
    pass


class SetManyOptions(ChangeOptions, Fenced, SetStepOptions, Where, total=False):
    return_existed: bool | None


class DeleteManyOptions(ChangeOptions, Fenced, Where, total=False):
    return_existed: bool | None


class SwapOptions(WriteOptions, SetStepOptions, Where, total=False):
    if_revision: int
    """The revision that the key must have; 0 means that it has no value."""
    if_absent: Literal[True]
    if_exists: Literal[True]


class DeleteOptions(WriteOptions, Where, Replacement, total=False):
    if_revision: int
    if_exists: Literal[True]


class IncrementOptions(WriteOptions, Expiry, total=False):
    pass


class PatchStepOptions(Expiry, total=False):
    create: bool | None
    """Begins with `{}` if the key has no value."""
    returning: Literal["new", "old"] | None
    """Returns the document from after the patch, or from before it."""


class PatchOptions(CommitOptions, Fenced, PatchStepOptions, Where, total=False):
    if_revision: int


class Check(Where, total=False):
    revision: int
    exists: bool
    value: Any
    """The stored bytes must equal the encoding of this value."""


class NewMessage[T]:
    """A body with options of its own, for `enqueue_many`."""

    @checks_arguments
    def __init__(self, body: T, **options: Unpack[MessageOptions]) -> None:
        self.body = body
        self.options = given(options, MessageOptions)


class PreparedMessage:
    """A message for `Client.transact`, from `Queue.message`."""

    def __init__(self, members: dict[str, Any]) -> None:
        self._members = members


class Statement:
    """A statement for `Client.transact`, in which `$1` stands for the first parameter.

    `expect` is the number of rows that it must change, or for a `SELECT`, return. A pair has inclusive
    bounds, such as `(1, None)` for at least one.
    """

    @checks_arguments
    def __init__(
        self,
        text: str,
        parameters: Sequence[Any] = (),
        *,
        expect: int | tuple[int, int | None] | None = None,
    ) -> None:
        self.text = text
        self.parameters = parameters
        self.expect = expect


class EnqueueOptions(CommitOptions, MessageOptions, total=False):
    pass


class ReplaceOptions(CallOptions, MessageOptions, total=False):
    pass


class WebhookSettings(CallOptions, generated.WebhookDefinition):
    """The settings of a webhook."""


class RotateOptions(CallOptions, generated.WebhookRotation):
    """For a new secret of a webhook."""


class FeedOptions(CallOptions, generated.FeedDefinition):
    """The definition of a change feed. Only `queue` is required."""


class RestartOptions(CallOptions, generated.FeedRestart):
    """For the restart of a change feed."""


class ScheduleOptions(CallOptions, generated.ScheduleDefinition):
    """The definition of a schedule. `cron` and `queue` are required."""


class RateOptions(CallOptions, generated.Rate):
    """A request to a rate limit. `limit` and `period_ms` are required."""


class HoldOptions(CallOptions, total=False):
    ttl_ms: int | None
    """How long the lock outlasts a holder that has crashed: 500 to a day. Defaults to 10,000."""
    holder: str | None
    """The name under which operators see this holder, up to 255 bytes. Defaults to `host:pid`."""


class LockOptions(HoldOptions, total=False):
    keyspace: str | None
    """Defaults to `default`."""
    mode: Literal["exclusive", "shared", "counting"] | None
    permits: int | None
    """The number of holders of a `counting` lock."""


class Grant(TypedDict):
    """A role in a keyspace, or with `*` in all, for the keys with a prefix."""

    role: Literal["monitor", "read", "write", "admin"]
    keyspace: str
    prefix: NotRequired[str]


class Leaderless(TypedDict):
    """The replication of a leaderless keyspace."""

    mode: Literal["leaderless", "async"]
    factor: NotRequired[int]
    write: NotRequired[int]
    read: NotRequired[int]
    values: NotRequired[Literal["latest", "counter", "set", "concurrent"]]


class KeyspaceSettings(DefinitionOptions, generated.KeyspaceDefinition, total=False):
    """The settings of a keyspace."""

    replication: Literal["raft"] | Leaderless | None


_CONDITIONS = frozenset({"fence", "if_revision", "if_absent", "if_exists", "where", "exists", "lease"})


def given(options: Mapping[str, Any], kind: type, conditions: tuple[str, ...] = ()) -> dict[str, Any]:
    """Returns the options that are not None, after the checks that Python omits for `**options`.

    A condition must not be None: `fence=db.try_lock(...)` would otherwise write without the lock.
    `conditions` names further options that restrict this operation.
    """
    for name, value in options.items():
        if name not in kind.__annotations__:
            raise TypeError(f"unexpected keyword argument {name!r}")
        if value is None and (name in _CONDITIONS or name in conditions):
            raise bad_request(f"{name} is None; omit it for an unconditional operation")
    return {name: value for name, value in options.items() if value is not None}


def split(options: Mapping[str, Any], kind: type) -> tuple[dict[str, Any], dict[str, Any]]:
    """Like `given`, but returns the options of the call and the members of its request separately."""
    if unknown := options.keys() - kind.__annotations__.keys():
        raise TypeError(f"unexpected keyword argument {min(unknown)!r}")
    if missing := vars(kind)["__required_keys__"] - options.keys():
        raise TypeError(f"missing keyword argument {min(missing)!r}")
    members = {name: value for name, value in options.items() if value is not None}
    return {name: members.pop(name) for name in CallOptions.__annotations__ if name in members}, members
