# Generated from _async/transaction.py by generate.py. Do not edit.
"""Transactions. docs/guide/transactions.md describes their guarantees and limits."""

import json
from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from contextlib import contextmanager
from typing import Any, Literal, Self, TypeVar, Unpack, overload

from .. import _shapes as shapes
from .._arguments import checks_arguments
from .._callbacks import Builder
from .._codecs import encode_value, from_model, snapshot
from .._errors import HoldfastError, bad_request
from .._generated.options import MessageOptions
from .._options import (
    Bounds,
    Check,
    CommitOptions,
    Expiry,
    Fence,
    Key,
    PageOptions,
    PatchStepOptions,
    SetStepOptions,
    given,
)
from .._pending_writes import (
    PendingWrites,
    Step,
    Writes,
    find_replaced,
    is_relative,
    list_named_steps,
    list_steps,
    read_expiry,
)
from .._process import current_process
from .._protocol import (
    EXACT_VALUES,
    PAGE_ROWS_MAX,
    Lane,
    Request,
    Response,
    encode_key,
    expiry_members,
    fence_members,
    parse_item,
    patch_step,
    positive,
    present,
    put_step,
    snapshot_request,
    step,
    to_bytes,
)
from .._results import Changes, Committed, Counted, Item, Patched, statement_error
from .._retries import backoff_ms, now_ms
from .._thread_runtime import Mutex, Returns, checked
from .._updates import Patch, encode_patch, encode_update
from .keyspace import Keyspace
from .pagination import Rows
from .query import Query, check_numbers, prepare_change
from .queue import Message, Queue
from .transport import Transport

T = TypeVar("T")
R = TypeVar("R")
# A keyspace and a key.
_Name = tuple[str, bytes]
# A key, or the scope of a statement, which stands for the keys that it has read.
_Read = _Name | str

# After these errors, nothing was applied, and the function can run again on a newer state.
_CONFLICTS = ("HF_CONFLICT", "HF_COMPACTED")
# The errors of a step that the commit evaluates.
_EVALUATION_ERRORS = (
    "HF_KEY_NOT_FOUND",
    "HF_PATCH_FAILED",
    "HF_PATCH_TEST_FAILED",
    "HF_VALUE_NOT_INTEGER",
    "HF_VALUE_TOO_LARGE",
    "HF_QUERY_TOO_LARGE",
    "HF_BATCH_TOO_LARGE",
)
# With more written keys in its keyspaces, a statement first gets only the steps of its parameters.
_ALL_WRITES_KEYS_MAX = 16
# A further step of a key is computed from the snapshot, so that a loop stays within the limit of steps.
_RELATIVE_STEPS_MAX = 8
# When one of these attempts fails, the leaders reserve what it has read for the next one, for so long.
_RESERVING_ATTEMPTS = range(3, 19)
_RESERVATION_MS = 2000
_BACKOFF_MS_MAX = 2000
# The attempts of a transaction together get this many deadlines of the client.
_DEADLINES_DEFAULT = 6
_KEY_BYTES_MAX = 4096
_OVERLAP = "a get, set or delete overlaps with a change of its transaction: let one end before the other"


