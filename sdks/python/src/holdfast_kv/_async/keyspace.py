"""Operations on the keys of one keyspace."""

from collections.abc import AsyncIterator, Iterable, Mapping, Sequence
from typing import Any, NamedTuple, NoReturn, TypeVar, Unpack, overload

from .. import _shapes as shapes
from .._arguments import checks_arguments
from .._asyncio_runtime import BulkInput
from .._codecs import Codec, encode_put, for_keyspace, to_codec
from .._errors import HoldfastError, bad_request
from .._generated import responses
from .._options import (
    Bounds,
    ChangeOptions,
    CountOptions,
    DeleteManyOptions,
    DeleteOptions,
    DeleteRangeOptions,
    IncrementOptions,
    Key,
    PatchOptions,
    ReadOptions,
    ScanOptions,
    SetManyOptions,
    SetOptions,
    SwapOptions,
    given,
)
from .._protocol import (
    EXACT_VALUES,
    PAGE_ROWS_MAX,
    Lane,
    Request,
    bounds_query,
    key_request,
    listing_request,
    parse_item,
    parse_key,
    parse_written,
    positive,
    present,
    require_condition,
    resource_path,
    to_bytes,
    with_read_options,
)
from .._results import ConcurrentValues, Counted, Item, Page, Patched, RangeDeletionError, Swapped, Written
from .._updates import Patch, encode_patch, encode_update
from .batch import put_many, send_many
from .feeds import AsyncFeeds
from .pagination import AsyncRows
from .queue import AsyncQueue
from .schedules import AsyncSchedules
from .transport import AsyncTransport
from .watch import AsyncWatch

U = TypeVar("U")
K = TypeVar("K", bound=Key)

_COUNT_KEYS_MAX = 1_000_000


def _no_value(_: object) -> NoReturn:
    raise ValueError("the scan has keys_only")


_KEYS_ONLY: Codec[Any] = Codec("a value", _no_value, _no_value)


def _split_many(options: Mapping[str, Any], kind: type) -> tuple[dict[str, Any], dict[str, Any]]:
    """The options of a bulk call, and those of each of its operations."""
    each = given(options, kind)
    return present(deadline_ms=each.pop("deadline_ms", None)), each


