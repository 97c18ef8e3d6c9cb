"""What operations return."""

from dataclasses import dataclass, field, fields
from datetime import datetime
from functools import cached_property
from typing import Any, Generic, Literal, TypeVar

from ._codecs import Codec, check_finite
from ._errors import HoldfastError, Outcome, UniqueConflict, parse_conflict

T = TypeVar("T")


@dataclass(frozen=True, repr=False)
class Item(Generic[T]):
    """A key with its value. `expires_at` is None if the value does not expire."""

    key_bytes: bytes
    revision: int
    data: bytes
    content_type: str
    expires_at: datetime | None
    _codec: Codec[T] = field(compare=False)

    @property
    def key(self) -> str:
        """The key as text. Bytes that are not UTF-8 become lone surrogates; use `key_bytes` for those."""
        return self.key_bytes.decode(errors="surrogateescape")

    @cached_property
    def value(self) -> T:
        """The value, which is decoded on access, so that an unreadable one does not end a scan."""
        try:
            return self._codec.decode(self.data)
        except ValueError as error:
            detail = f"the value of {self.key!r} cannot be read as {self._codec.content_type}: {error}"
            raise HoldfastError("HF_BAD_REQUEST", detail) from error

    def __repr__(self) -> str:
        try:
            content = f"value={self.value!r}"
        except HoldfastError:
            content = f"data={self.data!r}"
        return f"Item(key={self.key!r}, {content}, revision={self.revision})"


@dataclass(frozen=True)
class Page(Generic[T]):
    """A part of a listing. The listing is complete only when `cursor` is None, even if `rows` is empty."""

    rows: list[Item[T]]
    cursor: str | None
    revision: int | None


@dataclass(frozen=True)
class Written:
    """A durable write. `replayed` marks the stored result of a request with the same idempotency key."""

    revision: int
    replayed: bool


@dataclass(frozen=True)
class Swapped:
    """The result of `compare_and_set`. Without a swap, `revision` is the current one, or 0 for no value."""

    swapped: bool
    revision: int

    def __bool__(self) -> bool:
        return self.swapped


@dataclass(frozen=True)
class Counted(Written):
    """The result of an increment, with the new value."""

    value: int


@dataclass(frozen=True)
class Patched(Generic[T]):
    """The result of a patch. `revision` is that of the new document, also with `returning="old"`."""

    revision: int
    replayed: bool
    _item: Item[T] | None = field(repr=False)

    @property
    def value(self) -> T | None:
        """The document that `returning` has asked for, if there is one."""
        try:
            return None if self._item is None else self._item.value
        except HoldfastError as error:
            error.outcome = "applied"
            raise


@dataclass(frozen=True)
class Committed:
    """The result of `Atomic.commit`. `failed_check` counts from 0."""

    committed: bool
    revision: int
    failed_check: int | None

    def __bool__(self) -> bool:
        return self.committed


@dataclass(frozen=True)
class Event(Generic[T]):
    """A change that a watch has seen. Only a `put` has a value. Its expiry is not part of the event."""

    type: Literal["put", "delete", "expire"]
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


@dataclass(frozen=True)
class RowFailure:
    """Why a statement has not changed a row."""

    key: str | None
    code: str
    detail: str
    conflict: UniqueConflict | None


@dataclass
class Changes:
    """The numbers of rows of an `INSERT`, `UPDATE` or `DELETE` by their result, and those of `RETURNING`.

    For `CREATE INDEX` and `DROP INDEX`, `rows` has one row with the `name` and the `state` of the index.
    A build can still fail while the state is `building`: call `indexes.wait_until_ready`.

    `undercounted` is true if an interrupted statement was retried after the retention of its keyspace. Each
    row is still changed once, but earlier calls may have changed rows that `changed` lacks.
    """

    changed: int = 0
    failed: int = 0
    unknown: int = 0
    atomic: bool = True
    undercounted: bool = False
    failures: list[RowFailure] = field(default_factory=list)
    rows: list[dict[str, Any]] = field(default_factory=list)

    def _add(self, page: dict[str, Any]) -> None:
        self.rows += page["rows"]
        if (changes := page.get("changes")) is None:
            return
        self.changed += changes["changed"]
        self.failed += changes["failed"]
        self.unknown += changes["unknown"]
        self.atomic &= changes["atomic"]
        self.undercounted |= changes.get("undercounted") is True
        self.failures += [
            RowFailure(
                row.get("key"), row.get("code", "HF_INTERNAL"), row.get("detail", ""), parse_conflict(row)
            )
            for row in changes["failures"]
        ]


class StatementError(HoldfastError):
    """A statement has not changed all its rows. `changes` has the numbers up to the failure.

    They lack the rows of a page whose request has failed, which may have been changed too.

    The outcome is `not_applied` only if no row was changed; after a partial change, it is `unknown`.
    """

    changes: Changes


