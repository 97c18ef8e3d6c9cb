"""Transactions. docs/guide/transactions.md describes their guarantees and limits."""

from base64 import b64encode
from collections.abc import Callable, Mapping, Sequence
from collections.abc import Set as AbstractSet
from typing import Any, Self, TypeVar, Unpack

from .. import _shapes as shapes
from .._asyncio_runtime import Mutex, Returns, checked
from .._callbacks import Builder
from .._codecs import decode_json, encode_json
from .._errors import HoldfastError, bad_request
from .._options import (
    Check,
    CommitOptions,
    Expiry,
    Fence,
    Key,
    MessageOptions,
    PatchStepOptions,
    SetStepOptions,
    given,
)
from .._process import current_process
from .._protocol import (
    Request,
    encode_merge_patch,
    expiry_members,
    parse_item,
    parse_key,
    present,
    put_step,
    snapshot_request,
    step,
    to_bytes,
)
from .._results import Changes, Committed, Item, statement_error
from .._retries import backoff_ms, now_ms
from .keyspace import AsyncKeyspace
from .query import AsyncQuery, check_numbers, prepare_change
from .queue import AsyncMessage, AsyncQueue
from .transport import AsyncTransport

T = TypeVar("T")
R = TypeVar("R")
# A keyspace and a key.
_Name = tuple[str, bytes]
# A key, or the scope of a statement, which stands for the keys that it has read.
_Read = _Name | str

# After these errors, nothing was applied, and the function can run again on a newer state.
_CONFLICTS = ("HF_CONFLICT", "HF_COMPACTED")
_BACKOFF_MS_MAX = 2000


class AsyncAtomic(Builder):
    """Checks and steps that are known in advance. Nothing is sent before `commit`.

    The checks apply to the state before the transaction. If all hold, the steps are applied at one
    revision, and each sees the writes before it.
    """

    def __init__(self, transport: AsyncTransport) -> None:
        self._transport = transport
        self._parts: dict[str, list[dict[str, Any]]] = {}
        self._acknowledged: list[AsyncMessage[Any]] = []

    def check(self, keyspace: AsyncKeyspace[Any], key: Key, **condition: Unpack[Check]) -> Self:
        """Requires a `revision` (0 for no value), that the key `exists` or not, or a condition on fields."""
        return self._add("checks", step(None, keyspace.name, key, **_copy(given(condition, Check))))

    def set(self, keyspace: AsyncKeyspace[T], key: Key, value: T, **options: Unpack[SetStepOptions]) -> Self:
        return self._add(
            "then", put_step(keyspace.name, key, keyspace.codec, value, given(options, SetStepOptions))
        )

    def delete(self, keyspace: AsyncKeyspace[Any], key: Key) -> Self:
        return self._add("then", step("delete", keyspace.name, key))

    def increment(
        self, keyspace: AsyncKeyspace[Any], key: Key, delta: int = 1, **options: Unpack[Expiry]
    ) -> Self:
        expiry = expiry_members(given(options, Expiry))
        return self._add("then", step("increment", keyspace.name, key, **expiry) | {"delta": delta})

    def update(
        self,
        keyspace: AsyncKeyspace[Any],
        key: Key,
        members: dict[str, Any],
        **options: Unpack[PatchStepOptions],
    ) -> Self:
        """Merges members into a document (RFC 7396)."""
        return self._patch("merge", keyspace.name, key, encode_merge_patch(members), options)

    def patch(
        self,
        keyspace: AsyncKeyspace[Any],
        key: Key,
        operations: Sequence[Mapping[str, Any]],
        **options: Unpack[PatchStepOptions],
    ) -> Self:
        """Applies a JSON Patch (RFC 6902)."""
        return self._patch("patch", keyspace.name, key, encode_json(operations), options)

    def fence(self, lock: Fence) -> Self:
        """The commit raises `HF_LOCK_NOT_HELD` unless this grant still holds its lock."""
        return self._add("fences", {"keyspace": lock.keyspace, "name": lock.name, "token": lock.token})

    def enqueue(self, queue: AsyncQueue[T], body: T, **options: Unpack[MessageOptions]) -> Self:
        """Adds a message. The commit raises `HF_DUPLICATE_MESSAGE` for a known deduplication id."""
        message = {"keyspace": queue.keyspace, "name": queue.name, "body": _copy(body)}
        return self._add("enqueue", message | given(options, MessageOptions))

    def acknowledge(self, message: AsyncMessage[Any]) -> Self:
        """Removes a received message. The commit raises `HF_RECEIPT_STALE` if its delivery has ended."""
        self._acknowledged.append(message)
        queue = message.queue
        return self._add(
            "acknowledge", {"keyspace": queue.keyspace, "name": queue.name, "receipt": message.receipt}
        )

    def cancel(self, queue: AsyncQueue[Any], id: str, *, if_waiting: bool = False) -> Self:
        """Removes a message that is ready, delayed or blocked.

        For any other message, the commit raises `HF_MESSAGE_NOT_WAITING`, or with `if_waiting`, skips this.
        """
        message = {"keyspace": queue.keyspace, "name": queue.name, "id": id}
        return self._add("cancel", message | {"if_waiting": if_waiting})

    def reschedule(self, queue: AsyncQueue[Any], id: str, delay_ms: int, *, if_waiting: bool = False) -> Self:
        """Like `cancel`, but makes the message due in `delay_ms`."""
        message = {"keyspace": queue.keyspace, "name": queue.name, "id": id}
        return self._add("reschedule", message | {"delay_ms": delay_ms, "if_waiting": if_waiting})

    async def commit(self, **options: Unpack[CommitOptions]) -> Committed:
        """Sends the transaction. A failed check is not an error: the result is then false."""
        self._is_sent = True
        # With an `else` branch, a failed check is a result that names the check.
        body = {"then": [], "else": [], **self._parts}
        request = Request(
            "POST",
            "/v1/transactions",
            "recorded",
            given(options, CommitOptions),
            body=body,
            sends_repeated_since=True,
        )
        result = (await self._transport.send(request, shapes.COMMITTED)).json
        if result["succeeded"]:
            for message in self._acknowledged:
                message._settle()
        return Committed(result["succeeded"], result["revision"], result.get("failed_check"))

    def _patch(self, op: str, keyspace: str, key: Key, patch: bytes, options: PatchStepOptions) -> Self:
        members = expiry_members(given(options, PatchStepOptions)) | {"create": options.get("create")}
        return self._add("then", step(op, keyspace, key, base64=b64encode(patch).decode(), **members))

    def _add(self, part: str, members: dict[str, Any]) -> Self:
        self._parts.setdefault(part, []).append(members)
        return self