@checks_arguments
class AtomicSteps:
    """The steps of a transaction, or those of its `otherwise`."""

    def __init__(self) -> None:
        self._steps: list[dict[str, Any]] = []
        self._parsers: list[Callable[[dict[str, Any]], Any]] = []

    def get(self, keyspace: Keyspace[Any], key: Key) -> Self:
        """Reads a key. The item, or None, is in the `results` of the commit."""
        name = to_bytes(key)
        return self._step(
            step("get", keyspace.name, key),
            lambda row: parse_item(name, row, keyspace.codec, outcome="unknown") if row["found"] else None,
        )

    def set(self, keyspace: Keyspace[T], key: Key, value: T, **options: Unpack[SetStepOptions]) -> Self:
        return self._step(
            put_step(
                keyspace.name,
                key,
                keyspace.codec,
                value,
                given(options, SetStepOptions),
            )
        )

    def delete(self, keyspace: Keyspace[Any], key: Key) -> Self:
        return self._step(step("delete", keyspace.name, key))

    def increment(self, keyspace: Keyspace[Any], key: Key, delta: int = 1, **options: Unpack[Expiry]) -> Self:
        expiry = expiry_members(given(options, Expiry))
        return self._step(
            step("increment", keyspace.name, key, **expiry) | {"delta": delta}, lambda row: row["value"]
        )

    def update(
        self,
        keyspace: Keyspace[Any],
        key: Key,
        members: dict[str, Any],
        **options: Unpack[PatchStepOptions],
    ) -> Self:
        """Changes members of a document, like `Keyspace.update`."""
        patch = encode_update(keyspace.codec, members, options.get("create"))
        return self._patch(keyspace, key, patch, options)

    def patch(
        self,
        keyspace: Keyspace[Any],
        key: Key,
        operations: Sequence[Mapping[str, Any]],
        **options: Unpack[PatchStepOptions],
    ) -> Self:
        """Applies a JSON Patch (RFC 6902)."""
        return self._patch(keyspace, key, encode_patch(keyspace.codec, operations), options)

    def _patch(self, keyspace: Keyspace[Any], key: Key, patch: Patch, options: PatchStepOptions) -> Self:
        def parse(row: dict[str, Any]) -> Patched[Any]:
            item = parse_item(name, row, keyspace.codec, outcome="unknown") if "base64" in row else None
            return Patched(row["revision"], False, item, row.get("existed", True))

        name = to_bytes(key)
        return self._step(patch_step(keyspace.name, key, patch, given(options, PatchStepOptions)), parse)

    def _step(self, members: dict[str, Any], parse: Callable[[dict[str, Any]], Any] = lambda _: None) -> Self:
        self._steps.append(members)
        self._parsers.append(parse)
        return self


@checks_arguments
class Atomic(AtomicSteps, Builder):
    """Checks and steps that are known in advance. Nothing is sent before `commit`.

    The checks apply to the state before the transaction. If all hold, the steps are applied at one
    revision, and each sees the writes before it.
    """

    def __init__(self, transport: Transport) -> None:
        super().__init__()
        self._otherwise = AtomicSteps()
        self._transport = transport
        self._parts: dict[str, list[dict[str, Any]]] = {}
        self._acknowledged: list[Message[Any]] = []

    def check(self, keyspace: Keyspace[Any], key: Key, **condition: Unpack[Check]) -> Self:
        """Requires a `revision` (0 for no value), that the key `exists` or not, a `value`, or a `where`."""
        members = given(condition, Check, conditions=("revision",))
        if "value" in condition:
            members.pop("value", None)
            members["base64"] = b64encode(encode_value(keyspace.codec, condition["value"])).decode()
        return self._add("checks", step(None, keyspace.name, key, **snapshot(members)))

    def otherwise(self, add_steps: Callable[[AtomicSteps], object]) -> Self:
        """Calls a function to add the steps that are applied instead if a check fails."""
        add_steps(self._otherwise)
        return self

    def fence(self, lock: Fence) -> Self:
        """The commit raises `HF_LOCK_NOT_HELD` unless this grant still holds its lock."""
        return self._add("fences", fence_members(lock))

    def enqueue(self, queue: Queue[T], body: T, **options: Unpack[MessageOptions]) -> Self:
        """Adds a message. The commit raises `HF_DUPLICATE_MESSAGE` for a known deduplication id."""
        message = {"keyspace": queue.keyspace, "name": queue.name, "body": from_model(queue._model, body)}
        return self._add("enqueue", message | given(options, MessageOptions))

    def acknowledge(self, message: Message[Any]) -> Self:
        """Removes a received message. The commit raises `HF_RECEIPT_STALE` if its delivery has ended."""
        self._acknowledged.append(message)
        queue = message.queue
        return self._add(
            "acknowledge", {"keyspace": queue.keyspace, "name": queue.name, "receipt": message.receipt}
        )

    def cancel(self, queue: Queue[Any], id: str, *, if_waiting: bool = False) -> Self:
        """Removes a message that is ready, delayed or blocked.

        For any other message, the commit raises `HF_MESSAGE_NOT_WAITING`, or with `if_waiting`, skips this.
        """
        message = {"keyspace": queue.keyspace, "name": queue.name, "id": id}
        return self._add("cancel", message | {"if_waiting": if_waiting})

    def reschedule(self, queue: Queue[Any], id: str, delay_ms: int, *, if_waiting: bool = False) -> Self:
        """Like `cancel`, but makes the message due in `delay_ms`."""
        message = {"keyspace": queue.keyspace, "name": queue.name, "id": id}
        return self._add("reschedule", message | {"delay_ms": delay_ms, "if_waiting": if_waiting})

    def commit(self, **options: Unpack[CommitOptions]) -> Committed:
        """Sends the transaction. A failed check is not an error: the result is then false."""
        return self._commit(given(options, CommitOptions))

    def _commit(self, options: dict[str, Any], lane: Lane | None = None, **members: int) -> Committed:
        self._is_sent = True
        # With an `else` branch, a failed check is a result that names the check.
        body = {"then": self._steps, "else": self._otherwise._steps, **self._parts, **members}
        request = Request(
            "POST",
            "/v1/transactions",
            "recorded",
            options,
            headers=dict(EXACT_VALUES),
            body=body,
            sends_repeated_since=True,
            lane=lane,
            keys=len(self._steps) + sum(map(len, self._parts.values())),
        )
        if self._acknowledged:
            # A message would be delivered again if its acknowledgement waited.
            request.pool = "settlements"
            if not self._otherwise._steps:
                request.headers["holdfast-acknowledges"] = "true"
        response = self._transport.send(request, shapes.COMMITTED)
        result = response.json
        if result["succeeded"]:
            for message in self._acknowledged:
                message._settle()
        revision, parsers = result["revision"], (self if result["succeeded"] else self._otherwise)._parsers
        rows = [{"revision": revision} | row for row in result["results"]]
        results = [parse(row) for parse, row in zip(parsers, rows, strict=False)]
        return Committed(
            result["succeeded"], revision, result.get("failed_check"), results, response.replayed
        )

    def _add(self, part: str, members: dict[str, Any]) -> Self:
        self._parts.setdefault(part, []).append(members)
        return self