@checks_arguments
class AsyncKeyspace[T]:
    """The keys of a keyspace, with values of the type `T`.

    A key is text or bytes, 1 to 4,096 bytes long, and a value has at most 1 MiB. All methods raise
    `HoldfastError`. A write whose condition does not hold raises `HF_PRECONDITION_FAILED`, except in
    `compare_and_set`.
    """

    def __init__(self, transport: AsyncTransport, name: str, codec: Codec[T]) -> None:
        self._transport = transport
        self.name = name
        self.codec = for_keyspace(codec, name)
        self.feeds: AsyncFeeds = AsyncFeeds(transport, name)
        self.schedules: AsyncSchedules = AsyncSchedules(transport, name)

    def with_model(self, model: type[U] | Codec[U]) -> AsyncKeyspace[U]:
        """The same keyspace with values of another type."""
        return AsyncKeyspace(self._transport, self.name, to_codec(model))

    @overload
    def queue(self, name: str) -> AsyncQueue[Any]: ...
    @overload
    def queue(self, name: str, model: type[U]) -> AsyncQueue[U]: ...
    def queue(self, name: str, model: Any = Any) -> AsyncQueue[Any]:
        """A queue of this keyspace, like `Client.queue`."""
        return AsyncQueue(self._transport, self.name, name, model)

    async def get(self, key: Key, **options: Unpack[ReadOptions]) -> Item[T] | None:
        """Reads a key, linearizably by default. Returns None if it has no value."""
        return await self._get(key, given(options, ReadOptions))

    async def _get(self, key: Key, options: dict[str, Any], lane: Lane | None = None) -> Item[T] | None:
        request = key_request("GET", self.name, key, options)
        request.lane = lane
        try:
            response = await self._transport.send(request, shapes.REVISION)
        except HoldfastError as error:
            if error.code == "HF_KEY_NOT_FOUND":
                return None
            raise
        row = response.details | {"content_type": response.headers.get("content-type")}
        return parse_item(to_bytes(key), row, self.codec, response.content)

    async def get_many(self, keys: BulkInput[Key], **options: Unpack[ReadOptions]) -> list[Item[T] | None]:
        """Reads any number of keys in few requests, and returns their results in order.

        Each is read separately, so the results are not a snapshot. Raises `BatchError` if a read fails.
        """
        call, each = _split_many(options, ReadOptions)
        return await send_many(self._transport, keys, lambda batch, key: batch.get(self, key, **each), call)

    async def get_concurrent(self, key: Key, **options: Unpack[ReadOptions]) -> ConcurrentValues[T]:
        """All values of a key, in a leaderless keyspace that keeps concurrent ones.

        There, `get` raises `HF_CONCURRENT_VALUES` if a key has several. Replace them with the `context`.
        """
        request = key_request("GET", self.name, key, given(options, ReadOptions))
        request.headers |= EXACT_VALUES
        request.accepts = (300, 404)
        response = await self._transport.send(request, {"values?": [shapes.ROW], "code?": str})
        name, details = to_bytes(key), response.details
        if response.status == 404:
            if response.json.get("code") != "HF_KEY_NOT_FOUND":
                raise HoldfastError(
                    response.json.get("code", "HF_NOT_FOUND"), response.json.get("detail", "")
                )
            values = []
        elif response.status == 300:
            values = [parse_item(name, row, self.codec) for row in response.json["values"]]
        else:
            row = details | {"content_type": response.headers.get("content-type")}
            values = [parse_item(name, row, self.codec, response.content)]
        return ConcurrentValues(values, details.get("context"))

    async def set(self, key: Key, value: T, **options: Unpack[SetOptions]) -> Written:
        """Writes a value, and returns when it is on the disks of a majority."""
        return await self._put(key, value, given(options, SetOptions))

    async def set_many(
        self, entries: Mapping[K, T] | BulkInput[tuple[K, T]], **options: Unpack[SetManyOptions]
    ) -> list[Written]:
        """Writes any number of entries in few requests. Of those with the same key, the last one wins.

        This is not a transaction: others can be written although one fails. That raises `BatchError`.
        The entries are read as fast as the cluster takes them, so do not change them during the call.
        """
        call, each = _split_many(options, SetManyOptions)
        pairs: BulkInput[Any] = entries.items() if isinstance(entries, Mapping) else entries
        return await put_many(self, pairs, each, call)

    async def compare_and_set(self, key: Key, value: T, **options: Unpack[SwapOptions]) -> Swapped:
        """Writes a value if `if_revision`, `if_absent` or `if_exists` holds. A mismatch is not an error."""
        checked = require_condition(given(options, SwapOptions))
        try:
            return Swapped(True, (await self._put(key, value, checked)).revision)
        except HoldfastError as error:
            if error.code == "HF_PRECONDITION_FAILED":
                return Swapped(False, error.revision or 0)
            raise

    async def delete(self, key: Key, **options: Unpack[DeleteOptions]) -> Written:
        """Deletes a key. Without a condition, it is not an error if the key has no value."""
        checked = {"return_existed": True} | given(options, DeleteOptions)
        response = await self._transport.send(key_request("DELETE", self.name, key, checked), shapes.REVISION)
        return parse_written(response.details)

    async def delete_many(self, keys: BulkInput[Key], **options: Unpack[DeleteManyOptions]) -> list[Written]:
        """Deletes any number of keys in few requests, and returns their results in order.

        Each is deleted separately, so this is not a transaction. Raises `BatchError` if a deletion fails.
        """
        call, each = _split_many(options, DeleteManyOptions)
        return await send_many(
            self._transport, keys, lambda batch, key: batch.delete(self, key, **each), call
        )

    async def delete_range(self, *, limit: int | None = None, **options: Unpack[DeleteRangeOptions]) -> int:
        """Deletes the keys within the bounds, or the first `limit` of them, and returns their number.

        Only `prefix=""` selects all keys. Each step of 1,000 keys is atomic, but the whole is not: after a
        `RangeDeletionError`, call it again.
        """
        checked = given(options, DeleteRangeOptions, conditions=("prefix", "start", "end"))
        if "end" in checked and not checked["end"]:
            raise bad_request("the end of a range deletion must not be empty")
        if "prefix" not in checked and not checked.get("start") and "end" not in checked:
            raise bad_request('delete_range needs a prefix, a start or an end; prefix="" deletes all keys')
        left = None if limit is None else positive("limit", limit)
        deleted, cursor = 0, None
        while True:
            size = min(PAGE_ROWS_MAX, left - deleted) if left else PAGE_ROWS_MAX
            query = bounds_query(checked) | present(limit=size, cursor=cursor)
            request = Request("DELETE", resource_path(self.name, "keys"), "recorded", checked, query)
            request.sends_repeated_since = request.has_write_window = True
            try:
                page = (await self._transport.send(with_read_options(request), responses.DELETE_KEYS)).json
            except HoldfastError as error:
                if not deleted:
                    raise
                detail = f"{deleted} keys were deleted; call again for the rest: {error.detail}"
                failure = RangeDeletionError(error.code, detail, outcome="unknown", retryable=error.retryable)
                failure.deleted = deleted
                raise failure from error
            deleted, cursor = deleted + int(page["deleted"]), page.get("cursor")
            if cursor is None or deleted == left:
                return deleted

    async def increment(self, key: Key, delta: int = 1, **options: Unpack[IncrementOptions]) -> Counted:
        """Adds to a counter, which begins at 0. `ttl_ms` applies only when this creates the counter."""
        request = key_request("POST", self.name, key, given(options, IncrementOptions), ":increment")
        request.body = {"delta": delta}
        response = await self._transport.send(request, shapes.COUNTED)
        return Counted(response.json["revision"], response.replayed, response.json["value"])

    async def change(
        self,
        key: Key,
        *,
        add: Iterable[str] = (),
        remove: Iterable[str] = (),
        **options: Unpack[ChangeOptions],
    ) -> Written:
        """Changes a set of strings, in a leaderless keyspace whose values are sets."""
        request = key_request("POST", self.name, key, given(options, ChangeOptions), ":change")
        request.kind, request.sends_repeated_since = "repeatable", False
        request.body = {"add": list(add), "remove": list(remove)}
        return parse_written((await self._transport.send(request, shapes.REVISION)).details)

    async def update(self, key: Key, members: dict[str, Any], **options: Unpack[PatchOptions]) -> Patched[T]:
        """Merges members into a document (RFC 7396). A member that is None is removed.

        With a model, it replaces whole top-level fields instead, and None is stored as null. A dict for a
        nested model needs all the fields of that model, and so does an update with `create`.
        """
        checked = given(options, PatchOptions)
        return await self._patch(key, encode_update(self.codec, members, checked.get("create")), checked)

    async def patch(
        self, key: Key, operations: Sequence[Mapping[str, Any]], **options: Unpack[PatchOptions]
    ) -> Patched[T]:
        """Applies a JSON Patch (RFC 6902), or `increment`, `add_to_set` and `remove_from_set`."""
        return await self._patch(key, encode_patch(self.codec, operations), given(options, PatchOptions))

    async def page(
        self, *, limit: int = 100, cursor: str | None = None, **options: Unpack[ScanOptions]
    ) -> Page[T]:
        """Reads up to `limit` rows, at most 1,000. To continue, pass the same options and the cursor."""
        return await self._page(limit, cursor, given(options, ScanOptions))

    async def _page(
        self, limit: int, cursor: str | None, options: dict[str, Any], lane: Lane | None = None
    ) -> Page[T]:
        request = listing_request(self.name, options, limit=limit, cursor=cursor)
        request.lane = lane
        page = (await self._transport.send(request, shapes.PAGE)).json
        codec = _KEYS_ONLY if options.get("keys_only") else self.codec
        rows = [parse_item(parse_key(row), row, codec) for row in page["rows"]]
        return Page(rows, page.get("cursor"), page.get("revision"))

    def scan(
        self, *, limit: int | None = None, page_size: int = PAGE_ROWS_MAX, **options: Unpack[ScanOptions]
    ) -> AsyncScan[T]:
        """Iterates over the rows in the order of their keys. Pages are loaded on demand."""
        given(options, ScanOptions)
        return AsyncScan(self, limit, positive("page_size", page_size), options)

    async def count(self, *, limit: int | None = None, **options: Unpack[CountOptions]) -> int:
        """Counts the keys within the bounds, at one revision. It stops at `limit`."""
        checked = given(options, CountOptions)
        total, cursor = 0, None
        while True:
            # Without a limit, the gateway would continue to the end, beyond the deadline of this request.
            left = (
                _COUNT_KEYS_MAX if limit is None else min(_COUNT_KEYS_MAX, positive("limit", limit) - total)
            )
            request = listing_request(self.name, checked, count_only=True, cursor=cursor, limit=left)
            page = (await self._transport.send(request, shapes.COUNT)).json
            total, cursor = total + page["count"], page.get("cursor")
            if cursor is None or total == limit:
                return int(total)

    def watch(
        self,
        *,
        key: Key | None = None,
        from_revision: int | None = None,
        progress: bool = False,
        **bounds: Unpack[Bounds],
    ) -> AsyncWatch[T]:
        """Follows the changes after a revision, or from now on. Use the result in a `with` statement.

        It covers one `key`, or the keys within the bounds. With `progress`, events of that type report the
        revision up to which there are no further changes.
        """
        checked = given(bounds, Bounds)
        if key is not None:
            if checked:
                raise bad_request("key cannot be combined with prefix, start or end")
            if not to_bytes(key):
                raise HoldfastError("HF_KEY_INVALID", "the key is empty")
            checked = {"key": key}
        return AsyncWatch(self._transport, self.name, self.codec, checked, from_revision, progress)

    async def _put(self, key: Key, value: T, options: dict[str, Any]) -> Written:
        request = key_request("PUT", self.name, key, options)
        request.headers["content-type"] = options.get("content_type", self.codec.content_type)
        request.body, is_patch = encode_put(self.codec, value, self.name, options)
        request.query |= present(patch=is_patch or None)
        response = await self._transport.send(request, shapes.REVISION)
        return parse_written(response.details)

    async def _patch(self, key: Key, patch: Patch, options: dict[str, Any]) -> Patched[T]:
        request = key_request("PATCH", self.name, key, options)
        kind = "merge" if patch[0] == "merge" else "json"
        request.headers |= {"content-type": f"application/{kind}-patch+json", **EXACT_VALUES}
        request.query |= present(**{"create": options.get("create"), "return": options.get("returning")})
        request.body = patch[1]
        response = await self._transport.send(request, shapes.ROW)
        result = response.json
        item = (
            parse_item(to_bytes(key), result, self.codec, outcome="unknown") if "base64" in result else None
        )
        return Patched(result["revision"], response.replayed, item, response.details.get("existed", True))


