"""The members that the client reads from successful responses. A proxy can answer with other JSON."""

from typing import Any, TypeAlias

# Each member has a type, a shape, or a list with that of its elements. `?` marks an optional one.
Shape: TypeAlias = dict[str, Any]

EMPTY: Shape = {}
REVISION: Shape = {"revision": int}
COUNTED = REVISION | {"value": int}
ROW = REVISION | {"base64?": str, "content_type?": str, "expires_at?": str}
PAGE: Shape = {"rows": [ROW], "cursor?": str, "revision?": int}
COUNT: Shape = {"count": int, "cursor?": str}
COMMITTED = REVISION | {"succeeded": bool, "failed_check?": int, "results": [dict]}

_CONFLICT: Shape = {"index": str, "keyspace": str}
_FAILURE: Shape = {"conflict?": _CONFLICT}
_CHANGES: Shape = {"changed": int, "failed": int, "unknown": int, "atomic": bool, "failures": [_FAILURE]}
RESULT = REVISION | {"rows": [dict], "cursor?": str, "warnings?": [str], "changes?": _CHANGES}
_WRITE: Shape = {"op": str, "keyspace": str, "key_base64url": str}
TRANSACTION_RESULT = RESULT | {"transaction": {"reads?": str, "scope": str, "writes": [_WRITE]}}
_VIOLATION: Shape = {"pointer": str, "rule": str, "message": str}
PROBLEM = _FAILURE | {"code": str, "violation?": _VIOLATION}

RENEWED: Shape = {"token": int}
GRANT = RENEWED | {"valid_for_ms": int}
RELEASED: Shape = {"released": bool}
RATE_LIMIT: Shape = {"allowed": bool, "remaining": int, "retry_after_ms": int, "reset_after_ms": int}

LOCK: Shape = {"holders": [RENEWED]}
LEASE: Shape = {"id": int, "ttl_ms": int}
_NAMED: Shape = {"keyspace": str, "name": str}
LEASE_INFO = LEASE | {"renewed_at_ms": int, "keys": [{"keyspace": str}], "locks": [_NAMED]}
OUTCOME: Shape = {"status": int, "revision?": int, "retry_after?": int, "problem?": PROBLEM}
DELETED: Shape = {"deleted": int, "cursor?": str}
OPERATION = REVISION | {"operation": str, "outcome": str, "expires_at": str}

_MESSAGE: Shape = {"id": str, "body": object, "attempts": int, "max_attempts": int}
ENQUEUED: Shape = {"id": str, "is_duplicate": bool}
RECEIVED: Shape = {"messages": [_MESSAGE | {"receipt": str, "valid_for_ms": int}]}
MESSAGES: Shape = {"messages": [_MESSAGE], "cursor?": str}
NAMES: Shape = {"names": [str], "next?": str}
REPLACED: Shape = {"id": str, "replaced_id?": str}
RETRIED: Shape = {"is_dead": bool}
IDS: Shape = {"ids": [str]}
CHANGED: Shape = {"is_changed": bool}
PURGED: Shape = {"purged": int, "is_complete": bool}
QUEUE_STATS: Shape = {
    "waiting": int,
    "ready": int,
    "delayed": int,
    "blocked": int,
    "in_flight": int,
    "dead": int,
}

FEED = REVISION | {"name": str, "queue": str, "state": str, "events": int}
FEEDS: Shape = {"feeds": [FEED], "next?": str}
FEED_DELETED: Shape = {"deleted": bool}
WEBHOOK: Shape = {"keyspace": str, "queue": str, "url": str, "paused": bool, "secret?": str}
WEBHOOKS: Shape = {"webhooks": [WEBHOOK]}

_SKIPPED: Shape = {"from_ms": int, "until_ms": int}
SCHEDULE: Shape = {"name": str, "cron": str, "queue": str, "next_at_ms": int, "skipped?": _SKIPPED}
SCHEDULES: Shape = {"schedules": [SCHEDULE], "next?": str}
SCHEDULE_RUN: Shape = {"id": str}
SCHEDULE_DELETED: Shape = {"deleted": bool}

KEYSPACE: Shape = {"name": str, "id": int, "state": str}
REPLICAS: Shape = {"replicas": [{"node": int}]}
REPAIRED: Shape = {"differences": int, "unreachable": [int]}
VERIFIED = REVISION | {"rows": int, "entries": int, "missing": [str], "foreign": [str]}
API_KEY: Shape = {"id": str, "tenant": str, "grants": [dict], "limits": dict}
DYNAMODB_CREDENTIAL: Shape = {"access_key_id": str, "owner": str, "state": str}
REWRAPPED: Shape = {"rewrapped": int, "unreadable": [str]}
USAGE: Shape = {"tenant": str, "from": str, "to": str, "total": dict, "days": [dict]}
_LED: Shape = {"id": int, "leader": int}
CLUSTER: Shape = {"members": [{"id": int, "state": str}], "ranges": [_LED], "formats": int}
RANGE = _LED | {"start": {"keyspace": int}, "end?": {"keyspace": int}, "nodes": [int]}
INDEX: Shape = {"name": str, "fields": [dict], "unique": bool, "state": str}
INDEXES: Shape = {"indexes": [INDEX]}
_CHECKED: Shape = {"rows": int, "invalid_rows": int, "violations": [_VIOLATION | {"key": str}]}
SCHEMA = _CHECKED | {"schema": object, "state": str, "version": int, "enforced": bool, "complete": bool}
VIOLATIONS = _CHECKED | {"next?": str}


def has_shape(value: Any, shape: Any) -> bool:
    """Further members are allowed. A tuple stands for a list with exactly these elements."""
    if isinstance(shape, dict):
        return isinstance(value, dict) and all(_has_member(value, *member) for member in shape.items())
    if isinstance(shape, list):
        return isinstance(value, list) and all(has_shape(element, shape[0]) for element in value)
    if isinstance(shape, tuple):
        return isinstance(value, list) and len(value) == len(shape) and all(map(has_shape, value, shape))
    return shape is object or type(value) is shape


def _has_member(members: dict[str, Any], name: str, shape: Any) -> bool:
    key = name.removesuffix("?")
    return has_shape(members[key], shape) if key in members else key != name