@checks_arguments
class Transaction:
    """One run of the function of `transaction`.

    Reads see one state of all keyspaces, and the earlier writes of this run. Writes are sent at its end.
    """

    def __init__(
        self,
        transport: Transport,
        revision: int | None,
        current_keys: AbstractSet[_Read],
        is_first: bool,
        is_checked: bool,
    ) -> None:
        # Every change reads its row, and writes the whole value.
        self._is_checked = is_checked
        self._transport = transport
        self._lane: Lane = "starts" if is_first else "begun"
        # When the run has begun, without the wait of its first request behind other calls.
        self._began_ms = now_ms()
        self._revision = revision
        self._snapshot_mutex = Mutex()
        # The keys for which the snapshot is known to include every acknowledged write.
        self._current_keys = current_keys
        self._reads: dict[_Name, int] = {}
        # The checks of the pages of statements, and their scopes.
        self._statement_reads: dict[str, str] = {}
        self._statement_mutex = Mutex()
        self._running_statements = 0
        # The running statements that write, or wait for the writes of another one, and all that have begun.
        self._running_exclusive = self._begun_exclusive = 0
        self._writes = PendingWrites()
        # The texts of the statements that have turned out to need all pending writes.
        self._unnamed: set[str] = set()
        # The first error of a patch or an increment. The function cannot continue after it.
        self._change_error: Exception | None = None
        self._atomic = Atomic(transport)
        self._failure: HoldfastError | None = None
        self._is_over = False
        self._process = current_process()

    def get(self, keyspace: Keyspace[T], key: Key) -> Item[T] | None:
        """Reads a key, which must be unchanged at the commit.

        An own write has the revision 0 and no `expires_at`, because the commit assigns both.

        If the read fails, the transaction fails too, even if the function catches the error.
        """
        name = self._name(keyspace, key)
        begun = self._begun_exclusive
        item = self._read_after(keyspace, key, self._writes.of_key(*name))
        # A task begins later than it is created, so the statement can precede this call in the program.
        if begun != self._begun_exclusive:
            raise bad_request(_OVERLAP)
        return item

    def _read_after(self, keyspace: Keyspace[T], key: Key, steps: tuple[Step, ...]) -> Item[T] | None:
        """A key after these steps. Unless the last one replaces the stored value, that is checked."""
        name = (keyspace.name, to_bytes(key))
        if (last := find_replaced(steps)) is not None:
            return (
                parse_item(name[1], last | {"revision": 0}, keyspace.codec) if last["op"] == "put" else None
            )
        with self._failing():
            if steps:
                return self._evaluate(keyspace, key, steps)
            self._take_snapshot(keyspace.name, {"prefix": key}, {name})
            item = keyspace._get(key, {"revision": self._revision}, "begun")
        # A later read differs if the cluster has lost writes, and must not replace the check of the first.
        self._reads.setdefault(name, 0 if item is None else item.revision)
        return item

    def _evaluate(self, keyspace: Keyspace[T], key: Key, steps: tuple[Step, ...]) -> Item[T]:
        """Lets the gateway apply steps, of which the last one leaves a value, to the row of the snapshot."""
        name = to_bytes(key)
        text = f'SELECT t._content_type AS type, t._value AS document FROM "{keyspace.name}" AS t'
        state = {"writes": list(steps), **_interval_members(name, _next_key(name))}
        response = self._send_statement({"query": text}, state, True)
        if not (rows := response.json["rows"]):
            raise HoldfastError("HF_FORBIDDEN", "the token may not read the key")
        data = _cut_document(response.content)
        return parse_item(name, {"revision": 0, "content_type": rows[0]["type"]}, keyspace.codec, data)

    @contextmanager
    def _failing(self) -> Iterator[None]:
        """The error of a read can follow from rows that no check covers, so it fails the transaction."""
        try:
            yield
        except HoldfastError as error:
            self._failure = self._failure or error
            raise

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
        self._check_keyspace(keyspace)
        first, end = _interval(given(bounds, Bounds))
        positive("page_size", page_size)

        def load(position: tuple[bytes, int | None]) -> tuple[list[Item[T]], Any]:
            start, left = position
            if end and start >= end:
                return [], None
            size = min(page_size, left or page_size)
            with self._failing():
                self._take_snapshot(keyspace.name, {"start": start, "end": end}, set())
                options = {"start": start, "end": end, "revision": self._revision}
                page = keyspace._page(size, None, options, "begun")
                while not page.rows and page.cursor is not None:
                    page = keyspace._page(size, page.cursor, options, "begun")
            left = left and left - len(page.rows)
            is_last = page.cursor is None and left != 0
            stop = end if is_last else _next_key(page.rows[-1].key_bytes)
            # A statement over the same interval yields the check, for which a client must know the ranges.
            interval = _interval_members(start, stop)
            text = f'SELECT COUNT(*) AS n, MAX(t._revision) AS newest FROM "{keyspace.name}" AS t'
            counted, _ = self._run({"query": text}, {}, interval)
            newest = max((row.revision for row in page.rows), default=None)
            # They differ only if the cluster has lost writes between the two requests.
            if counted["rows"] != [{"n": len(page.rows), "newest": newest}]:
                self._failure = HoldfastError("HF_CONFLICT", "the rows of a scan have changed")
                raise self._failure
            return page.rows, None if is_last or left == 0 or not stop else (stop, left)

        return Rows(load, (first, None if limit is None else positive("limit", limit)))

    def _take_snapshot(self, keyspace: str, bounds: dict[str, Any], covered: AbstractSet[_Read]) -> None:
        with self._snapshot_mutex:
            if self._revision is None:
                response = self._send(snapshot_request(keyspace, bounds), shapes.REVISION)
                self._revision, self._current_keys = response.json["revision"], covered

    def _send(self, request: Request, shape: shapes.Shape) -> Response:
        request.lane = self._lane
        response = self._transport.send(request, shape)
        if self._lane == "starts":
            self._lane, self._began_ms = "begun", response.began_ms
        return response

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
        self._open()
        return _TransactionQuery(self, text, parameters, model, given(options, PageOptions))

    def execute(self, text: str, parameters: Sequence[Any] = ()) -> Changes:
        """Runs an `INSERT`, `UPDATE` or `DELETE` of up to 500 rows, whose writes are sent at the commit.

        If a row fails, it changes none and raises `StatementError`, after which the function can continue.
        """
        page, _ = self._run(prepare_change(text, parameters), None, is_change=True)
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
            and (earlier := find_replaced(self._writes.of_key(*name)))
        ):
            # It takes the expiry that the write which it replaces would have left.
            del put["keep_ttl"]
            put |= read_expiry(earlier)
        self._writes.add(put)

    def delete(self, keyspace: Keyspace[Any], key: Key) -> None:
        self._writes.add(step("delete", *self._name(keyspace, key)))

    def update(
        self,
        keyspace: Keyspace[T],
        key: Key,
        members: dict[str, Any],
        **options: Unpack[PatchStepOptions],
    ) -> Patched[T] | None:
        """Changes members like `Keyspace.update`, in the way of `patch`."""
        with self._changing(keyspace):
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
        with self._changing(keyspace):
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
        with self._changing(keyspace):
            expiry = expiry_members(given(options, Expiry))
            added = step("increment", keyspace.name, key, **expiry) | {"delta": delta}
            _, new = self._change(keyspace, key, added, "lease" not in expiry, returning is not None)
            return Counted(0, False, int(new.data)) if returning and new is not None else None

    def _patch(
        self, keyspace: Keyspace[T], key: Key, patch: Patch, options: PatchStepOptions
    ) -> Patched[T] | None:
        members = given(options, PatchStepOptions)
        returning = members.pop("returning", None)
        added = patch_step(keyspace.name, key, patch, members)
        old, new = self._change(keyspace, key, added, not read_expiry(added), returning is not None)
        return Patched(0, False, new if returning == "new" else old, old is not None) if returning else None

    @contextmanager
    def _changing(self, keyspace: Keyspace[Any]) -> Iterator[None]:
        try:
            self._check_keyspace(keyspace)
            yield
        except Exception as error:
            self._change_error = self._change_error or error
            raise

    def _change(
        self, keyspace: Keyspace[T], key: Key, added: Step, keeps_expiry: bool, is_returned: bool
    ) -> tuple[Item[T] | None, Item[T] | None]:
        """Adds a patch or an increment. If its result is needed, it becomes a put of that result.

        Returns the old and the new item then. With `keeps_expiry`, its expiry applies only to a new key.
        """
        name = (keyspace.name, to_bytes(key))

        def leave_to_commit() -> bool:
            if is_returned or self._is_checked or len(self._writes.of_key(*name)) >= _RELATIVE_STEPS_MAX:
                return False
            self._writes.add(added)
            return True

        if not self._running_exclusive and leave_to_commit():
            return None, None
        with self._running(is_exclusive=True):
            if leave_to_commit():
                return None, None
            steps = self._writes.of_key(*name)
            # With the check of this read, an error of the step is validated like an exception.
            old = self._read_after(keyspace, key, steps)
            try:
                new = self._evaluate(keyspace, key, (*steps, added))
            except HoldfastError as error:
                if error.code not in _EVALUATION_ERRORS:
                    self._failure = self._failure or error
                raise
            is_kept = keeps_expiry and old is not None
            expiry = read_expiry((find_replaced(steps) or {"keep_ttl": True}) if is_kept else added)
            content = b64encode(new.data).decode()
            self._writes.add(step("put", *name, base64=content, content_type=new.content_type, **expiry))
            return old, new

    def fence(self, lock: Fence) -> None:
        """The transaction raises `HF_LOCK_NOT_HELD` unless this grant still holds its lock at the commit."""
        self._open().fence(lock)

    def enqueue(self, queue: Queue[T], body: T, **options: Unpack[MessageOptions]) -> None:
        """Adds a message at the commit."""
        self._open().enqueue(queue, body, **options)

    def acknowledge(self, message: Message[Any]) -> None:
        """Removes a received message at the commit, or fails the transaction with `HF_RECEIPT_STALE`."""
        self._open().acknowledge(message)

    def cancel(self, queue: Queue[Any], id: str, *, if_waiting: bool = False) -> None:
        """Removes a waiting message at the commit, as `Atomic.cancel` does."""
        self._open().cancel(queue, id, if_waiting=if_waiting)

    def reschedule(self, queue: Queue[Any], id: str, delay_ms: int, *, if_waiting: bool = False) -> None:
        """Like `cancel`, but makes the message due in `delay_ms`."""
        self._open().reschedule(queue, id, delay_ms, if_waiting=if_waiting)

    def _run(
        self,
        body: dict[str, Any],
        writes: Writes | None,
        interval: dict[str, str] | None = None,
        keeps_digits: bool = False,
        *,
        is_change: bool = False,
    ) -> tuple[dict[str, Any], Writes]:
        """Runs one page of a statement, and returns it with the `writes` that it has seen.

        By default, those are the pending ones.
        """
        self._open()
        if writes is None and not (is_change or self._running_exclusive):
            writes = self._writes.copy_for(body["query"])
        with self._running(is_exclusive=writes is None):
            writes = self._writes.copy_for(body["query"]) if writes is None else writes
            with self._failing():
                page = self._send_with(body, writes, interval or {}, keeps_digits)
                check_numbers(page["rows"])
            for write in page["transaction"]["writes"]:
                self._writes.add(write, statement=body["query"])
            return page, writes

    @contextmanager
    def _running(self, *, is_exclusive: bool) -> Iterator[None]:
        """Waits for the earlier statements and changes."""
        self._begun_exclusive += is_exclusive
        self._running_exclusive += is_exclusive
        self._running_statements += 1
        try:
            with self._statement_mutex:
                yield
        finally:
            self._running_statements -= 1
            self._running_exclusive -= is_exclusive

    def _send_with(
        self, body: dict[str, Any], writes: Writes, interval: dict[str, str], keeps_digits: bool
    ) -> dict[str, Any]:
        """Sends a statement with those of the writes that it can see."""
        has_many = sum(map(len, writes.values())) > _ALL_WRITES_KEYS_MAX
        if has_many and not self._is_checked and body["query"] not in self._unnamed:
            state = {"writes": list_named_steps(writes, body["parameters"]), "partial": True}
            page = (self._send_statement(body, state, keeps_digits)).json
            if not page["transaction"].get("needs_all_writes"):
                return page
            self._unnamed.add(body["query"])
        state = {"writes": list_steps(writes), "checked": self._is_checked, **interval}
        return (self._send_statement(body, state, keeps_digits)).json

    def _send_statement(self, body: dict[str, Any], state: dict[str, Any], keeps_digits: bool) -> Response:
        """Sends one request, and keeps its checks."""
        # The first statement that reads rows determines the snapshot.
        with self._snapshot_mutex:
            body = body | {"transaction": state}
            request = Request("POST", "/v1/query", "read", {}, body=body, keeps_digits=keeps_digits)
            request.query |= present(revision=self._revision)
            response = self._send(request, shapes.TRANSACTION_RESULT)
            self._revision = self._revision or response.json["revision"] or None
        self._open()
        if "reads" in (effects := response.json["transaction"]):
            self._statement_reads[effects["reads"]] = effects["scope"]
        return response

    def _list_reads(self) -> AbstractSet[_Read]:
        return {*self._reads, *self._statement_reads.values()}

    def _check_process(self) -> None:
        # Parent and child would both commit the writes from before the fork.
        if self._process != current_process():
            raise bad_request("the transaction belongs to the process from which this one was forked")

    def _open(self) -> Atomic:
        self._check_process()
        if self._is_over:
            raise bad_request("a transaction can only be used inside its function")
        return self._atomic

    def _check_keyspace(self, keyspace: Keyspace[Any]) -> None:
        self._open()
        if keyspace._transport is not self._transport:
            raise bad_request("the keyspace belongs to another client")

    def _name(self, keyspace: Keyspace[Any], key: Key) -> _Name:
        self._check_keyspace(keyspace)
        if self._running_exclusive:
            raise bad_request(_OVERLAP)
        return keyspace.name, to_bytes(key)

    def _needs_checks(self, error: HoldfastError) -> bool:
        """Whether a checked run could avoid this error, or would get it at the call that causes it."""
        # A statement has a check for each key that it names.
        has_many_checks = error.code == "HF_BATCH_TOO_LARGE" and bool(self._statement_reads)
        is_of_step = error.code in _EVALUATION_ERRORS and self._writes.has_relative_steps
        return not self._is_checked and (has_many_checks or is_of_step)

    def _commit(self, has_effects: bool, retry_of: int | None) -> Committed:
        if has_effects:
            self._atomic._steps = self._writes.list_all()
        else:
            self._atomic = Atomic(self._transport)
        for (keyspace, key), revision in self._reads.items():
            self._atomic._add("checks", step(None, keyspace, key, revision=revision))
        for reads in self._statement_reads:
            self._atomic._add("checks", {"reads": reads})
        members = {"retry_of": retry_of} if retry_of else {}
        try:
            return self._atomic._commit({}, self._lane, **members)
        except HoldfastError as error:
            self._writes.name_failed_row(error)
            raise