def _copy(value: Any) -> Any:
    """The caller can change a value between a step and the commit."""
    return decode_json(encode_json(value))


class AsyncTransaction:
    """One run of the function of `transaction`.

    Reads see one state of all keyspaces, and the earlier writes of this run. Writes are sent at its end.
    """

    def __init__(
        self, transport: AsyncTransport, revision: int | None, current_keys: AbstractSet[_Read]
    ) -> None:
        self._transport = transport
        self._revision = revision
        self._snapshot_mutex = Mutex()
        # The keys for which the snapshot is known to include every acknowledged write.
        self._current_keys = current_keys
        self._reads: dict[_Name, int] = {}
        # The checks of the pages of statements, and their scopes.
        self._statement_reads: dict[str, str] = {}
        self._statement_mutex = Mutex()
        self._running_statements = 0
        self._writes: dict[_Name, dict[str, Any]] = {}
        self._atomic = AsyncAtomic(transport)
        self._failure: HoldfastError | None = None
        self._is_over = False
        self._process = current_process()

    async def get(self, keyspace: AsyncKeyspace[T], key: Key) -> Item[T] | None:
        """Reads a key, which must be unchanged at the commit.

        An own write has the revision 0 and no `expires_at`, because the commit assigns both.

        If the read fails, the transaction fails too, even if the function catches the error.
        """
        name = self._name(keyspace, key)
        if (written := self._writes.get(name)) is not None:
            is_put = written["op"] == "put"
            return parse_item(name[1], written | {"revision": 0}, keyspace.codec) if is_put else None
        try:
            async with self._snapshot_mutex:
                if self._revision is None:
                    response = await self._transport.send(
                        snapshot_request(keyspace.name, {"prefix": key}), shapes.REVISION
                    )
                    self._revision = response.json["revision"]
                    self._current_keys = {name}
            item = await keyspace.get(key, revision=self._revision)
        except HoldfastError as error:
            self._failure = self._failure or error
            raise
        self._reads[name] = 0 if item is None else item.revision
        return item

    def query(self, text: str, parameters: Sequence[Any] = ()) -> AsyncQuery:
        """The rows of a `SELECT`, which uses indexes and sees the earlier writes of the transaction.

        At the commit, no row that matches its condition must have been added, changed or removed. If the
        query fails, the transaction fails too, even if the function catches the error.
        """
        self._open()
        return _TransactionQuery(self, text, parameters)

    async def execute(self, text: str, parameters: Sequence[Any] = ()) -> Changes:
        """Runs an `INSERT`, `UPDATE` or `DELETE` of up to 500 rows, whose writes are sent at the commit.

        If a row fails, it changes none and raises `StatementError`, after which the function can continue.
        """
        page, _ = await self._run(prepare_change(text, parameters), None)
        changes = Changes()
        changes._add(page)
        if changes.failed:
            raise statement_error(changes, None)
        return changes

    def set(self, keyspace: AsyncKeyspace[T], key: Key, value: T, **options: Unpack[SetStepOptions]) -> None:
        name = self._name(keyspace, key)
        put = put_step(keyspace.name, key, keyspace.codec, value, given(options, SetStepOptions))
        if "keep_ttl" in put and (earlier := self._writes.get(name)) is not None:
            # Only the last write of a key is sent, so it takes the expiry that the earlier one has left.
            del put["keep_ttl"]
            put |= {member: earlier[member] for member in ("ttl_ms", "keep_ttl") if member in earlier}
        self._writes[name] = put

    def delete(self, keyspace: AsyncKeyspace[Any], key: Key) -> None:
        self._writes[self._name(keyspace, key)] = step("delete", keyspace.name, key)

    def fence(self, lock: Fence) -> None:
        """The transaction raises `HF_LOCK_NOT_HELD` unless this grant still holds its lock at the commit."""
        self._open().fence(lock)

    def enqueue(self, queue: AsyncQueue[T], body: T, **options: Unpack[MessageOptions]) -> None:
        """Adds a message at the commit."""
        self._open().enqueue(queue, body, **options)

    def acknowledge(self, message: AsyncMessage[Any]) -> None:
        """Removes a received message at the commit, or fails the transaction with `HF_RECEIPT_STALE`."""
        self._open().acknowledge(message)

    def cancel(self, queue: AsyncQueue[Any], id: str, *, if_waiting: bool = False) -> None:
        """Removes a waiting message at the commit, as `Atomic.cancel` does."""
        self._open().cancel(queue, id, if_waiting=if_waiting)

    def reschedule(self, queue: AsyncQueue[Any], id: str, delay_ms: int, *, if_waiting: bool = False) -> None:
        """Like `cancel`, but makes the message due in `delay_ms`."""
        self._open().reschedule(queue, id, delay_ms, if_waiting=if_waiting)

    async def _run(
        self, body: dict[str, Any], writes: list[dict[str, Any]] | None
    ) -> tuple[dict[str, Any], list[dict[str, Any]]]:
        """Runs one page of a statement, and returns it with the `writes` that it has seen.

        By default, those are the pending ones.
        """
        self._open()
        self._running_statements += 1
        try:
            async with self._statement_mutex:
                writes = list(self._writes.values()) if writes is None else writes
                page = await self._send_statement(body | {"transaction": {"writes": writes}})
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

    async def _send_statement(self, body: dict[str, Any]) -> dict[str, Any]:
        try:
            # The first statement that reads rows determines the snapshot.
            async with self._snapshot_mutex:
                request = Request("POST", "/v1/query", "read", {}, body=body)
                request.query |= present(revision=self._revision)
                page: dict[str, Any] = (await self._transport.send(request, shapes.TRANSACTION_RESULT)).json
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

    def _open(self) -> AsyncAtomic:
        self._check_process()
        if self._is_over:
            raise bad_request("a transaction can only be used inside its function")
        return self._atomic

    def _name(self, keyspace: AsyncKeyspace[Any], key: Key) -> _Name:
        self._open()
        if keyspace._transport is not self._transport:
            raise bad_request("the keyspace belongs to another client")
        return keyspace.name, to_bytes(key)

    def _drop_effects(self) -> None:
        self._writes = {}
        self._atomic = AsyncAtomic(self._transport)

    async def _commit(self) -> Committed:
        for (keyspace, key), revision in self._reads.items():
            self._atomic._add("checks", step(None, keyspace, key, revision=revision))
        for reads in self._statement_reads:
            self._atomic._add("checks", {"reads": reads})
        for write in self._writes.values():
            self._atomic._add("then", write)
        return await self._atomic.commit()


