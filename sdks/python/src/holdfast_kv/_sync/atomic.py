# Generated from _async/atomic.py by generate.py. Do not edit.
"""Transactions whose checks and steps are known in advance."""

from base64 import b64encode
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Self, TypeVar, Unpack

from .. import _shapes as shapes
from .._arguments import checks_arguments
from .._callbacks import Builder
from .._codecs import encode_value, from_model, snapshot
from .._generated.options import MessageOptions
from .._options import (
    Check,
    CommitOptions,
    Expiry,
    Fence,
    Key,
    PatchStepOptions,
    SetStepOptions,
    given,
)
from .._protocol import (
    EXACT_VALUES,
    Lane,
    Request,
    expiry_members,
    fence_members,
    parse_item,
    patch_step,
    put_step,
    step,
    to_bytes,
)
from .._results import Committed, Patched
from .._updates import Patch, encode_patch, encode_update
from .keyspace import Keyspace
from .message import Message
from .queue import Queue
from .transport import Transport

T = TypeVar("T")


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
