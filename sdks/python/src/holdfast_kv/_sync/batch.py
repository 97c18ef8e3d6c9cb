# Generated from _async/batch.py by generate.py. Do not edit.
"""Many independent operations in few requests."""

import secrets
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, Protocol, Self, TypeVar, Unpack

from .. import _shapes as shapes
from .._arguments import checks_arguments
from .._callbacks import Builder
from .._codecs import JSON, Codec, ModelCodec, encode_json, encode_put
from .._errors import HoldfastError, bad_request, parse_problem, protocol_error
from .._options import (
    CallOptions,
    DeleteOptions,
    IncrementOptions,
    Key,
    PatchOptions,
    ReadOptions,
    SetOptions,
    SwapOptions,
    given,
)
from .._protocol import (
    Request,
    Response,
    condition_headers,
    encoded_put_step,
    expiry_headers,
    expiry_members,
    fence_members,
    idempotency_window,
    parse_item,
    parse_written,
    patch_step,
    present,
    put_step,
    require_condition,
    resource_path,
    step,
    to_bytes,
    with_read_options,
)
from .._results import Counted, Patched, Swapped
from .._retries import final_outcome, rank_failure
from .._sql_types import encode_parameters
from .._thread_runtime import BulkInput
from .._updates import Patch, encode_patch, encode_update
from .._window import KEY_COST
from .bulk import UNSENT, BulkCall, Entry
from .call import Call
from .transport import Transport

T = TypeVar("T")

_REQUEST_OPERATIONS_MAX = 1000
# Below the 1 MB that proxies accept by default.
_REQUEST_BYTES_MAX = 768 * 1024
# These reject a whole request, although they may hold for only one of its operations.
_OF_THE_REQUEST = {
    "HF_BAD_REQUEST",
    "HF_BATCH_TOO_LARGE",
    "HF_KEY_INVALID",
    "HF_KEY_TOO_LARGE",
    "HF_VALUE_TOO_LARGE",
}
# Fewer puts gain little from a transaction, which takes a second round if they are in several ranges.
_COMBINED_PUTS_MIN = 64
# With only these options, a step of a transaction has the same effect and result as a put.
_PLAIN_PUT_OPTIONS = {"content_type", "ttl_ms", "keep_ttl"}
_CONDITIONS = ("if_revision", "if_absent", "if_exists", "where", "return_existed")


class KeyspaceLike(Protocol[T]):
    """The part of a keyspace that a batch uses. Pass the result of `Client.keyspace`."""

    _transport: Transport
    name: str
    codec: Codec[T]


@dataclass(kw_only=True)
class _Operation(Entry):
    name: tuple[str, bytes]
    # Of a write: `text` without its idempotency key.
    step: bytes = b""
    # The options that a request takes once for all its operations.
    shared: dict[str, Any]
    parse: Callable[[dict[str, Any]], Any]
    # The error that is a result of this operation, and its conversion.
    expected: tuple[str, Callable[[HoldfastError], Any]] | None = None
    maybe_applied: bool = False
    # Set while `text` is a member of an object, a key with its value. Returns the put as an operation.
    expand: Callable[[], _Operation] | None = None