class _Position(NamedTuple):
    cursor: str | None
    rows_left: int | None


class AsyncScan[T]:
    """The rows of a listing, all at one revision. It fails with `HF_COMPACTED` after the retention window."""

    def __init__(
        self, keyspace: AsyncKeyspace[T], limit: int | None, page_size: int, options: ScanOptions
    ) -> None:
        self._keyspace = keyspace
        self._limit = None if limit is None else positive("limit", limit)
        self._page_size = page_size
        self._options = options
        self._revision: int | None = None

    @property
    def revision(self) -> int:
        """The revision of the rows, from which a watch can continue. It is known after the first page."""
        if self._revision is None:
            raise bad_request("the scan has no revision before its first page, or in a leaderless keyspace")
        return self._revision

    def __aiter__(self) -> AsyncIterator[Item[T]]:
        return AsyncRows(self._load, _Position(None, self._limit))

    async def _load(self, position: _Position) -> tuple[list[Item[T]], _Position | None]:
        cursor, left = position
        limit = min(self._page_size, left or self._page_size)
        page = await self._keyspace.page(limit=limit, cursor=cursor, **self._options)
        self._revision = page.revision
        if left is not None:
            left = max(0, left - len(page.rows))
        return page.rows, None if page.cursor is None or left == 0 else _Position(page.cursor, left)

    async def all(self) -> list[Item[T]]:
        return [row async for row in self]
