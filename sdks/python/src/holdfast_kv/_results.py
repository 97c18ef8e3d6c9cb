"""What operations return."""

from dataclasses import dataclass, field, fields
from datetime import date, datetime
from functools import cached_property
from typing import Any, Literal

from ._codecs import Codec, ModelCodec, to_model
from ._errors import (
    HoldfastError,
    Outcome,
    RowFailure,
    SchemaViolationError,
    UniqueViolationError,
    describe_row,
    parse_failures,
    stored_value_error,
)
from ._generated import results as generated
from ._options import Grant
from ._sql_types import read_rows


@dataclass(frozen=True, repr=False)
class Item[T]:
    """A key with its value. `expires_at` is None if the value does not expire."""

    key_bytes: bytes
    revision: int
    data: bytes
    content_type: str
    expires_at: datetime | None
    _codec: Codec[T] = field(compare=False)
    lease: int | None = None
    """The id of the lease that the key ends with."""
    served_level: str | None = field(default=None, compare=False)
    """The consistency that a `get` has achieved."""
    staleness_ms: int | None = field(default=None, compare=False)
    """The greatest age of the response to a `get`, or None if it is not known."""
    # That of the call which has returned the item, for the error if its value is unreadable.
    _outcome: Outcome = field(default="not_applied", compare=False)

    @property
    def key(self) -> str:
        """The key as text. Bytes that are not UTF-8 become lone surrogates; use `key_bytes` for those."""
        return self.key_bytes.decode(errors="surrogateescape")

    @cached_property
    def value(self) -> T:
        """The value, which is decoded on access, so that an unreadable one does not end a scan."""
        try:
            if isinstance(self._codec, ModelCodec):
                value: T = self._codec.read(self.data)
                return value
            return self._codec.decode(self.data)
        except ValueError as error:
            detail = f"the value of {self.key!r} cannot be read as {self._codec.content_type}: {error}"
            raise stored_value_error(detail, self._outcome) from error

    def __repr__(self) -> str:
        try:
            content = f"value={self.value!r}"
        except HoldfastError:
            content = f"data={self.data!r}"
        return f"Item(key={self.key!r}, {content}, revision={self.revision})"


@dataclass(frozen=True)
class Page[T]:
    """A part of a listing. The listing is complete only when `cursor` is None, even if `rows` is empty."""

    rows: list[Item[T]]
    cursor: str | None
    revision: int | None


@dataclass(frozen=True)
class Written:
    """A durable write. `replayed` marks the stored result of a request with the same idempotency key."""

    revision: int
    replayed: bool
    existed: bool | None = None
    """Whether the key had a value: after a deletion, and with `return_existed`."""
    context: str | None = None
    """In a keyspace with concurrent values, the context for a write that replaces this one."""


@dataclass(frozen=True)
class ConcurrentValues[T]:
    """The values of a key that were written concurrently, and the `context` that replaces them all."""

    values: list[Item[T]]
    context: str | None


@dataclass(frozen=True)
class Column:
    """A column of a result. Its type is one such as `time`, `decimal` or `text[]`, or else `unknown`."""

    name: str
    type: str


def list_columns(result: dict[str, Any]) -> list[Column]:
    return [Column(column["name"], column["type"]) for column in result.get("columns", [])]


@dataclass(frozen=True)
class QueryPage[T]:
    """A part of the rows of a query. `cursor` is None on the last page, which can be empty."""

    rows: list[T]
    cursor: str | None
    revision: int


@dataclass(frozen=True)
class Swapped:
    """The result of `compare_and_set`. Without a swap, `revision` is the current one, or 0 for no value."""

    swapped: bool
    revision: int

    def __bool__(self) -> bool:
        return self.swapped


@dataclass(frozen=True)
class Counted:
    """The result of an increment, with the new value."""

    revision: int
    replayed: bool
    value: int


@dataclass(frozen=True)
class Patched[T]:
    """The result of a patch. `revision` is that of the new document, also with `returning="old"`."""

    revision: int
    replayed: bool
    _item: Item[T] | None = field(repr=False)
    existed: bool

    @property
    def value(self) -> T | None:
        """The document that `returning` has asked for, if there is one."""
        return None if self._item is None else self._item.value


