# Generated from _async/transaction.py by generate.py. Do not edit.
"""Interactive transactions. docs/guide/transactions.md describes their guarantees and limits."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Literal, TypeVar, Unpack, overload

from .._arguments import checks_arguments
from .._errors import HoldfastError, bad_request
from .._generated.options import MessageOptions
from .._intervals import interval_members, next_key, to_interval
from .._options import (
    Bounds,
    Expiry,
    Fence,
    Key,
    PageOptions,
    PatchStepOptions,
    SetStepOptions,
    given,
)
from .._pending_writes import (
    Writes,
    find_replaced,
    is_relative,
    read_expiry,
)
from .._protocol import (
    PAGE_ROWS_MAX,
    expiry_members,
    patch_step,
    positive,
    put_step,
    step,
    to_bytes,
)
from .._results import Changes, Counted, Item, Patched, statement_error
from .._updates import Patch, encode_patch, encode_update
from .attempt import Attempt
from .keyspace import Keyspace
from .message import Message
from .pagination import Rows
from .query import Query, prepare_change
from .queue import Queue

T = TypeVar("T")

_OVERLAP = "a get, set or delete overlaps with a change of its transaction: let one end before the other"


@checks_arguments
class Transaction:
    """One run of the function of `transaction`.

    Reads see one state of all keyspaces, and the earlier writes of this run. Writes are sent at its end.
    """

    def __init__(self, attempt: Attempt) -> None:
        self._attempt = attempt

    def get(self, keyspace: Keyspace[T], key: Key) -> Item[T] | None:
        """Reads a key, which must be unchanged at the commit.

        An own write has the revision 0 and no `expires_at`, because the commit assigns both.

        If the read fails, the transaction fails too, even if the function catches the error.
        """
        name = self._name(keyspace, key)
        begun = self._attempt.begun_exclusive
        item = self._attempt.read_after(keyspace, key, self._attempt.writes.of_key(*name))
        # A task begins later than it is created, so the statement can precede this call in the program.
        if begun != self._attempt.begun_exclusive:
            raise bad_request(_OVERLAP)
        return item

    def scan(
        self,
        keyspace: Keyspace[T],
        *,
        limit: int | None = None,
        page_size: int = PAGE_ROWS_MAX,
        **bounds: Unpack[Bounds],
    ) -> Iterator[Item[T]]:
        """Iterates over the rows of the snapshot in the order of their keys, without the own writes.

        At the commit, no key must have been added, changed or removed within the pages that were loaded.
        """
        self._attempt.check_keyspace(keyspace)
        first, end = to_interval(given(bounds, Bounds))
        positive("page_size", page_size)

        def load(position: tuple[bytes, int | None]) -> tuple[list[Item[T]], Any]:
            start, left = position
            if end and start >= end:
                return [], None
            size = min(page_size, left or page_size)
            with self._attempt.failing():
                self._attempt.take_snapshot(keyspace.name, {"start": start, "end": end}, set())
                options = {"start": start, "end": end, "revision": self._attempt.revision}
                page = keyspace._page(size, None, options, "begun")
                while not page.rows and page.cursor is not None:
                    page = keyspace._page(size, page.cursor, options, "begun")
            left = left and left - len(page.rows)
            is_last = page.cursor is None and left != 0
            stop = end if is_last else next_key(page.rows[-1].key_bytes)
            # A statement over the same interval yields the check, for which a client must know the ranges.
            interval = interval_members(start, stop)
            text = f'SELECT COUNT(*) AS n, MAX(t._revision) AS newest FROM "{keyspace.name}" AS t'
            counted, _ = self._attempt.run({"query": text}, {}, interval)
            newest = max((row.revision for row in page.rows), default=None)
            # They differ only if the cluster has lost writes between the two requests.
            if counted["rows"] != [{"n": len(page.rows), "newest": newest}]:
                self._attempt.failure = HoldfastError("HF_CONFLICT", "the rows of a scan have changed")
                raise self._attempt.failure
            return page.rows, None if is_last or left == 0 or not stop else (stop, left)

        return Rows(load, (first, None if limit is None else positive("limit", limit)))

    @overload
    def query(
        self, text: str, parameters: Sequence[Any] = (), **options: Unpack[PageOptions]
    ) -> Query[dict[str, Any]]: ...
    @overload
    def query(
        self, text: str, parameters: Sequence[Any] = (), *, model: type[T], **options: Unpack[PageOptions]
    ) -> Query[T]: ...
    def query(
        self, text: str, parameters: Sequence[Any] = (), *, model: Any = Any, **options: Unpack[PageOptions]
    ) -> Query[Any]:
        """The rows of a `SELECT`, which uses indexes and sees the earlier writes of the transaction.

        At the commit, the rows that it names by key must give the same answer. For any other query, no row
        that matches its condition must have been added, changed or removed.

        If the query fails, the transaction fails too, even if the function catches the error.
        """
        self._attempt.open()
        return _TransactionQuery(self._attempt, text, parameters, model, given(options, PageOptions))

    def execute(self, text: str, parameters: Sequence[Any] = ()) -> Changes:
        """Runs an `INSERT`, `UPDATE` or `DELETE`, whose writes are sent at the commit.

        If a row fails, it changes none and raises `StatementError`, after which the function can continue.
        """
        page, _ = self._attempt.run(prepare_change(text, parameters), None, is_change=True)
        changes = Changes()
        changes._add(page)
        if changes.failed:
            raise statement_error(changes, None)
        return changes

    def set(self, keyspace: Keyspace[T], key: Key, value: T, **options: Unpack[SetStepOptions]) -> None:
        name = self._name(keyspace, key)
        put = put_step(keyspace.name, key, keyspace.codec, value, given(options, SetStepOptions))
        if (
            "keep_ttl" in put
            and not is_relative(put)
            and (earlier := find_replaced(self._attempt.writes.of_key(*name)))
        ):
            # It takes the expiry that the write which it replaces would have left.
            del put["keep_ttl"]
            put |= read_expiry(earlier)
        self._attempt.writes.add(put)

    def delete(self, keyspace: Keyspace[Any], key: Key) -> None:
        self._attempt.writes.add(step("delete", *self._name(keyspace, key)))

    def update(
        self,
        keyspace: Keyspace[T],
        key: Key,
        members: dict[str, Any],
        **options: Unpack[PatchStepOptions],
    ) -> Patched[T] | None:
        """Changes members like `Keyspace.update`, in the way of `patch`."""
        with self._attempt.changing(keyspace):
            patch = encode_update(keyspace.codec, members, options.get("create"))
            return self._patch(keyspace, key, patch, options)

    def patch(
        self,
        keyspace: Keyspace[T],
        key: Key,
        operations: Sequence[Mapping[str, Any]],
        **options: Unpack[PatchStepOptions],
    ) -> Patched[T] | None:
        """Applies a JSON Patch (RFC 6902) to the value at the commit, so other writes do not conflict.

        Only with `returning` does it have a result, whose revision is 0. It then reads the key like `get`.

        Its errors fail the transaction even if the function catches them, except for an argument of the wrong
        type. If one occurs at the commit, the function runs again, and this call then reads the key and
        raises it.
        """
        with self._attempt.changing(keyspace):
            return self._patch(keyspace, key, encode_patch(keyspace.codec, operations), options)

    @overload
    def increment(
        self, keyspace: Keyspace[Any], key: Key, delta: int = 1, **options: Unpack[Expiry]
    ) -> None: ...
    @overload
    def increment(
        self,
        keyspace: Keyspace[Any],
        key: Key,
        delta: int = 1,
        *,
        returning: Literal["new"],
        **options: Unpack[Expiry],
    ) -> Counted: ...
    def increment(
        self,
        keyspace: Keyspace[Any],
        key: Key,
        delta: int = 1,
        *,
        returning: Literal["new"] | None = None,
        **options: Unpack[Expiry],
    ) -> Counted | None:
        """Adds to a counter, in the way of `patch`."""
        with self._attempt.changing(keyspace):
            expiry = expiry_members(given(options, Expiry))
            added = step("increment", keyspace.name, key, **expiry) | {"delta": delta}
            _, new = self._attempt.change(keyspace, key, added, "lease" not in expiry, returning is not None)
            return Counted(0, False, int(new.data)) if returning and new is not None else None

    def _patch(
        self, keyspace: Keyspace[T], key: Key, patch: Patch, options: PatchStepOptions
    ) -> Patched[T] | None:
        members = given(options, PatchStepOptions)
        returning = members.pop("returning", None)
        added = patch_step(keyspace.name, key, patch, members)
        old, new = self._attempt.change(keyspace, key, added, not read_expiry(added), returning is not None)
        return Patched(0, False, new if returning == "new" else old, old is not None) if returning else None

    def fence(self, lock: Fence) -> None:
        """The transaction raises `HF_LOCK_NOT_HELD` unless this grant still holds its lock at the commit."""
        self._attempt.open().fence(lock)

    def enqueue(self, queue: Queue[T], body: T, **options: Unpack[MessageOptions]) -> None:
        """Adds a message at the commit."""
        self._attempt.open().enqueue(queue, body, **options)

    def acknowledge(self, message: Message[Any]) -> None:
        """Removes a received message at the commit, or fails the transaction with `HF_RECEIPT_STALE`."""
        self._attempt.open().acknowledge(message)

    def cancel(self, queue: Queue[Any], id: str, *, if_waiting: bool = False) -> None:
        """Removes a waiting message at the commit, as `Atomic.cancel` does."""
        self._attempt.open().cancel(queue, id, if_waiting=if_waiting)

    def reschedule(self, queue: Queue[Any], id: str, delay_ms: int, *, if_waiting: bool = False) -> None:
        """Like `cancel`, but makes the message due in `delay_ms`."""
        self._attempt.open().reschedule(queue, id, delay_ms, if_waiting=if_waiting)

    def _name(self, keyspace: Keyspace[Any], key: Key) -> tuple[str, bytes]:
        self._attempt.check_keyspace(keyspace)
        if self._attempt.running_exclusive:
            raise bad_request(_OVERLAP)
        return keyspace.name, to_bytes(key)


class _TransactionQuery(Query[Any]):
    def __init__(
        self,
        attempt: Attempt,
        text: str,
        parameters: Sequence[Any],
        model: Any,
        options: dict[str, Any],
    ) -> None:
        super().__init__(attempt.transport, text, parameters, model, options)
        self._attempt = attempt
        self._writes: Writes | None = None

    def _send(self, body: dict[str, Any]) -> dict[str, Any]:
        # All pages show the writes from before the first one, so a loop does not meet its own writes.
        writes = self._writes if "cursor" in body else None
        page, self._writes = self._attempt.run(body, writes, None, self._model is not Any)
        return page
