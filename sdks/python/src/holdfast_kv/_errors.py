"""The errors of the client. The codes are those of docs/errors.md."""

from dataclasses import dataclass
from typing import Any, Literal

Outcome = Literal["applied", "not_applied", "unknown"]


@dataclass(frozen=True)
class UniqueConflict:
    """The row that already has a value of a unique index. `key` is None if the caller may not read it."""

    index: str
    keyspace: str
    key: str | None


@dataclass(frozen=True)
class SchemaViolation:
    """Where a value breaks a schema: a JSON pointer into it, the keyword, and what the keyword requires."""

    pointer: str
    rule: str
    message: str


@dataclass(frozen=True)
class RowFailure:
    """Why a statement has not changed a row."""

    key: str | None
    code: str
    detail: str
    conflict: UniqueConflict | None
    keyspace: str | None = None


class HoldfastError(Exception):
    """A failed operation.

    Attributes:
        code: The kind of the error, such as `HF_NOT_UNIQUE`.
        outcome: The effect of the whole call, including its retries. After `unknown`, a write may
            have been applied, or may still be.
        retryable: Whether the same call may succeed later.
        revision: The current revision of the key after `HF_PRECONDITION_FAILED`.
        conflict: The other row after `HF_NOT_UNIQUE`.
        violation: The place and the rule after `HF_SCHEMA_VIOLATION`.
        request_id: Identifies the request in the log of the gateway.
    """

    def __init__(
        self,
        code: str,
        detail: str,
        *,
        outcome: Outcome = "not_applied",
        retryable: bool = False,
        revision: int | None = None,
        conflict: UniqueConflict | None = None,
        request_id: str | None = None,
        retry_after_ms: int = 0,
        violation: SchemaViolation | None = None,
    ) -> None:
        super().__init__(code, detail)
        self.code = code
        self.detail = detail
        self.outcome = outcome
        self.retryable = retryable
        self.revision = revision
        self.conflict = conflict
        self.violation = violation
        self.request_id = request_id
        self.retry_after_ms = retry_after_ms
        self._changes: dict[str, Any] | None = None

    def __str__(self) -> str:
        suffix = "" if self.outcome == "not_applied" else f" (outcome: {self.outcome})"
        return f"{self.code}: {self.detail}{suffix}"


class ExpectationError(HoldfastError):
    """A statement of `Client.transact` has missed its expectation, or failed for a row. Nothing was applied.

    Attributes:
        statement: Its position in the list, from 0.
        count: The rows that it would have changed, or has found.
        failures: The rows that have failed, if any.
    """

    statement: int
    count: int
    failures: list[RowFailure]


class UniqueViolationError(HoldfastError):
    """Another row has this value of a unique index (`HF_NOT_UNIQUE`). `HoldfastError.conflict` names it."""


class SchemaViolationError(HoldfastError):
    """The schema of the keyspace does not allow a value (`HF_SCHEMA_VIOLATION`)."""


class InvalidCursorError(HoldfastError):
    """A cursor was changed, or belongs to another listing or statement (`HF_CURSOR_INVALID`)."""


class StoredValueError(HoldfastError):
    """A stored value, a row or a message does not fit its model or its codec (`HF_BAD_REQUEST`)."""


_CLASSES = {
    "HF_CURSOR_INVALID": InvalidCursorError,
    "HF_NOT_UNIQUE": UniqueViolationError,
    "HF_SCHEMA_VIOLATION": SchemaViolationError,
}


def stored_value_error(detail: str, outcome: Outcome = "not_applied") -> StoredValueError:
    return StoredValueError("HF_BAD_REQUEST", detail, outcome=outcome)


def bad_request(detail: str) -> HoldfastError:
    return HoldfastError("HF_BAD_REQUEST", detail)


def closed_error(outcome: Outcome = "not_applied") -> HoldfastError:
    return HoldfastError("HF_CANCELLED", "the client is closed", outcome=outcome)


def protocol_error(detail: str, outcome: Outcome = "unknown") -> HoldfastError:
    return HoldfastError("HF_PROTOCOL", detail, outcome=outcome)


def parse_conflict(members: dict[str, Any]) -> UniqueConflict | None:
    conflict = members.get("conflict")
    return UniqueConflict(conflict["index"], conflict["keyspace"], conflict.get("key")) if conflict else None


def parse_failures(changes: dict[str, Any]) -> list[RowFailure]:
    return [
        RowFailure(
            row.get("key"),
            row.get("code", "HF_INTERNAL"),
            row.get("detail", ""),
            parse_conflict(row),
            row.get("keyspace"),
        )
        for row in changes.get("failures", [])
    ]


def describe_row(key: str, keyspace: str | None) -> str:
    return f"the row {key!r}" if keyspace is None else f"the row {key!r} of {keyspace!r}"


def _choose_class(problem: dict[str, Any]) -> type[HoldfastError]:
    if "statement" in problem:
        return ExpectationError
    return _CLASSES.get(problem["code"], HoldfastError)


def parse_problem(problem: dict[str, Any], retry_after_ms: int = 0) -> HoldfastError:
    """Converts a problem document (RFC 9457) of a gateway."""
    violation = problem.get("violation")
    error = _choose_class(problem)(
        problem["code"],
        problem.get("detail") or problem.get("title", ""),
        outcome=problem.get("outcome", "unknown"),
        retryable=problem.get("retryable", False),
        revision=problem.get("revision"),
        conflict=parse_conflict(problem),
        violation=violation
        and SchemaViolation(violation["pointer"], violation["rule"], violation["message"]),
        request_id=problem.get("request_id"),
        retry_after_ms=retry_after_ms,
    )
    if isinstance(error, ExpectationError):
        error.statement, error.count = problem["statement"], problem.get("count", 0)
        error.failures = parse_failures(problem.get("changes", {}))
    error._changes = problem.get("changes")
    return error
