"""SQL statements. docs/reference/sql.md describes the language."""

import re
from collections.abc import AsyncIterator, Sequence
from typing import Any

from .. import _shapes as shapes
from .._codecs import check_finite
from .._errors import HoldfastError, bad_request
from .._protocol import PAGE_ROWS_MAX, Request, present, with_read_options
from .._results import Changes, statement_error
from .pagination import AsyncRows
from .transport import AsyncTransport

# White space and comments must be those of the server, or a statement that writes could be retried as a read.
_FIRST_WORD = re.compile(r"(?:[\s\ufeff]|--[^\r\n]*|/\*.*?\*/)*+(\w*)", re.DOTALL)


def _verb(text: str) -> str:
    if not isinstance(text, str):
        raise bad_request(f"a statement is a str, not {type(text).__name__}")
    match = _FIRST_WORD.match(text)
    return "" if match is None else match[1].upper()


def _writes(text: str) -> bool:
    return _verb(text) in ("INSERT", "UPDATE", "DELETE", "CREATE", "DROP")


def _statement(text: str, parameters: Sequence[Any]) -> dict[str, Any]:
    if not isinstance(parameters, list | tuple):
        raise bad_request("the parameters must be a list or a tuple")
    return {"query": text, "parameters": list(parameters)}


def check_numbers(rows: list[dict[str, Any]]) -> None:
    for row in rows:
        check_finite(row, f"the row {row['key']!r}" if "key" in row else "a row")


def _rows(page: dict[str, Any]) -> list[dict[str, Any]]:
    # An empty result would look like that of the explained statement.
    if "plan" in page:
        raise bad_request("EXPLAIN has no rows: call plan() for its result")
    rows: list[dict[str, Any]] = page["rows"]
    return rows


class AsyncQuery:
    """The rows of a `SELECT`, as dicts. Each iteration runs the query, and loads its pages on demand.

    Attributes:
        revision: The revision of the rows, after the first page.
        warnings: Hints of the gateway about conditions that are probably mistakes.
    """

    def __init__(
        self, transport: AsyncTransport, text: str, parameters: Sequence[Any], options: dict[str, Any]
    ) -> None:
        if _writes(text):
            raise bad_request("query only reads; run a statement that changes rows with execute")
        self._transport = transport
        self._statement = _statement(text, parameters)
        self._options = options
        self.revision: int | None = None
        self.warnings: list[str] = []

    def __aiter__(self) -> AsyncIterator[dict[str, Any]]:
        return AsyncRows(self._load, "")

    async def _load(self, cursor: str) -> tuple[list[dict[str, Any]], str | None]:
        page = await self._page(cursor or None, PAGE_ROWS_MAX)
        return _rows(page), page.get("cursor")

    async def all(self) -> list[dict[str, Any]]:
        return [row async for row in self]

    async def first(self) -> dict[str, Any] | None:
        """The first row, or None if there is none."""
        page = await self._page(None, 1)
        while not page["rows"] and "cursor" in page:
            page = await self._page(page["cursor"], 1)
        return next(iter(_rows(page)), None)

    async def plan(self) -> dict[str, Any] | None:
        """The plan of an `EXPLAIN`."""
        return (await self._page(None, PAGE_ROWS_MAX)).get("plan")

    async def _page(self, cursor: str | None, limit: int) -> dict[str, Any]:
        body = self._statement | present(cursor=cursor, limit=limit)
        page = await self._send(body)
        check_numbers(page["rows"])
        self.revision = page["revision"]
        self.warnings += [warning for warning in page.get("warnings", []) if warning not in self.warnings]
        return page

    async def _send(self, body: dict[str, Any]) -> dict[str, Any]:
        request = with_read_options(Request("POST", "/v1/query", "read", self._options, body=body))
        page: dict[str, Any] = (await self._transport.send(request, shapes.RESULT)).json
        return page


def prepare_change(text: str, parameters: Sequence[Any]) -> dict[str, Any]:
    """The body of the request for a statement that writes."""
    if not _writes(text):
        raise bad_request("execute runs INSERT, UPDATE, DELETE, CREATE and DROP; use query to read")
    return _statement(text, parameters) | {"limit": PAGE_ROWS_MAX}


async def execute(
    transport: AsyncTransport, text: str, parameters: Sequence[Any], atomic: bool, options: dict[str, Any]
) -> Changes:
    if not isinstance(atomic, bool):
        raise bad_request(f"atomic must be True or False, not {atomic!r}")
    statement = prepare_change(text, parameters) | ({} if atomic else {"atomic": False})
    changes = Changes()
    cursor = None
    while True:
        body = statement | present(cursor=cursor)
        request = Request("POST", "/v1/query", "recorded", options, body=body, sends_repeated_since=True)
        if _verb(text) == "DROP":
            # If a gateway fails during it, a retry runs again, and could drop a successor of the index.
            request.kind = "unrepeatable"
            request.recognizes_copies = True
        try:
            page = (await transport.send(request, shapes.RESULT)).json
        except HoldfastError as error:
            if cursor is None:
                raise
            raise statement_error(changes, error) from error
        changes._add(page)
        if (cursor := page.get("cursor")) is None:
            break
    if changes.failed or changes.unknown:
        raise statement_error(changes, None)
    try:
        check_numbers(changes.rows)
    except HoldfastError as error:
        error.outcome = "applied"
        raise
    return changes
