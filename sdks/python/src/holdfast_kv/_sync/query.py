# Generated from _async/query.py by generate.py. Do not edit.
"""SQL statements. docs/reference/sql.md describes the language."""

import re
from collections.abc import Iterator, Sequence
from typing import Any

from .. import _shapes as shapes
from .._codecs import check_finite, has_overflowed, readable, to_model
from .._errors import HoldfastError, bad_request
from .._model_fields import load_row
from .._protocol import PAGE_ROWS_MAX, Request, positive, present, with_read_options
from .._results import Changes, Column, QueryPage, list_columns, statement_error
from .._sql_types import convert_durations, encode_parameters, read_rows
from .._unknown_members import carry_unknown
from .pagination import Rows
from .transport import Transport

# White space and comments must be those of the server, or a statement that writes could be retried as a read.
_FIRST_WORD = re.compile(r"(?:[\s\ufeff]|--[^\r\n]*|/\*.*?\*/)*+(\w*)", re.DOTALL)
_SOURCE = re.compile(r'\b(?:FROM|JOIN)\s+"?([\w.-]+)', re.IGNORECASE)


def _verb(text: str) -> str:
    if not isinstance(text, str):
        raise bad_request(f"a statement is a str, not {type(text).__name__}")
    match = _FIRST_WORD.match(text)
    return "" if match is None else match[1].upper()


def _writes(text: str) -> bool:
    return _verb(text) in ("INSERT", "UPDATE", "DELETE", "CREATE", "DROP")


def _statement(text: str, parameters: Sequence[Any]) -> dict[str, Any]:
    return {"query": text} | encode_parameters(parameters)


def check_numbers(rows: list[dict[str, Any]]) -> None:
    for row in rows:
        if has_overflowed(row.values()):
            check_finite(row, _subject(row))


def _subject(row: dict[str, Any]) -> str:
    return f"the row {row['_key']!r}" if "_key" in row else "a row"


class Query[T]:
    """The rows of a `SELECT`. Each iteration runs the query, and loads its pages on demand."""

    def __init__(
        self,
        transport: Transport,
        text: str,
        parameters: Sequence[Any],
        model: Any,
        options: dict[str, Any],
    ) -> None:
        if _writes(text):
            raise bad_request("query only reads; run a statement that changes rows with execute")
        self._transport = transport
        self._statement = _statement(text, parameters)
        self._model = readable(model)
        # A response does not say from which keyspace a document is, so that is known only if there is one.
        sources = set(_SOURCE.findall(text))
        self._keyspace: str | None = sources.pop() if len(sources) == 1 else None
        self._options = options
        self._page_size = positive("page_size", options.get("page_size", PAGE_ROWS_MAX))
        self._start: str = options.get("cursor", "")
        self.revision: int | None = None
        """The revision of the rows, after the first page."""
        self.columns: list[Column] = []
        """The names and types of the columns in their order, after the first page."""
        self.warnings: list[str] = []
        """Hints of the gateway about conditions that are probably mistakes."""

    def __iter__(self) -> Iterator[T]:
        return Rows(self._load, self._start)

    def all(self) -> list[T]:
        return [row for row in self]

    def first(self) -> T | None:
        """The first row, or None if there is none."""
        return next(iter((self._fill(self._start, 1)).rows), None)

    def page(self) -> QueryPage[T]:
        """Reads up to `page_size` rows. Unless the page is the last, it has at least one, and a `cursor`.

        Pass that to `query` with the same statement and parameters to continue, also in another process. All
        pages show one revision, so a cursor raises `HF_COMPACTED` after the retention window.
        """
        return self._fill(self._start, self._page_size)

    def plan(self) -> dict[str, Any] | None:
        """The plan of an `EXPLAIN`."""
        return (self._page(None, PAGE_ROWS_MAX)).get("plan")

    def _load(self, cursor: str) -> tuple[list[T], str | None]:
        page = self._fill(cursor, self._page_size)
        return page.rows, page.cursor

    def _fill(self, cursor: str, limit: int) -> QueryPage[T]:
        page = self._page(cursor or None, limit)
        while not page["rows"] and "cursor" in page:
            page = self._page(page["cursor"], limit)
        # An empty result would look like that of the explained statement.
        if "plan" in page:
            raise bad_request("EXPLAIN has no rows: call plan() for its result")
        rows: list[Any] = read_rows(page) if self._model is Any else page["rows"]
        if self._model is not Any:
            convert_durations(self._model, page.get("columns", []), rows)
            rows = [self._to_model(row) for row in rows]
        return QueryPage(rows, page.get("cursor"), page["revision"])

    def _to_model(self, row: dict[str, Any]) -> Any:
        value = to_model(self._model, row, _subject(row), load_row)
        if isinstance(row.get("_value"), dict):
            carry_unknown(row["_value"], value, self._keyspace, self._model)
        return value

    def _page(self, cursor: str | None, limit: int) -> dict[str, Any]:
        body = self._statement | present(cursor=cursor, limit=limit)
        page = self._send(body)
        check_numbers(page["rows"])
        self.revision = page["revision"]
        self.columns = list_columns(page)
        self.warnings += [warning for warning in page.get("warnings", []) if warning not in self.warnings]
        return page

    def _send(self, body: dict[str, Any]) -> dict[str, Any]:
        request = with_read_options(Request("POST", "/v1/query", "read", self._options, body=body))
        request.keeps_digits = self._model is not Any
        page: dict[str, Any] = (self._transport.send(request, shapes.RESULT)).json
        return page


def prepare_change(text: str, parameters: Sequence[Any]) -> dict[str, Any]:
    """The body of the request for a statement that writes."""
    if not _writes(text):
        raise bad_request("execute runs INSERT, UPDATE, DELETE, CREATE and DROP; use query to read")
    return _statement(text, parameters) | {"limit": PAGE_ROWS_MAX}


def execute(
    transport: Transport,
    text: str,
    parameters: Sequence[Any],
    atomic: bool,
    cursor: str | None,
    options: dict[str, Any],
) -> Changes:
    statement = prepare_change(text, parameters) | ({} if atomic else {"atomic": False})
    changes, first = Changes(), cursor
    while True:
        body = statement | present(cursor=cursor)
        request = Request("POST", "/v1/query", "recorded", dict(options), body=body)
        # A cursor names its keyspace by id, so only the first batch could reach a successor.
        request.sends_repeated_since = cursor is None
        request.is_change, request.has_cursor = _verb(text) in ("UPDATE", "DELETE"), cursor is not None
        if cursor != first:
            request.headers["holdfast-read-ahead"] = "true"
        if _verb(text) == "DROP":
            # If a gateway fails during it, a retry runs again, and could drop a successor of the index.
            request.kind = "unrepeatable"
            request.recognizes_copies = True
        try:
            page = (transport.send(request, shapes.RESULT)).json
        except HoldfastError as error:
            if error._changes is None:
                if cursor is None:
                    raise
                raise statement_error(changes, error, cursor) from error
            page = {"rows": [], "changes": error._changes}
        changes._add(page)
        if changes.failed:
            raise statement_error(changes, None, cursor)
        if (cursor := page.get("cursor")) is None:
            break
    try:
        check_numbers(changes.rows)
    except HoldfastError as error:
        error.outcome = "applied"
        raise
    return changes