@checks_arguments
class Batch(Builder):
    """Operations that are sent in few requests. This is not a transaction.

    Each operation takes the options of the `Keyspace` method of its name, and has the same result. Those on
    one key run in the order in which they were added, and all others in any order.
    """

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._entries: list[_Operation] = []

    def __len__(self) -> int:
        return len(self._entries)

    def get(self, keyspace: KeyspaceLike[Any], key: Key, **options: Unpack[ReadOptions]) -> Self:
        checked, name, codec = given(options, ReadOptions), to_bytes(key), keyspace.codec
        text = encode_json(step("get", keyspace.name, key))
        entry = _Operation(
            text,
            False,
            name=(keyspace.name, name),
            shared=checked,
            parse=lambda row: parse_item(name, row, codec),
        )
        entry.expected = ("HF_KEY_NOT_FOUND", lambda _: None)
        return self._add(keyspace, entry)

    def set(self, keyspace: KeyspaceLike[T], key: Key, value: T, **options: Unpack[SetOptions]) -> Self:
        checked = given(options, SetOptions)
        put = put_step(keyspace.name, key, keyspace.codec, value, checked)
        return self._write(keyspace, key, put, checked, parse_written)

    def compare_and_set(
        self, keyspace: KeyspaceLike[T], key: Key, value: T, **options: Unpack[SwapOptions]
    ) -> Self:
        """A condition that does not hold is a result, and does not fail the batch."""
        checked = require_condition(given(options, SwapOptions))
        put = put_step(keyspace.name, key, keyspace.codec, value, checked)
        self._write(keyspace, key, put, checked, lambda row: Swapped(True, row["revision"]))
        self._entries[-1].expected = ("HF_PRECONDITION_FAILED", lambda e: Swapped(False, e.revision or 0))
        return self

    def delete(self, keyspace: KeyspaceLike[Any], key: Key, **options: Unpack[DeleteOptions]) -> Self:
        checked = {"return_existed": True} | given(options, DeleteOptions)
        return self._write(keyspace, key, step("delete", keyspace.name, key), checked, parse_written)

    def increment(
        self, keyspace: KeyspaceLike[Any], key: Key, delta: int = 1, **options: Unpack[IncrementOptions]
    ) -> Self:
        def parse(row: dict[str, Any]) -> Counted:
            return Counted(row["revision"], row.get("replayed", False), row["value"])

        checked = given(options, IncrementOptions)
        members = step("increment", keyspace.name, key, **expiry_members(checked)) | {"delta": delta}
        return self._write(keyspace, key, members, checked, parse)

    def update(
        self, keyspace: KeyspaceLike[Any], key: Key, members: dict[str, Any], **options: Unpack[PatchOptions]
    ) -> Self:
        patch = encode_update(keyspace.codec, members, options.get("create"))
        return self._patch(keyspace, key, patch, given(options, PatchOptions))

    def patch(
        self,
        keyspace: KeyspaceLike[Any],
        key: Key,
        operations: Sequence[Mapping[str, Any]],
        **options: Unpack[PatchOptions],
    ) -> Self:
        return self._patch(
            keyspace, key, encode_patch(keyspace.codec, operations), given(options, PatchOptions)
        )

    def send(self, **options: Unpack[CallOptions]) -> list[Any]:
        """Returns the result of each operation, in order. A `deadline_ms` applies to the whole call.

        Raises `BatchError` if any has failed. The others are not undone. A batch can be sent once.
        """
        checked = given(options, CallOptions)
        self._check_open()
        self._is_sent = True
        return _Sender(self._transport, checked).send(self._entries, lambda entry: entry)

    def _patch(self, keyspace: KeyspaceLike[Any], key: Key, patch: Patch, options: dict[str, Any]) -> Self:
        def parse(row: dict[str, Any]) -> Patched[Any]:
            item = parse_item(name, row, keyspace.codec, outcome="unknown") if "base64" in row else None
            return Patched(row["revision"], row.get("replayed", False), item, row.get("existed", True))

        name, members = to_bytes(key), patch_step(keyspace.name, key, patch, options)
        self._write(keyspace, key, members, options | {"return_existed": True}, parse)
        if "returning" in options:
            # A document could displace the results of other writes, so it gets a request of its own.
            self._entries[-1].shared["alone"] = len(self._entries)
        return self

    def _write(
        self,
        keyspace: KeyspaceLike[Any],
        key: Key,
        members: dict[str, Any],
        options: dict[str, Any],
        parse: Callable[[dict[str, Any]], Any],
    ) -> Self:
        condition_headers(options)
        if "context" in options:
            raise bad_request("a write with a context cannot be part of a batch")
        members |= {name: options[name] for name in _CONDITIONS if name in options}
        if "parameters" in options:
            members |= encode_parameters(options["parameters"])
        if "fence" in options:
            members["fence"] = fence_members(options["fence"])
        shared = present(
            **{name: options.get(name) for name in ("consistency", "min_revision", "deadline_ms")}
        )
        shared["has_own_key"] = "idempotency_key" in options
        own_key = options.get("idempotency_key")
        identity = b'"%b"' % secrets.token_hex(16).encode() if own_key is None else encode_json(own_key)
        name, plain = (keyspace.name, to_bytes(key)), encode_json(members)
        text = b'%b,"idempotency_key":%b}' % (plain[:-1], identity)
        return self._add(keyspace, _Operation(text, name=name, step=plain, shared=shared, parse=parse))

    def _add(self, keyspace: KeyspaceLike[Any], entry: _Operation) -> Self:
        self._check_open()
        if keyspace._transport is not self._transport:
            raise bad_request("the keyspace belongs to another client")
        if "deadline_ms" in entry.shared:
            raise bad_request("the deadline of a batch is an option of send")
        if not entry.name[1]:
            raise HoldfastError("HF_KEY_INVALID", "the key is empty")
        self._entries.append(entry)
        return self

    def _check_open(self) -> None:
        if self._is_sent:
            raise bad_request("a batch is sent once")