def _cut_document(content: bytes) -> bytes:
    """The column `document` of the first row of a response, with its spelling."""
    text = content.decode().partition(',"document":')[2]
    _, end = json.JSONDecoder(parse_int=str, parse_float=str).raw_decode(text)
    return text[:end].encode()


def _interval_members(start: bytes, end: bytes) -> dict[str, Any]:
    return present(start_base64url=encode_key(start) or None, end_base64url=encode_key(end) or None)


def _prefix_end(prefix: bytes) -> bytes:
    """The first key after all keys with this prefix. It is empty if there is none."""
    stem = prefix.rstrip(b"\xff")
    return stem and stem[:-1] + bytes([stem[-1] + 1])


def _next_key(key: bytes) -> bytes:
    """The first valid key after this one. It is empty if there is none."""
    return key + b"\0" if len(key) < _KEY_BYTES_MAX else _prefix_end(key)


def _interval(bounds: dict[str, Any]) -> tuple[bytes, bytes]:
    """The start and the end of the keys within the bounds. An empty end does not restrict them."""
    start, end, prefix = (to_bytes(bounds.get(name, b"")) for name in ("start", "end", "prefix"))
    if behind := _prefix_end(prefix):
        end = min(end, behind) if end else behind
    return max(start, prefix), end


class _TransactionQuery(Query[Any]):
    def __init__(
        self,
        transaction: Transaction,
        text: str,
        parameters: Sequence[Any],
        model: Any,
        options: dict[str, Any],
    ) -> None:
        super().__init__(transaction._transport, text, parameters, model, options)
        self._transaction = transaction
        self._writes: Writes | None = None

    def _send(self, body: dict[str, Any]) -> dict[str, Any]:
        # All pages show the writes from before the first one, so a loop does not meet its own writes.
        writes = self._writes if "cursor" in body else None
        page, self._writes = self._transaction._run(body, writes, None, self._model is not Any)
        return page


