# Generated from _async/batch.py by generate.py. Do not edit.
"""Many independent operations in few requests."""

from __future__ import annotations

import secrets
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol, Self, TypeVar, Unpack

from .. import _shapes as shapes
from .._callbacks import Builder
from .._codecs import Codec, encode_json, snapshot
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
    condition_headers,
    encode_merge_patch,
    expiry_members,
    fence_members,
    idempotency_window,
    parse_item,
    parse_written,
    patch_step,
    present,
    put_step,
    require_condition,
    step,
    to_bytes,
    with_read_options,
)
from .._results import Counted, Patched, Swapped, batch_error
from .._retries import backoff_ms, final_outcome, now_ms
from .transport import Transport

T = TypeVar("T")

_OPERATIONS_MAX = 65_536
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
_CONDITIONS = ("if_revision", "if_absent", "if_exists", "where", "parameters", "return_existed")


class KeyspaceLike(Protocol[T]):
    """The part of a keyspace that a batch uses. Pass the result of `Client.keyspace`."""

    _transport: Transport
    name: str
    codec: Codec[T]


@dataclass
class _Entry:
    name: tuple[str, bytes]
    text: bytes
    is_write: bool
    # The options that a request takes once for all its operations.
    shared: dict[str, Any]
    parse: Callable[[dict[str, Any]], Any]
    # The error that is a result of this operation, and its conversion.
    expected: tuple[str, Callable[[HoldfastError], Any]] | None = None
    maybe_applied: bool = False
    result: Any = None