def send_many[T](
    transport: Transport,
    source: BulkInput[T],
    add: Callable[[Batch, T], object],
    options: dict[str, Any],
) -> list[Any]:
    """Sends one operation for each item of the source, which `add` adds to a batch when its turn has come."""
    batch = Batch(transport)

    def encode(item: T) -> _Operation:
        add(batch, item)
        return batch._entries.pop()

    return _Sender(transport, options).send(source, encode)


def put_many(
    keyspace: KeyspaceLike[Any], pairs: BulkInput[Any], each: dict[str, Any], options: dict[str, Any]
) -> list[Any]:
    """Many puts with plain options `each` share a transaction, with one idempotency key and one record."""
    batch, codec, shared = Batch(keyspace._transport), keyspace.codec, {"has_own_key": False}
    is_json = codec is JSON or isinstance(codec, ModelCodec)
    are_members = is_json and each.keys() <= {"ttl_ms"}
    sender = _Sender(keyspace._transport, options, each if each.keys() <= _PLAIN_PUT_OPTIONS else None)

    def expand(key: Key, encoded: tuple[bytes, bool]) -> _Operation:
        batch._write(
            keyspace, key, encoded_put_step(keyspace.name, key, codec, encoded, each), each, parse_written
        )
        return batch._entries.pop()

    def encode(pair: Any) -> _Operation:
        if not isinstance(pair, tuple | list) or len(pair) != 2:
            raise bad_request("each entry of set_many must be a pair of a key and a value")
        key = pair[0]
        data, is_patch = encoded = encode_put(codec, pair[1], keyspace.name, each)
        if not (are_members and sender.combines and isinstance(key, str) and key) or is_patch:
            return expand(key, encoded)
        name, text = (keyspace.name, to_bytes(key)), b"%b:%b" % (encode_json(key), data)
        return _Operation(
            text, name=name, shared=shared, parse=parse_written, expand=partial(expand, key, encoded)
        )

    return sender.send(pairs, encode)