@dataclass(frozen=True)
class Committed:
    """The result of `Atomic.commit`. `failed_check` counts from 0."""

    committed: bool
    revision: int
    failed_check: int | None
    results: list[Any] = field(repr=False)
    """For each step that was run: the item of a `get`, the new value of an `increment`, the `Patched` of a
    patch, and otherwise None."""
    replayed: bool = field(repr=False)

    def __bool__(self) -> bool:
        return self.committed


@dataclass(frozen=True)
class Event[T]:
    """A change that a watch has seen. Only a `put` has a value. Its expiry is not part of the event."""

    type: Literal["put", "delete", "expire", "progress"]
    key_bytes: bytes
    revision: int
    _item: Item[T] | None = field(repr=False)

    @property
    def key(self) -> str:
        return self.key_bytes.decode(errors="surrogateescape")

    @property
    def value(self) -> T | None:
        return None if self._item is None else self._item.value

    @property
    def data(self) -> bytes | None:
        """The value as it is stored."""
        return None if self._item is None else self._item.data

    @property
    def content_type(self) -> str | None:
        return None if self._item is None else self._item.content_type


@dataclass
class Changes:
    """The numbers of rows of an `INSERT`, `UPDATE` or `DELETE` by their result, and those of `RETURNING`.

    For `CREATE INDEX` and `DROP INDEX`, `rows` has one row with the `name` and the `state` of the index.
    A build can still fail while the state is `building`: call `indexes.wait_until_ready`.

    With `atomic=False`, an `UPDATE` or `DELETE` commits batches in key order, and stops at the first one
    with a failed row. `through` is the greatest key that they have committed.
    """

    changed: int = 0
    failed: int = 0
    atomic: bool = True
    through: str | None = None
    failures: list[RowFailure] = field(default_factory=list)
    rows: list[dict[str, Any]] = field(default_factory=list)
    columns: list[Column] = field(default_factory=list, compare=False)

    def _add(self, page: dict[str, Any]) -> None:
        self.rows += read_rows(page)
        self.columns = list_columns(page)
        if (changes := page.get("changes")) is None:
            return
        self.changed += changes["changed"]
        self.failed += changes["failed"]
        self.atomic &= changes["atomic"]
        self.through = changes.get("through", self.through)
        self.failures += parse_failures(changes)


@dataclass(frozen=True)
class StatementResult:
    """The rows of a `SELECT` or of `RETURNING` in `Client.transact`, and the number of changed rows."""

    rows: list[dict[str, Any]]
    changed: int
    warnings: list[str]
    columns: list[Column] = field(default_factory=list, compare=False)


@dataclass(frozen=True)
class TransactResult:
    """One result for each statement. `replayed`: they are those of an earlier call with the same key."""

    results: list[StatementResult]
    revision: int
    replayed: bool


class StatementError(HoldfastError):
    """A statement has not changed all its rows. `changes` has the numbers up to the failure.

    They lack the rows of a batch whose request has failed, which may have been changed too.

    The outcome is `not_applied` only if no row was changed; after a partial change, it is `unknown`.
    If the last batch has certainly changed nothing, `execute` continues there with its `cursor`.
    """

    changes: Changes
    cursor: str | None


class UniqueStatementError(StatementError, UniqueViolationError):
    """A statement has failed because another row has the value of a unique index."""


class SchemaStatementError(StatementError, SchemaViolationError):
    """A statement has failed because the schema of the keyspace does not allow a value."""


_STATEMENT_CLASSES = {"HF_NOT_UNIQUE": UniqueStatementError, "HF_SCHEMA_VIOLATION": SchemaStatementError}


