# Generated from _async/transaction.py by generate.py. Do not edit.
"""Transactions. docs/guide/transactions.md describes their guarantees and limits."""

from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from typing import Any, Self, TypeVar, Unpack, overload

from .. import _shapes as shapes
from .._callbacks import Builder
from .._codecs import encode_json, encode_value, from_model, snapshot
from .._errors import HoldfastError, bad_request
from .._generated.options import MessageOptions
from .._options import (
    Bounds,
    Check,
    CommitOptions,
    DeferredPatchOptions,
    Expiry,
    Fence,
    Key,
    PageOptions,
    PatchStepOptions,
    SetStepOptions,
    given,
)
from .._process import current_process
from .._protocol import (
    EXACT_VALUES,
    PAGE_ROWS_MAX,
    Lane,
    Request,
    Response,
    encode_key,
    encode_merge_patch,
    expiry_members,
    fence_members,
    parse_item,
    parse_key,
    patch_step,
    positive,
    present,
    put_step,
    snapshot_request,
    step,
    to_bytes,
)
from .._results import Changes, Committed, Item, Patched, statement_error
from .._retries import backoff_ms, now_ms
from .._thread_runtime import Mutex, Returns, checked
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
_BACKOFF_MS_MAX = 2000
# The attempts of a transaction together get this many deadlines of the client.
_DEADLINES_DEFAULT = 6
_KEY_BYTES_MAX = 4096
_OVERLAP = "a get, set or delete overlaps with a statement of its transaction: let one end before the other"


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
        return self._step(put_step(keyspace.name, key, keyspace.codec, value, given(options, SetStepOptions)))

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
        """Merges members into a document (RFC 7396)."""
        return self._patch("merge", keyspace, key, encode_merge_patch(members), options)

    def patch(
        self,
        keyspace: Keyspace[Any],
        key: Key,
        operations: Sequence[Mapping[str, Any]],
        **options: Unpack[PatchStepOptions],
    ) -> Self:
        """Applies a JSON Patch (RFC 6902)."""
        return self._patch("patch", keyspace, key, encode_json(operations), options)

    def _patch(
        self, op: str, keyspace: Keyspace[Any], key: Key, patch: bytes, options: PatchStepOptions
    ) -> Self:
        def parse(row: dict[str, Any]) -> Patched[Any]:
            item = parse_item(name, row, keyspace.codec, outcome="unknown") if "base64" in row else None
            return Patched(row["revision"], False, item, row.get("existed", True))

        name = to_bytes(key)
        return self._step(patch_step(op, keyspace.name, key, patch, given(options, PatchStepOptions)), parse)

    def _step(self, members: dict[str, Any], parse: Callable[[dict[str, Any]], Any] = lambda _: None) -> Self:
        self._steps.append(members)
        self._parsers.append(parse)
        return self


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

    def _commit(self, options: dict[str, Any], lane: Lane | None = None) -> Committed:
        self._is_sent = True
        # With an `else` branch, a failed check is a result that names the check.
        body = {"then": self._steps, "else": self._otherwise._steps, **self._parts}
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
    ) -> None:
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
        self._writes: dict[_Name, dict[str, Any]] = {}
        # The keys with patches or increments. The server evaluates those steps of `_atomic` at the commit.
        self._deferred: set[_Name] = set()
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
        if (written := self._writes.get(name)) is not None:
            is_put = written["op"] == "put"
            return parse_item(name[1], written | {"revision": 0}, keyspace.codec) if is_put else None
        begun = self._begun_exclusive
        try:
            self._take_snapshot(keyspace.name, {"prefix": key}, {name})
            item = keyspace._get(key, {"revision": self._revision}, "begun")
        except HoldfastError as error:
            self._failure = self._failure or error
            raise
        # A later read differs if the cluster has lost writes, and must not replace the check of the first.
        self._reads.setdefault(name, 0 if item is None else item.revision)
        # A task begins later than it is created, so the statement can precede this call in the program.
        if begun != self._begun_exclusive:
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
        self._check_keyspace(keyspace)
        first, end = _interval(given(bounds, Bounds))
        positive("page_size", page_size)

        def load(position: tuple[bytes, int | None]) -> tuple[list[Item[T]], Any]:
            start, left = position
            if end and start >= end:
                return [], None
            size = min(page_size, left or page_size)
            try:
                self._take_snapshot(keyspace.name, {"start": start, "end": end}, set())
                options = {"start": start, "end": end, "revision": self._revision}
                page = keyspace._page(size, None, options, "begun")
                while not page.rows and page.cursor is not None:
                    page = keyspace._page(size, page.cursor, options, "begun")
            except HoldfastError as error:
                self._failure = self._failure or error
                raise
            left = left and left - len(page.rows)
            is_last = page.cursor is None and left != 0
            stop = end if is_last else _next_key(page.rows[-1].key_bytes)
            # A statement over the same interval yields the check, for which a client must know the ranges.
            interval = present(
                start_base64url=encode_key(start) or None, end_base64url=encode_key(stop) or None
            )
            text = f'SELECT COUNT(*) AS n, MAX(t._revision) AS newest FROM "{keyspace.name}" AS t'
            counted, _ = self._run({"query": text}, [], interval)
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

        At the commit, no row that matches its condition must have been added, changed or removed. If the
        query fails, the transaction fails too, even if the function catches the error.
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
        if "keep_ttl" in put and (earlier := self._writes.get(name)) is not None:
            # Only the last write of a key is sent, so it takes the expiry that the earlier one has left.
            del put["keep_ttl"]
            put |= {
                member: earlier[member] for member in ("ttl_ms", "keep_ttl", "lease") if member in earlier
            }
        self._writes[name] = put

    def delete(self, keyspace: Keyspace[Any], key: Key) -> None:
        self._writes[self._name(keyspace, key)] = step("delete", keyspace.name, key)

    def update(
        self,
        keyspace: Keyspace[Any],
        key: Key,
        members: dict[str, Any],
        **options: Unpack[DeferredPatchOptions],
    ) -> None:
        """Merges members into a document (RFC 7396) at the commit, with the restrictions of `patch`."""
        self._defer(keyspace, key).update(keyspace, key, members, **given(options, DeferredPatchOptions))

    def patch(
        self,
        keyspace: Keyspace[Any],
        key: Key,
        operations: Sequence[Mapping[str, Any]],
        **options: Unpack[DeferredPatchOptions],
    ) -> None:
        """Applies a JSON Patch (RFC 6902) at the commit. If it fails there, the transaction raises its error.

        The new value is unknown until then. So a later statement, or a later `get`, `set` or `delete` of
        this key, raises `HF_BAD_REQUEST`.
        """
        self._defer(keyspace, key).patch(keyspace, key, operations, **given(options, DeferredPatchOptions))

    def increment(self, keyspace: Keyspace[Any], key: Key, delta: int = 1, **options: Unpack[Expiry]) -> None:
        """Adds to a counter at the commit, with the restrictions of `patch`."""
        self._defer(keyspace, key).increment(keyspace, key, delta, **options)

    def _defer(self, keyspace: Keyspace[Any], key: Key) -> Atomic:
        self._check_keyspace(keyspace)
        self._deferred.add((keyspace.name, to_bytes(key)))
        return self._atomic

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
        writes: list[dict[str, Any]] | None,
        interval: dict[str, str] | None = None,
        keeps_digits: bool = False,
        *,
        is_change: bool = False,
    ) -> tuple[dict[str, Any], list[dict[str, Any]]]:
        """Runs one page of a statement, and returns it with the `writes` that it has seen.

        By default, those are the pending ones.
        """
        self._open()
        if writes is None and self._deferred:
            raise bad_request(
                "a statement cannot see the patches and increments of its transaction: run it first"
            )
        if writes is None and not (is_change or self._running_exclusive):
            writes = list(self._writes.values())
        is_exclusive = writes is None
        self._begun_exclusive += is_exclusive
        self._running_exclusive += is_exclusive
        self._running_statements += 1
        try:
            with self._statement_mutex:
                writes = list(self._writes.values()) if writes is None else writes
                page = self._send_statement(
                    body | {"transaction": {"writes": writes, "checked": True, **(interval or {})}},
                    keeps_digits,
                )
                self._open()
                effects = page["transaction"]
                if "reads" in effects:
                    self._statement_reads[effects["reads"]] = effects["scope"]
                if effects["writes"] and list(self._writes.values()) != writes:
                    raise bad_request("the transaction has written while a statement was running")
                for write in effects["writes"]:
                    self._writes[write["keyspace"], parse_key(write)] = write
                return page, writes
        finally:
            self._running_statements -= 1
            self._running_exclusive -= is_exclusive

    def _send_statement(self, body: dict[str, Any], keeps_digits: bool) -> dict[str, Any]:
        try:
            # The first statement that reads rows determines the snapshot.
            with self._snapshot_mutex:
                request = Request("POST", "/v1/query", "read", {}, body=body, keeps_digits=keeps_digits)
                request.query |= present(revision=self._revision)
                page: dict[str, Any] = (self._send(request, shapes.TRANSACTION_RESULT)).json
                self._revision = self._revision or page["revision"] or None
            check_numbers(page["rows"])
        except HoldfastError as error:
            self._failure = self._failure or error
            raise
        return page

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
        if (name := (keyspace.name, to_bytes(key))) in self._deferred:
            raise bad_request("the key has a patch or an increment, whose result is unknown until the commit")
        return name

    def _drop_effects(self) -> None:
        self._writes = {}
        self._atomic = Atomic(self._transport)

    def _commit(self) -> Committed:
        for (keyspace, key), revision in self._reads.items():
            self._atomic._add("checks", step(None, keyspace, key, revision=revision))
        for reads in self._statement_reads:
            self._atomic._add("checks", {"reads": reads})
        # No write follows a deferred step of its key, so the writes come first. Nobody reads the results.
        self._atomic._steps[:0] = self._writes.values()
        self._atomic._parsers.clear()
        return self._atomic._commit({}, self._lane)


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
        self._writes: list[dict[str, Any]] | None = None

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
    while True:
        tx = Transaction(transport, checked_revision, checked_keys, not attempts)
        cause = None
        raised: Exception | None = None
        try:
            try:
                result = checked(function(tx))
            except Exception as error:
                # Like a result, it follows from the reads, so it is passed on only if they were current.
                raised = error
                tx._drop_effects()
            finally:
                tx._is_over = True
            tx._check_process()
            if tx._failure is not None:
                raise tx._failure
            if tx._running_statements and raised is None:
                raise bad_request("the function of a transaction has ended before one of its statements")
            is_read_only = not (tx._writes or tx._atomic._steps or tx._atomic._parts)
            if (is_read_only and tx._list_reads() <= tx._current_keys) or (commit := tx._commit()):
                if raised is not None:
                    raise raised
                return result
            checked_revision = commit.revision if is_read_only and commit.revision else None
            checked_keys = tx._list_reads() if checked_revision else set()
        except HoldfastError as error:
            # A commit fails like this if a range was split after a statement has read it.
            is_split = error.code == "HF_PRECONDITION_FAILED" and error is not raised
            if not (error.code in _CONFLICTS or is_split) or error.outcome != "not_applied":
                raise
            cause, checked_revision, checked_keys = error, None, set()
        # Transactions that have failed together must not retry together.
        delay_ms = backoff_ms(attempts, now_ms() - tx._began_ms, _BACKOFF_MS_MAX)
        ends_ms = ends_ms or tx._began_ms + _DEADLINES_DEFAULT * transport.deadline_ms
        attempts += 1
        if now_ms() + delay_ms >= ends_ms:
            detail = f"{attempts} attempts conflicted with other writes; nothing was applied"
            raise HoldfastError("HF_CONFLICT", detail, retryable=True) from cause
        transport.closed.wait(delay_ms)