class _Sender:
    """Sends the operations of one call, in requests whose size follows the window."""

    def __init__(
        self, transport: Transport, options: dict[str, Any], put_options: dict[str, Any] | None = None
    ) -> None:
        """With `put_options`, all operations are puts with these options, and can share a transaction."""
        self._transport = transport
        self.combines = put_options is not None
        self._expiry = expiry_headers(put_options or {})
        self._call: BulkCall[_Operation] = BulkCall(options, transport)
        # The keys with a write whose outcome is unknown.
        self._uncertain: set[tuple[str, bytes]] = set()

    def send(self, source: BulkInput[T], encode: Callable[[T], _Operation]) -> list[Any]:
        return self._call.run(source, encode, self._limits, self._send_group)

    def _limits(self) -> Callable[[int, int], bool]:
        cost = self._transport.flow.group_cost()
        return lambda count, size: (
            count <= _REQUEST_OPERATIONS_MAX and size <= min(_REQUEST_BYTES_MAX, cost - count * KEY_COST)
        )

    def _send_group(self, group: list[_Operation]) -> None:
        requests = deque(_divide(group))
        while requests:
            due = []
            for entry in requests.popleft():
                if entry.is_write and entry.name in self._uncertain:
                    # The earlier write could still arrive, and overtake this one.
                    entry.result = HoldfastError("HF_CANCELLED", "an earlier write of the key is uncertain")
                else:
                    due.append(entry)
            for again in reversed(self._send_request(due)) if due else ():
                requests.appendleft(again)
                for entry in again:
                    entry.result = UNSENT
            self._uncertain |= {
                entry.name
                for entry in due
                if isinstance(entry.result, HoldfastError) and entry.result.outcome == "unknown"
            }

    def _send_request(self, entries: list[_Operation]) -> list[list[_Operation]]:
        """Gives each entry a result, and returns the requests that some of them still need.

        Raises an error that the rest of the call would meet too, or that has outlasted its retries.
        """
        if self.combines and len(entries) >= _COMBINED_PUTS_MIN and self._send_transaction(entries):
            return []
        _expand(entries)
        first = entries[0]
        # Each write has its own idempotency key, so it can be repeated in any other request.
        request = Request("POST", "/v1/batch", "repeatable" if first.is_write else "read", first.shared)
        request.headers["content-type"] = "application/json"
        request.sends_repeated_since = request.has_write_window = first.is_write
        call = _BatchCall(
            self._call.prepare(with_read_options(request)), entries, self._transport.deadline_ms
        )
        try:
            self._transport.run(call)
        except HoldfastError as error:
            left = call.left
            for entry in left:
                entry.result = error
            if error.code not in _OF_THE_REQUEST:
                raise
            if len(left) > 1 and error.outcome == "not_applied":
                return [left[: len(left) // 2], left[len(left) // 2 :], call.displaced]
            return [call.displaced]
        if call.left:
            raise max((entry.result for entry in call.left), key=rank_failure)
        return [call.displaced]

    def _send_transaction(self, entries: list[_Operation]) -> bool:
        """False if the cluster refuses it. The puts are then sent separately, for an outcome of each."""
        request = Request("POST", "/v1/transactions", "recorded", keys=len(entries))
        if all(entry.expand for entry in entries):
            request.path = resource_path(entries[0].name[0], "keys")
            request.body = b"{%b}" % b",".join(entry.text for entry in entries)
            request.headers |= self._expiry
        else:
            _expand(entries)
            request.body = b'{"then":[%b]}' % b",".join(entry.step for entry in entries)
        request.headers["content-type"] = "application/json"
        request.sends_repeated_since = True
        self._call.prepare(request)
        try:
            response = self._transport.send(request, shapes.REVISION)
        except HoldfastError as error:
            if error.outcome == "not_applied" and not error.retryable and error.code != "HF_CANCELLED":
                # The cause is likely to affect later requests too: invalid rows, or a leaderless keyspace.
                self.combines = False
                return False
            for entry in entries:
                entry.result = error
            raise
        written = parse_written({"revision": response.json["revision"], "replayed": response.replayed})
        for entry in entries:
            entry.result = written
        return True


class _BatchCall(Call):
    """One request of a bulk call. Each attempt has the operations that are `left`."""

    def __init__(self, request: Request, entries: list[_Operation], default_deadline_ms: int) -> None:
        self.displaced: list[_Operation] = []
        self._keep(request, entries)
        super().__init__(request, self.shape, default_deadline_ms)
        if entries[0].is_write and not entries[0].shared["has_own_key"]:
            self.headers["holdfast-idempotency-window"] = idempotency_window(self.deadline_ms)

    def take(self, response: Response) -> list[HoldfastError]:
        again = []
        for entry, row in zip(self.left, response.json["results"], strict=True):
            entry.maybe_applied |= self.has_copy
            if (failure := _settle(entry, row)) is None:
                continue
            if failure.code == "HF_BATCH_TOO_LARGE" and not entry.is_write and entry is not self.left[0]:
                # The response had no room for the value. Each one has room for its first.
                self.displaced.append(entry)
            elif failure.retryable:
                again.append(entry)
        self._keep(self.request, again)
        return [entry.result for entry in again]

    def _keep(self, request: Request, entries: list[_Operation]) -> None:
        self.left, self.shape = entries, {"results": (shapes.OUTCOME,) * len(entries)}
        request.body = b'{"details":true,"operations":[%b]}' % b",".join(entry.text for entry in entries)
        request.keys = len(entries)


def _expand(entries: list[_Operation]) -> None:
    for entry in entries:
        if entry.expand is not None:
            operation, entry.expand = entry.expand(), None
            entry.text, entry.step = operation.text, operation.step


def _settle(entry: _Operation, row: dict[str, Any]) -> HoldfastError | None:
    """Stores the result of one attempt, and returns it if it is an error."""
    if "problem" in row:
        error = parse_problem(row["problem"], 1000 * row.get("retry_after", 0))
    elif row["status"] == 404 and not entry.is_write:
        error = HoldfastError("HF_KEY_NOT_FOUND", "the key has no value")
    else:
        try:
            entry.result = entry.parse(row)
            return None
        except KeyError, HoldfastError:
            error = protocol_error("a result of the batch is malformed")
    if entry.expected is not None and error.code == entry.expected[0]:
        entry.result = entry.expected[1](error)
        return None
    error.outcome = final_outcome("recorded" if entry.is_write else "read", error, entry.maybe_applied)
    entry.maybe_applied |= error.outcome != "not_applied"
    entry.result = error
    return error


def _divide(entries: list[_Operation]) -> list[list[_Operation]]:
    """The requests, in order. None has a written key twice, so a retry cannot reorder its operations."""
    written = {entry.name for entry in entries if entry.is_write}
    seen: Counter[tuple[str, bytes]] = Counter()
    groups: dict[tuple[int, str], list[_Operation]] = defaultdict(list)
    for entry in entries:
        groups[seen[entry.name], repr(entry.shared)].append(entry)
        seen[entry.name] += entry.name in written
    return [groups[group] for group in sorted(groups, key=lambda group: group[0])]