def statement_error(changes: Changes, cause: HoldfastError | None) -> StatementError:
    outcome: Outcome = "not_applied"
    has_further = changes.undercounted or (cause is not None and cause.outcome == "unknown")
    if changes.changed or changes.unknown or has_further:
        outcome = "unknown"
    unconfirmed = RowFailure(None, "HF_TIMEOUT", "the cluster has not confirmed all rows", None)
    reason = cause or next(iter(changes.failures), None) or unconfirmed
    counts = f"{changes.changed} rows changed, {changes.failed} failed, {changes.unknown} unknown"
    if has_further:
        counts += ", and further rows may have been changed"
    error = StatementError(
        reason.code, f"{counts}: {reason.detail}", outcome=outcome, conflict=reason.conflict
    )
    error.changes = changes
    return error


@dataclass(frozen=True)
class KeyspaceInfo:
    name: str
    id: int
    state: Literal["active", "deleting"]
    default_ttl_ms: int
    retention_ms: int
    replication_factor: int
    key_bytes_max: int
    value_bytes_max: int
    leader_zone: str | None = None


@dataclass(frozen=True)
class IndexInfo:
    """An index. Each field has a `path` and an `order`; `reason` says why a build has failed."""

    name: str
    fields: list[dict[str, str]]
    unique: bool
    is_global: bool
    where: str | None
    state: Literal["building", "ready", "dropping", "failed"]
    reason: str | None


@dataclass(frozen=True)
class RowViolation:
    """A stored row that a schema does not allow, with a JSON pointer into its value and the keyword."""

    key: str
    pointer: str
    rule: str
    message: str


@dataclass(frozen=True)
class SchemaInfo:
    """The schema of a keyspace. It is `valid` when all rows have been checked, and none violates it.

    `rows` counts the checked rows, and `violations` has the first 100 of the `invalid_rows`.
    """

    schema: dict[str, Any] | bool
    state: Literal["validating", "valid"]
    version: int
    enforced: bool
    complete: bool
    rows: int
    invalid_rows: int
    violations: list[RowViolation]


@dataclass(frozen=True)
class Enqueued:
    id: str
    is_duplicate: bool


@dataclass(frozen=True)
class Replaced:
    id: str
    replaced_id: str | None
    """None if no message with this deduplication id was waiting."""


@dataclass(frozen=True)
class StoredMessage:
    """A message that is listed, and not received. Times are milliseconds since 1970."""

    id: str
    _body: Any
    attempts: int
    error: str | None
    priority: int
    group: str | None
    enqueued_at_ms: int
    due_at_ms: int | None
    schedule: str | None
    scheduled_at_ms: int | None

    @property
    def body(self) -> Any:
        """Checked on access, so that an unreadable body does not end the listing."""
        check_finite(self._body, f"the message {self.id}")
        return self._body

    def __repr__(self) -> str:
        members = f"id={self.id!r}, body={self._body!r}, attempts={self.attempts}, error={self.error!r}"
        return f"StoredMessage({members})"


@dataclass(frozen=True)
class QueueStats:
    waiting: int
    ready: int
    delayed: int
    blocked: int
    in_flight: int
    dead: int
    oldest_age_ms: int | None


@dataclass(frozen=True)
class Feed:
    """The definition and the state of a change feed."""

    name: str
    queue: str
    prefix: str
    where: str | None
    include_existing: bool
    max_backlog: int
    max_lag_ms: int
    max_attempts: int | None
    backoff_ms: int | None
    state: str
    """`copying`, `running`, `blocked` or `failed`."""
    failure: str | None
    """`lag_exceeded`, `history_lost` or `restored`."""
    start_revision: int
    revision: int
    """All changes up to this revision have been enqueued."""
    lag_ms: int
    events: int


@dataclass(frozen=True)
class Webhook:
    keyspace: str
    queue: str
    url: str
    format: str
    timeout_ms: int
    concurrency: int
    paused: bool
    overlap_ends_at_ms: int | None
    """When the last of the earlier secrets expires; None if only the current one is valid."""
    secret: str | None = field(repr=False)
    """Only after the creation and after a rotation."""


@dataclass(frozen=True)
class Schedule:
    """The definition and the progress of a schedule. Times are milliseconds since 1970."""

    name: str
    cron: str
    time_zone: str
    queue: str
    body: Any
    priority: int | None
    group: str | None
    max_attempts: int | None
    backoff_ms: int | None
    catch_up_ms: int
    next_at_ms: int
    last_at_ms: int | None
    skipped: tuple[int, int] | None
    """The start and the end of the latest time span whose occurrences were skipped."""
    failure: str | None
    """Why it has stopped. Putting it again restarts it."""


@dataclass(frozen=True)
class RateLimitResult:
    allowed: bool
    remaining: int
    retry_after_ms: int
    reset_after_ms: int

    def __bool__(self) -> bool:
        return self.allowed


def from_json(kind: type[T], members: dict[str, Any]) -> T:
    """Builds a dataclass from the members of the same names. Newer gateways can send further ones."""
    return kind(**{each.name: members.get(each.name) for each in fields(kind)})  # type: ignore[arg-type]