def statement_error(
    changes: Changes, cause: HoldfastError | None, cursor: str | None = None
) -> StatementError:
    has_further = cause is not None and cause.outcome != "not_applied"
    outcome: Outcome = "unknown" if changes.changed or has_further else "not_applied"
    unnamed = RowFailure(None, "HF_INTERNAL", "the response names no row", None)
    reason = cause or next(iter(changes.failures), unnamed)
    extent = "" if changes.through is None else f" up to the key {changes.through!r}"
    counts = f"{changes.changed} rows changed{extent}, {changes.failed} failed"
    if has_further:
        counts += ", and further rows may have been changed"
    if isinstance(reason, RowFailure) and reason.key is not None:
        counts += f": {describe_row(reason.key, reason.keyspace)}"
    error = _STATEMENT_CLASSES.get(reason.code, StatementError)(
        reason.code, f"{counts}: {reason.detail}", outcome=outcome, conflict=reason.conflict
    )
    error.retryable = False
    error.changes = changes
    error.cursor = None if has_further else cursor
    return error


@dataclass(frozen=True)
class IndexInfo(generated.IndexMembers):
    """An index. Each field has a `path` and an `order`; `reason` says why a build has failed."""

    is_global: bool
    rows: int | None = field(default=None, repr=False, compare=False)
    """An estimate of the rows of a ready index; before that, the rows that its build has read."""


@dataclass(frozen=True)
class RowViolation:
    """A stored row that a schema does not allow, with a JSON pointer into its value and the keyword."""

    key: str
    pointer: str
    rule: str
    message: str


@dataclass(frozen=True)
class SchemaInfo(generated.SchemaMembers):
    """The schema of a keyspace. It is `valid` when all rows have been checked, and none violates it.

    `rows` counts the checked rows, and `violations` has the first 100 of the `invalid_rows`.
    """

    violations: list[RowViolation]


@dataclass(frozen=True)
class StoredMessage[T]:
    """A message that is listed, and not received. Times are milliseconds since 1970."""

    id: str
    _body: Any
    _model: Any
    attempts: int
    max_attempts: int
    error: str | None
    priority: int
    group: str | None
    enqueued_at_ms: int
    due_at_ms: int | None
    schedule: str | None
    scheduled_at_ms: int | None

    @property
    def body(self) -> T:
        """Converted on access, so that an unreadable body does not end the listing."""
        body: T = to_model(self._model, self._body, f"the message {self.id}")
        return body

    def __repr__(self) -> str:
        members = f"id={self.id!r}, body={self._body!r}, attempts={self.attempts}, error={self.error!r}"
        return f"StoredMessage({members})"


@dataclass(frozen=True)
class Webhook(generated.WebhookMembers):
    secret: str | None = field(repr=False)
    """Only after the creation and after a rotation."""


@dataclass(frozen=True)
class Schedule(generated.ScheduleMembers):
    """The definition and the progress of a schedule. Times are milliseconds since 1970."""

    skipped: tuple[int, int] | None
    """The start and the end of the latest time span whose occurrences were skipped."""


@dataclass(frozen=True)
class RateLimitResult(generated.RateLimitMembers):
    def __bool__(self) -> bool:
        return self.allowed


@dataclass(frozen=True)
class FeedValue[T]:
    """A version of a key in a `FeedEvent`. JSON is in `value`, and other content in `text` or `base64`."""

    revision: int
    content_type: str | None = None
    value: T | None = None
    text: str | None = None
    base64: str | None = None


@dataclass(frozen=True)
class FeedEvent[T]:
    """A model for the queue of a change feed, as in `db.queue("changes", FeedEvent[Ticket])`."""

    type: Literal["existing", "put", "delete", "expire"]
    keyspace: str
    revision: int
    old: FeedValue[T] | None
    new: FeedValue[T] | None
    key: str | None = None
    key_base64url: str | None = None
    """In place of a `key` that is not text."""
    matches: bool | None = None
    """Whether the new value matches the condition of the feed, if that has one."""
    values_omitted: bool = False
    """Whether `old` and `new` are left out, which a listing does for an event above 64 KiB."""


@dataclass(frozen=True)
class Leader[T]:
    """The leader of an election, with its fencing token and the value of its campaign."""

    token: int
    value: T


@dataclass(frozen=True)
class LeasedKey:
    keyspace: str
    key_bytes: bytes

    @property
    def key(self) -> str:
        return self.key_bytes.decode(errors="surrogateescape")


