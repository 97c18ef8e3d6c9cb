# Generated from _async/attempt.py by generate.py. Do not edit.
"""The state of one run of an interactive transaction, and its requests."""

import json
from base64 import b64encode
from collections.abc import Iterator
from collections.abc import Set as AbstractSet
from contextlib import contextmanager
from typing import Any, TypeVar

from .. import _shapes as shapes
from .._errors import HoldfastError, bad_request
from .._intervals import interval_members, next_key
from .._options import (
    Key,
)
from .._pending_writes import (
    PendingWrites,
    Step,
    Writes,
    find_replaced,
    list_named_steps,
    list_steps,
    read_expiry,
)
from .._process import current_process
from .._protocol import (
    Lane,
    Request,
    Response,
    parse_item,
    present,
    snapshot_request,
    step,
    to_bytes,
)
from .._results import Committed, Item
from .._retries import now_ms
from .._thread_runtime import Mutex
from .atomic import Atomic
from .keyspace import Keyspace
from .query import check_numbers
from .transport import Transport

T = TypeVar("T")
# A keyspace and a key.
_Name = tuple[str, bytes]
# A key, or the scope of a statement, which stands for the keys that it has read.
Read = _Name | str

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


class Attempt:
    """Reads at one snapshot, and collects the checks and the writes for its commit."""

    def __init__(
        self,
        transport: Transport,
        revision: int | None,
        current_keys: AbstractSet[Read],
        is_first: bool,
        is_checked: bool,
    ) -> None:
        # Every change reads its row, and writes the whole value.
        self.is_checked = is_checked
        self.transport = transport
        self._lane: Lane = "starts" if is_first else "begun"
        # When the run has begun, without the wait of its first request behind other calls.
        self.began_ms = now_ms()
        self.revision = revision
        self._snapshot_mutex = Mutex()
        # The keys for which the snapshot is known to include every acknowledged write.
        self.current_keys = current_keys
        self._reads: dict[_Name, int] = {}
        # The checks of the pages of statements, and their scopes.
        self._statement_reads: dict[str, str] = {}
        self._statement_mutex = Mutex()
        self.running_statements = 0
        # The running statements that write, or wait for the writes of another one, and all that have begun.
        self.running_exclusive = self.begun_exclusive = 0
        self.writes = PendingWrites()
        # The texts of the statements that have turned out to need all pending writes.
        self._unnamed: set[str] = set()
        # The first error of a patch or an increment. The function cannot continue after it.
        self.change_error: Exception | None = None
        self.atomic = Atomic(transport)
        self.failure: HoldfastError | None = None
        self.is_over = False
        self._process = current_process()

    def read_after(self, keyspace: Keyspace[T], key: Key, steps: tuple[Step, ...]) -> Item[T] | None:
        """A key after these steps. Unless the last one replaces the stored value, that is checked."""
        name = (keyspace.name, to_bytes(key))
        if (last := find_replaced(steps)) is not None:
            return (
                parse_item(name[1], last | {"revision": 0}, keyspace.codec) if last["op"] == "put" else None
            )
        with self.failing():
            if steps:
                return self._evaluate(keyspace, key, steps)
            self.take_snapshot(keyspace.name, {"prefix": key}, {name})
            item = keyspace._get(key, {"revision": self.revision}, "begun")
        # A later read differs if the cluster has lost writes, and must not replace the check of the first.
        self._reads.setdefault(name, 0 if item is None else item.revision)
        return item

    def _evaluate(self, keyspace: Keyspace[T], key: Key, steps: tuple[Step, ...]) -> Item[T]:
        """Lets the gateway apply steps, of which the last one leaves a value, to the row of the snapshot."""
        name = to_bytes(key)
        text = f'SELECT t._content_type AS type, t._value AS document FROM "{keyspace.name}" AS t'
        state = {"writes": list(steps), **interval_members(name, next_key(name))}
        response = self._send_statement({"query": text}, state, True)
        if not (rows := response.json["rows"]):
            raise HoldfastError("HF_FORBIDDEN", "the token may not read the key")
        data = _cut_document(response.content)
        return parse_item(name, {"revision": 0, "content_type": rows[0]["type"]}, keyspace.codec, data)

    @contextmanager
    def failing(self) -> Iterator[None]:
        """The error of a read can follow from rows that no check covers, so it fails the transaction."""
        try:
            yield
        except HoldfastError as error:
            self.failure = self.failure or error
            raise

    def take_snapshot(self, keyspace: str, bounds: dict[str, Any], covered: AbstractSet[Read]) -> None:
        with self._snapshot_mutex:
            if self.revision is None:
                response = self._send(snapshot_request(keyspace, bounds), shapes.REVISION)
                self.revision, self.current_keys = response.json["revision"], covered

    def _send(self, request: Request, shape: shapes.Shape) -> Response:
        request.lane = self._lane
        response = self.transport.send(request, shape)
        if self._lane == "starts":
            self._lane, self.began_ms = "begun", response.began_ms
        return response

    @contextmanager
    def changing(self, keyspace: Keyspace[Any]) -> Iterator[None]:
        try:
            self.check_keyspace(keyspace)
            yield
        except Exception as error:
            self.change_error = self.change_error or error
            raise

    def change(
        self, keyspace: Keyspace[T], key: Key, added: Step, keeps_expiry: bool, is_returned: bool
    ) -> tuple[Item[T] | None, Item[T] | None]:
        """Adds a patch or an increment. If its result is needed, it becomes a put of that result.

        Returns the old and the new item then. With `keeps_expiry`, its expiry applies only to a new key.
        """
        name = (keyspace.name, to_bytes(key))

        def leave_to_commit() -> bool:
            if is_returned or self.is_checked or len(self.writes.of_key(*name)) >= _RELATIVE_STEPS_MAX:
                return False
            self.writes.add(added)
            return True

        if not self.running_exclusive and leave_to_commit():
            return None, None
        with self.running(is_exclusive=True):
            if leave_to_commit():
                return None, None
            steps = self.writes.of_key(*name)
            # With the check of this read, an error of the step is validated like an exception.
            old = self.read_after(keyspace, key, steps)
            try:
                new = self._evaluate(keyspace, key, (*steps, added))
            except HoldfastError as error:
                if error.code not in _EVALUATION_ERRORS:
                    self.failure = self.failure or error
                raise
            is_kept = keeps_expiry and old is not None
            expiry = read_expiry((find_replaced(steps) or {"keep_ttl": True}) if is_kept else added)
            content = b64encode(new.data).decode()
            self.writes.add(step("put", *name, base64=content, content_type=new.content_type, **expiry))
            return old, new

    def run(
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
        self.open()
        if writes is None and not (is_change or self.running_exclusive):
            writes = self.writes.copy_for(body["query"])
        with self.running(is_exclusive=writes is None):
            writes = self.writes.copy_for(body["query"]) if writes is None else writes
            with self.failing():
                page = self._send_with(body, writes, interval or {}, keeps_digits)
                check_numbers(page["rows"])
            for write in page["transaction"]["writes"]:
                self.writes.add(write, statement=body["query"])
            return page, writes

    @contextmanager
    def running(self, *, is_exclusive: bool) -> Iterator[None]:
        """Waits for the earlier statements and changes."""
        self.begun_exclusive += is_exclusive
        self.running_exclusive += is_exclusive
        self.running_statements += 1
        try:
            with self._statement_mutex:
                yield
        finally:
            self.running_statements -= 1
            self.running_exclusive -= is_exclusive

    def _send_with(
        self, body: dict[str, Any], writes: Writes, interval: dict[str, str], keeps_digits: bool
    ) -> dict[str, Any]:
        """Sends a statement with those of the writes that it can see."""
        has_many = sum(map(len, writes.values())) > _ALL_WRITES_KEYS_MAX
        if has_many and not self.is_checked and body["query"] not in self._unnamed:
            state = {"writes": list_named_steps(writes, body["parameters"]), "partial": True}
            page = (self._send_statement(body, state, keeps_digits)).json
            if not page["transaction"].get("needs_all_writes"):
                return page
            self._unnamed.add(body["query"])
        state = {"writes": list_steps(writes), "checked": self.is_checked, **interval}
        return (self._send_statement(body, state, keeps_digits)).json

    def _send_statement(self, body: dict[str, Any], state: dict[str, Any], keeps_digits: bool) -> Response:
        """Sends one request, and keeps its checks."""
        # The first statement that reads rows determines the snapshot.
        with self._snapshot_mutex:
            body = body | {"transaction": state}
            request = Request("POST", "/v1/query", "read", {}, body=body, keeps_digits=keeps_digits)
            request.query |= present(revision=self.revision)
            response = self._send(request, shapes.TRANSACTION_RESULT)
            self.revision = self.revision or response.json["revision"] or None
        self.open()
        if "reads" in (effects := response.json["transaction"]):
            self._statement_reads[effects["reads"]] = effects["scope"]
        return response

    def list_reads(self) -> AbstractSet[Read]:
        return {*self._reads, *self._statement_reads.values()}

    def check_process(self) -> None:
        # Parent and child would both commit the writes from before the fork.
        if self._process != current_process():
            raise bad_request("the transaction belongs to the process from which this one was forked")

    def open(self) -> Atomic:
        self.check_process()
        if self.is_over:
            raise bad_request("a transaction can only be used inside its function")
        return self.atomic

    def check_keyspace(self, keyspace: Keyspace[Any]) -> None:
        self.open()
        if keyspace._transport is not self.transport:
            raise bad_request("the keyspace belongs to another client")

    def needs_checks(self, error: HoldfastError) -> bool:
        """Whether a checked run could avoid this error, or would get it at the call that causes it."""
        # A statement has a check for each key that it names.
        has_many_checks = error.code == "HF_BATCH_TOO_LARGE" and bool(self._statement_reads)
        is_of_step = error.code in _EVALUATION_ERRORS and self.writes.has_relative_steps
        return not self.is_checked and (has_many_checks or is_of_step)

    def commit(self, has_effects: bool, retry_of: int | None) -> Committed:
        if has_effects:
            self.atomic._steps = self.writes.list_all()
        else:
            self.atomic = Atomic(self.transport)
        for (keyspace, key), revision in self._reads.items():
            self.atomic._add("checks", step(None, keyspace, key, revision=revision))
        for reads in self._statement_reads:
            self.atomic._add("checks", {"reads": reads})
        members = {"retry_of": retry_of} if retry_of else {}
        try:
            return self.atomic._commit({}, self._lane, **members)
        except HoldfastError as error:
            self.writes.name_failed_row(error)
            raise


def _cut_document(content: bytes) -> bytes:
    """The column `document` of the first row of a response, with its spelling."""
    text = content.decode().partition(',"document":')[2]
    _, end = json.JSONDecoder(parse_int=str, parse_float=str).raw_decode(text)
    return text[:end].encode()
