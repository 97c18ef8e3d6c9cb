# Generated from _async/lists.py by generate.py. Do not edit.
"""Several statements as one transaction, in one request. docs/reference/transactions.md has the rules."""

from collections.abc import Sequence
from typing import Any

from .. import _shapes as shapes
from .._errors import HoldfastError
from .._options import PreparedMessage, Statement
from .._protocol import Request, present
from .._results import StatementResult, TransactResult, list_columns
from .._sql_types import read_rows
from .query import _statement, _writes, check_numbers
from .transport import Transport


def _encode(given: Statement | str) -> dict[str, Any]:
    statement = Statement(given) if isinstance(given, str) else given
    expect: Any = statement.expect
    if isinstance(expect, tuple) and len(expect) == 2:
        expect = present(min=expect[0], max=expect[1])
    return _statement(statement.text, statement.parameters) | present(expect=expect)


def transact(
    transport: Transport,
    statements: Sequence[Statement | str],
    enqueue: Sequence[PreparedMessage],
    options: dict[str, Any],
) -> TransactResult:
    encoded = [_encode(statement) for statement in statements]
    writes = bool(enqueue) or any(_writes(statement["query"]) for statement in encoded)
    body = {"statements": encoded, "enqueue": [message._members for message in enqueue]}
    if not writes:
        options.pop("idempotency_key", None)
    kind: Any = "recorded" if writes else "read"
    request = Request("POST", "/v1/statements", kind, options, body=body, keys=len(encoded) + len(enqueue))
    response = transport.send(request, shapes.LIST_RESULT)
    results = [
        StatementResult(
            read_rows(result),
            result.get("changes", {}).get("changed", 0),
            result.get("warnings", []),
            list_columns(result),
        )
        for result in response.json["results"]
    ]
    try:
        for result in results:
            check_numbers(result.rows)
    except HoldfastError as error:
        error.outcome = "applied" if writes else "not_applied"
        raise
    return TransactResult(results, response.json["revision"], response.replayed)