@dataclass(frozen=True)
class LeasedLock:
    keyspace: str
    name: str
    is_election: bool


@dataclass(frozen=True)
class LeaseInfo:
    """A lease with what ends together with it. `renewed_at_ms` counts from 1970."""

    id: int
    ttl_ms: int
    renewed_at_ms: int
    keys: list[LeasedKey]
    locks: list[LeasedLock]


@dataclass(frozen=True)
class ApiKey(generated.ApiKeyMembers):
    """An API key. `prefix` is the beginning of its secret."""

    grants: list[Grant]
    schedules: list[dict[str, str]] | None
    """From `revoke_key`: the `keyspace` and `name` of its schedules, which have stopped."""
    feeds: list[dict[str, str]] | None
    """From `revoke_key`, like `streams` and `webhooks`. They continue."""
    streams: list[dict[str, str]] | None
    webhooks: list[dict[str, str]] | None
    key: str | None = field(repr=False)
    """The secret, which only `create_key` and `rotate_key` return."""


@dataclass(frozen=True)
class DynamoDbCredential(generated.CredentialMembers):
    """A credential for the API of DynamoDB. It acts as its `owner`, the principal that has issued it."""

    secret_access_key: str | None = field(repr=False)
    """Only `issue_dynamodb_credential` returns it."""


@dataclass(frozen=True)
class Usage:
    """The counts of a tenant by their names, in `total` and for each of the `days`."""

    tenant: str
    from_day: date
    to_day: date
    total: dict[str, int]
    days: list[dict[str, Any]]


@dataclass(frozen=True)
class ClusterMember:
    id: int
    address: str
    state: Literal["voter", "joining", "leaving"]
    drained: bool
    connected: bool


@dataclass(frozen=True)
class ClusterStatus:
    """The nodes of a cluster. `leaders` maps the id of each range to that of its leader, or to 0."""

    members: list[ClusterMember]
    leaders: dict[int, int]
    removed: list[int]
    lacks_majority: bool
    formats: int


@dataclass(frozen=True)
class ClusterRange:
    """A range. Each bound is the id of a keyspace and a key; the last range has no `end`."""

    id: int
    start: tuple[int, bytes]
    end: tuple[int, bytes] | None
    leader: int
    nodes: list[int]


@dataclass(frozen=True)
class PlacementDecision:
    reason: str
    at: datetime


class BatchError(HoldfastError):
    """Some entries of a batch or of a bulk call have failed. The code is that of the first failure.

    The outcome is `not_applied` only if certainly nothing was written.
    """

    results: list[Any]
    """For each entry, in order: its result or its `HoldfastError`. Of an iterator, those that were read."""


def batch_error(results: list[Any], has_effect: bool) -> BatchError:
    failures = [result for result in results if isinstance(result, HoldfastError)]
    uncertain = sum(failure.outcome != "not_applied" for failure in failures)
    caveat = f", of which {uncertain} may have been applied" if uncertain else ""
    first = f"the first has the index {results.index(failures[0])}: {failures[0].detail}"
    detail = f"{len(failures)} of {len(results)} entries have failed{caveat}; {first}"
    error = BatchError(failures[0].code, detail, outcome="unknown" if has_effect else "not_applied")
    error.results, error.__cause__ = results, failures[0]
    return error


class RangeDeletionError(HoldfastError):
    """`delete_range` has failed after some of its steps. Call it again to delete the rest."""

    deleted: int
    """The number of keys that are certainly deleted."""


@dataclass(frozen=True)
class MigrationEvent:
    """What a run of migrations reports. After `waiting`, which has no migration, it follows another run."""

    kind: Literal["waiting", "progress", "applied"]
    migration: generated.Migration | None


def from_json[T](kind: type[T], members: dict[str, Any]) -> T:
    """Builds a dataclass from the members of the same names. Newer gateways can send further ones."""
    values = {}
    for each in fields(kind):  # type: ignore[arg-type]
        value = members.get(each.name)
        is_time = isinstance(value, str) and each.type in (datetime, datetime | None)
        values[each.name] = datetime.fromisoformat(str(value)) if is_time else value
    return kind(**values)