def run_transaction(
    transport: Transport, function: Callable[[Transaction], Returns[R]], deadline_ms: int | None
) -> R:
    ends_ms = None if deadline_ms is None else now_ms() + positive("deadline_ms", deadline_ms)
    # A read-only run has been checked at this revision, which was the present for the keys that it read.
    # The next run can read them there without a check, however often they change.
    checked_revision: int | None = None
    checked_keys: AbstractSet[_Read] = set()
    attempts = 0
    is_checked = False
    first_failed_at: int | None = None
    while True:
        tx = Transaction(transport, checked_revision, checked_keys, not attempts, is_checked)
        cause = None
        raised: Exception | None = None
        is_validated = is_reserved = False
        try:
            try:
                result = checked(function(tx))
            except Exception as error:
                # Like a result, it follows from the reads, so it is passed on only if they were current.
                raised = error
            finally:
                tx._is_over = True
            tx._check_process()
            if tx._failure is not None:
                raise tx._failure
            if tx._running_statements and raised is None:
                raise bad_request("the function of a transaction has ended before one of its statements")
            raised = tx._change_error if raised is None else raised
            is_read_only = raised is not None or (tx._writes.is_empty and not tx._atomic._parts)
            is_current = is_read_only and tx._list_reads() <= tx._current_keys
            # A slower function would only delay others, and then find its reservation expired.
            reserves = attempts + 1 in _RESERVING_ATTEMPTS and now_ms() - tx._began_ms < _RESERVATION_MS
            retry_of = first_failed_at if reserves else None
            if is_current or (commit := tx._commit(not is_read_only, retry_of)):
                is_validated = True
                if raised is not None:
                    raise raised
                return result
            first_failed_at = first_failed_at or commit.revision
            is_reserved = bool(retry_of) and not is_read_only
            checked_revision = commit.revision if is_read_only and commit.revision else None
            checked_keys = tx._list_reads() if checked_revision else set()
        except HoldfastError as error:
            # A commit fails like this if a range was split after a statement has read it.
            is_split = error.code == "HF_PRECONDITION_FAILED" and error is not raised
            needs_checks = not is_validated and tx._needs_checks(error)
            if not (error.code in _CONFLICTS or is_split or needs_checks) or error.outcome != "not_applied":
                raise
            is_checked |= needs_checks
            cause, checked_revision, checked_keys = error, None, set()
        # Transactions that have failed together must not retry together, unless reservations order them.
        delay_ms = 0 if is_reserved else backoff_ms(attempts, now_ms() - tx._began_ms, _BACKOFF_MS_MAX)
        ends_ms = ends_ms or tx._began_ms + _DEADLINES_DEFAULT * transport.deadline_ms
        attempts += 1
        if now_ms() + delay_ms >= ends_ms:
            detail = f"{attempts} attempts conflicted with other writes; nothing was applied"
            raise HoldfastError("HF_CONFLICT", detail, retryable=True) from cause
        transport.closed.wait(delay_ms)