class _TransactionQuery(AsyncQuery):
    def __init__(self, transaction: AsyncTransaction, text: str, parameters: Sequence[Any]) -> None:
        super().__init__(transaction._transport, text, parameters, {})
        self._transaction = transaction
        self._writes: list[dict[str, Any]] | None = None

    async def _send(self, body: dict[str, Any]) -> dict[str, Any]:
        # All pages show the writes from before the first one, so a loop does not meet its own writes.
        page, self._writes = await self._transaction._run(body, self._writes if "cursor" in body else None)
        return page


async def run_transaction(
    transport: AsyncTransport, function: Callable[[AsyncTransaction], Returns[R]], deadline_ms: int
) -> R:
    ends_ms = now_ms() + deadline_ms
    # A read-only run has been checked at this revision, which was the present for the keys that it read.
    # The next run can read them there without a check, however often they change.
    checked_revision: int | None = None
    checked_keys: AbstractSet[_Read] = set()
    attempts = 0
    while True:
        began_ms = now_ms()
        tx = AsyncTransaction(transport, checked_revision, checked_keys)
        cause = None
        raised: Exception | None = None
        try:
            try:
                result = await checked(function(tx))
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
            is_read_only = not tx._writes and not tx._atomic._parts
            if (is_read_only and tx._list_reads() <= tx._current_keys) or (commit := await tx._commit()):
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
        delay_ms = backoff_ms(attempts, now_ms() - began_ms, _BACKOFF_MS_MAX)
        attempts += 1
        if now_ms() + delay_ms >= ends_ms:
            detail = f"{attempts} attempts conflicted with other writes; nothing was applied"
            raise HoldfastError("HF_CONFLICT", detail, retryable=True) from cause
        await transport.closed.wait(delay_ms)