class Batch(Builder):
    """Up to 65,536 operations that are sent in few requests. This is not a transaction.

    Each operation takes the options of the `Keyspace` method of its name, and has the same result. Those on
    one key run in the order in which they were added, and all others in any order.
    """

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._entries: list[_Entry] = []

    def __len__(self) -> int:
        return len(self._entries)

    def get(self, keyspace: KeyspaceLike[Any], key: Key, **options: Unpack[ReadOptions]) -> Self:
        checked, name, codec = given(options, ReadOptions), to_bytes(key), keyspace.codec
        text = encode_json(step("get", keyspace.name, key))
        entry = _Entry((keyspace.name, name), text, False, checked, lambda row: parse_item(name, row, codec))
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
        return self._patch("merge", keyspace, key, encode_merge_patch(members), given(options, PatchOptions))

    def patch(
        self,
        keyspace: KeyspaceLike[Any],
        key: Key,
        operations: Sequence[Mapping[str, Any]],
        **options: Unpack[PatchOptions],
    ) -> Self:
        return self._patch("patch", keyspace, key, encode_json(operations), given(options, PatchOptions))

    def send(self, **options: Unpack[CallOptions]) -> list[Any]:
        """Returns the result of each operation, in order. The deadline applies to each request.

        Raises `BatchError` if any has failed. The others are not undone. A batch can be sent once.
        """
        checked = given(options, CallOptions)
        self._check_open()
        self._is_sent = True
        uncertain: set[tuple[str, bytes]] = set()
        outage: HoldfastError | None = None
        for entries in _divide(self._entries):
            due = []
            for entry in entries:
                if outage is not None:
                    entry.result = HoldfastError(outage.code, f"not sent after: {outage.detail}")
                elif entry.is_write and entry.name in uncertain:
                    # The earlier write could still arrive, and overtake this one.
                    entry.result = HoldfastError("HF_CANCELLED", "an earlier write of the key is uncertain")
                else:
                    due.append(entry)
            if due:
                outage = self._send(due, checked)
            uncertain |= {
                entry.name
                for entry in due
                if isinstance(entry.result, HoldfastError) and entry.result.outcome == "unknown"
            }
        results = [entry.result for entry in self._entries]
        if any(isinstance(result, HoldfastError) for result in results):
            raise batch_error(results, [entry.is_write for entry in self._entries])
        return results

    def _send(self, entries: list[_Entry], options: dict[str, Any]) -> HoldfastError | None:
        """Gives each entry its result. Returns the error of a request that was retried in vain."""
        first = entries[0]
        deadline_ms = options.get("deadline_ms", self._transport.deadline_ms)
        # Each write has its own idempotency key, so it can be repeated in any other request.
        request = Request("POST", "/v1/batch", "repeatable" if first.is_write else "read")
        request.options = first.shared | options
        request.headers["content-type"] = "application/json"
        request.sends_repeated_since = request.has_write_window = first.is_write
        if first.is_write and not first.shared["has_own_key"]:
            request.headers["holdfast-idempotency-window"] = idempotency_window(deadline_ms)
        with_read_options(request)
        ends_ms, failures = None, 0
        while True:
            request.body = b'{"details":true,"operations":[%b]}' % b",".join(each.text for each in entries)
            try:
                response = self._transport.send(request, {"results": (shapes.OUTCOME,) * len(entries)})
            except HoldfastError as error:
                if len(entries) > 1 and error.code in _OF_THE_REQUEST and error.outcome == "not_applied":
                    for half in (entries[: len(entries) // 2], entries[len(entries) // 2 :]):
                        self._send(half, options)
                    return None
                for entry in entries:
                    entry.result = error
                return error if error.retryable else None
            ends_ms = ends_ms or response.began_ms + 0.9 * deadline_ms
            left, delay_ms = [], backoff_ms(failures)
            for entry, row in zip(entries, response.json["results"], strict=True):
                entry.maybe_applied |= response.has_copy
                if (failure := _settle(entry, row)) is None:
                    continue
                if failure.code == "HF_BATCH_TOO_LARGE" and not entry.is_write and entry is not entries[0]:
                    # The response had no room for the value. Each one has room for its first.
                    left.append(entry)
                elif failure.retryable and now_ms() + delay_ms + failure.retry_after_ms < ends_ms:
                    self._transport.note_failure(request, failure)
                    delay_ms = max(delay_ms, failure.retry_after_ms)
                    left.append(entry)
            if not left:
                return None
            entries, failures = left, failures + 1
            self._transport.closed.wait(delay_ms)

    def _patch(
        self, op: str, keyspace: KeyspaceLike[Any], key: Key, patch: bytes, options: dict[str, Any]
    ) -> Self:
        def parse(row: dict[str, Any]) -> Patched[Any]:
            item = parse_item(name, row, keyspace.codec, outcome="unknown") if "base64" in row else None
            return Patched(row["revision"], row.get("replayed", False), item, row.get("existed", True))

        name, members = to_bytes(key), patch_step(op, keyspace.name, key, patch, options)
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
        members |= snapshot({name: options[name] for name in _CONDITIONS if name in options})
        members["idempotency_key"] = options.get("idempotency_key", secrets.token_hex(16))
        if "fence" in options:
            members["fence"] = fence_members(options["fence"])
        shared = present(
            **{name: options.get(name) for name in ("consistency", "min_revision", "deadline_ms")}
        )
        shared["has_own_key"] = "idempotency_key" in options
        return self._add(
            keyspace, _Entry((keyspace.name, to_bytes(key)), encode_json(members), True, shared, parse)
        )

    def _add(self, keyspace: KeyspaceLike[Any], entry: _Entry) -> Self:
        self._check_open()
        if keyspace._transport is not self._transport:
            raise bad_request("the keyspace belongs to another client")
        if "deadline_ms" in entry.shared:
            raise bad_request("the deadline of a batch is an option of send")
        if not entry.name[1]:
            raise HoldfastError("HF_KEY_INVALID", "the key is empty")
        if len(self._entries) == _OPERATIONS_MAX:
            raise HoldfastError("HF_BATCH_TOO_LARGE", f"a batch has at most {_OPERATIONS_MAX:,} operations")
        self._entries.append(entry)
        return self

    def _check_open(self) -> None:
        if self._is_sent:
            raise bad_request("a batch is sent once")


def _settle(entry: _Entry, row: dict[str, Any]) -> HoldfastError | None:
    """Stores the result of one attempt, and returns it if it is an error."""
    if "problem" in row:
        error = parse_problem(row["problem"], 1000 * row.get("retry_after", 0))
    elif row["status"] == 404 and not entry.is_write:
        error = HoldfastError("HF_KEY_NOT_FOUND", "the key has no value")
    else:
        try:
            entry.result = entry.parse(row)
            return None
        except (KeyError, HoldfastError):
            error = protocol_error("a result of the batch is malformed")
    if entry.expected is not None and error.code == entry.expected[0]:
        entry.result = entry.expected[1](error)
        return None
    error.outcome = final_outcome("recorded" if entry.is_write else "read", error, entry.maybe_applied)
    entry.maybe_applied |= error.outcome != "not_applied"
    entry.result = error
    return error


def _divide(entries: list[_Entry]) -> Iterator[list[_Entry]]:
    """The requests, in order. None has a written key twice, so a retry cannot reorder its operations."""
    written = {entry.name for entry in entries if entry.is_write}
    seen: Counter[tuple[str, bytes]] = Counter()
    groups: dict[tuple[int, str], list[_Entry]] = defaultdict(list)
    for entry in entries:
        groups[seen[entry.name], repr(entry.shared)].append(entry)
        seen[entry.name] += entry.name in written
    for group in sorted(groups, key=lambda group: group[0]):
        request: list[_Entry] = []
        size = 0
        for entry in groups[group]:
            if request and (
                len(request) == _REQUEST_OPERATIONS_MAX or size + len(entry.text) > _REQUEST_BYTES_MAX
            ):
                yield request
                request, size = [], 0
            request.append(entry)
            size += len(entry.text) + 1
        yield request
