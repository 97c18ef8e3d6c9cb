"""Checks that a response is from a gateway. A proxy can answer with other JSON.

The shapes of whole responses are in `_generated/responses.py`. Those here are for keys and statements,
whose members depend on the options of a request, and have only what the client reads.
"""

from typing import Any

# Each member has a type, a shape, or a list with that of its elements. `?` marks an optional one.
type Shape = dict[str, Any]

EMPTY: Shape = {}
REVISION: Shape = {"revision": int}
COUNTED = REVISION | {"value": int}
ROW = REVISION | {"base64?": str, "content_type?": str, "expires_at?": str}
PAGE: Shape = {"rows": [ROW], "cursor?": str, "revision?": int}
COUNT: Shape = {"count": int, "cursor?": str}
COMMITTED = REVISION | {"succeeded": bool, "failed_check?": int, "results": [dict]}

_CONFLICT: Shape = {"index": str, "keyspace": str}
_FAILURE: Shape = {"conflict?": _CONFLICT}
_CHANGES: Shape = {"changed": int, "failed": int, "atomic": bool, "failures": [_FAILURE], "through?": str}
_ROWS: Shape = {
    "rows": [dict],
    "columns?": [{"name": str, "type": str}],
    "warnings?": [str],
    "changes?": _CHANGES,
}
RESULT = REVISION | _ROWS | {"cursor?": str}
LIST_RESULT = REVISION | {"results": [_ROWS]}
_WRITE: Shape = {"op": str, "keyspace": str, "key_base64url": str}
_EFFECTS: Shape = {"reads?": str, "scope": str, "writes": [_WRITE], "needs_all_writes?": bool}
TRANSACTION_RESULT = RESULT | {"transaction": _EFFECTS}
_VIOLATION: Shape = {"pointer": str, "rule": str, "message": str}
PROBLEM = _FAILURE | {"code": str, "violation?": _VIOLATION, "changes?": _CHANGES}
OUTCOME: Shape = {"status": int, "revision?": int, "retry_after?": int, "problem?": PROBLEM}


def has_shape(value: Any, shape: Any) -> bool:
    """Further members are allowed. A tuple stands for a list with exactly these elements."""
    if isinstance(shape, dict):
        return isinstance(value, dict) and _has_members(value, shape)
    if isinstance(shape, list):
        return isinstance(value, list) and all(has_shape(element, shape[0]) for element in value)
    if isinstance(shape, tuple):
        return (
            isinstance(value, list)
            and len(value) == len(shape)
            and all(map(has_shape, value, shape, strict=False))
        )
    return shape is object or type(value) is shape


def _has_members(members: dict[str, Any], shapes: Shape) -> bool:
    # This runs for each row of a page, so a member of a plain type costs no call.
    for name, shape in shapes.items():
        key = name.removesuffix("?")
        if key not in members:
            if key == name:
                return False
        elif type(members[key]) is not shape and not has_shape(members[key], shape):
            return False
    return True
