"""Operations on the keys of one keyspace."""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping, Sequence
from typing import Any, Generic, NamedTuple, TypeVar, Unpack

from .. import _shapes as shapes
from .._codecs import Codec, encode_json, encode_value
from .._errors import HoldfastError, bad_request
from .._options import (
    Bounds,
    CountOptions,
    DeleteOptions,
    IncrementOptions,
    Key,
    PatchOptions,
    ReadOptions,
    ScanOptions,
    SetOptions,
    SwapOptions,
    given,
)
from .._protocol import (
    EXACT_VALUES,
    PAGE_ROWS_MAX,
    encode_merge_patch,
    key_request,
    listing_request,
    parse_item,
    parse_key,
    positive,
    present,
    to_bytes,
)
from .._results import Counted, Item, Page, Patched, Swapped, Written
from .feeds import AsyncFeeds
from .pagination import AsyncRows
from .schedules import AsyncSchedules
from .transport import AsyncTransport
from .watch import AsyncWatch

T = TypeVar("T")


class AsyncKeyspace(Generic[T]):
    """The keys of a keyspace, with values of the type `T`.

    A key is text or bytes, 1 to 4,096 bytes long, and a value has at most 1 MiB. All methods raise
    `HoldfastError`. A write whose condition does not hold raises `HF_PRECONDITION_FAILED`, except in
    `compare_and_set`.
    """

    def __init__(self, transport: AsyncTransport, name: str, codec: Codec[T]) -> None:
        self._transport = transport
        self.name = name
        self.codec = codec
        self.feeds = AsyncFeeds(transport, name)
        self.schedules = AsyncSchedules(transport, name)

    async def get(self, key: Key, **options: Unpack[ReadOptions]) -> Item[T] | None:
        """Reads a key, linearizably by default. Returns None if it has no value."""
        try:
            response = await self._transport.send(
                key_request("GET", self.name, key, given(options, ReadOptions)), shapes.REVISION
            )
        except HoldfastError as error:
            if error.code == "HF_KEY_NOT_FOUND":
                return None
            raise
        row = {
            "revision": response.json["revision"],
            "content_type": response.headers.get("content-type"),
            "expires_at": response.headers.get("holdfast-expires-at"),
        }
        return parse_item(to_bytes(key), row, self.codec, response.content)

    async def set(self, key: Key, value: T, **options: Unpack[SetOptions]) -> Written:
        """Writes a value, and returns when it is on the disks of a majority."""
        return await self._put(key, value, given(options, SetOptions))

    async def compare_and_set(self, key: Key, value: T, **options: Unpack[SwapOptions]) -> Swapped:
        """Writes a value if `if_revision`, `if_absent` or `if_exists` holds. A mismatch is not an error."""
        checked = given(options, SwapOptions)
        if not any(name.startswith("if_") for name in checked):
            raise bad_request("compare_and_set needs if_revision, if_absent or if_exists")
        try:
            return Swapped(True, (await self._put(key, value, checked)).revision)
        except HoldfastError as error:
            if error.code == "HF_PRECONDITION_FAILED":
                return Swapped(False, error.revision or 0)
            raise

    async def delete(self, key: Key, **options: Unpack[DeleteOptions]) -> Written:
        """Deletes a key. Without a condition, it is not an error if the key has no value."""
        response = await self._transport.send(
            key_request("DELETE", self.name, key, given(options, DeleteOptions)), shapes.REVISION
        )
        return Written(response.json["revision"], response.replayed)

    async def increment(self, key: Key, delta: int = 1, **options: Unpack[IncrementOptions]) -> Counted:
        """Adds to a counter, which begins at 0. `ttl_ms` applies only when this creates the counter."""
        request = key_request("POST", self.name, key, given(options, IncrementOptions), ":increment")
        request.body = {"delta": delta}
        response = await self._transport.send(request, shapes.COUNTED)
        return Counted(response.json["revision"], response.replayed, response.json["value"])

    async def update(self, key: Key, members: dict[str, Any], **options: Unpack[PatchOptions]) -> Patched[T]:
        """Merges members into a document (RFC 7396). A member that is None is removed."""
        return await self._patch(key, "merge", encode_merge_patch(members), given(options, PatchOptions))

    async def patch(
        self, key: Key, operations: Sequence[Mapping[str, Any]], **options: Unpack[PatchOptions]
    ) -> Patched[T]:
        """Applies a JSON Patch (RFC 6902), with the further operations of docs/guide/patches.md."""
        return await self._patch(key, "json", encode_json(operations), given(options, PatchOptions))

    async def page(
        self, *, limit: int = 100, cursor: str | None = None, **options: Unpack[ScanOptions]
    ) -> Page[T]:
        """Reads up to `limit` rows, at most 1,000. To continue, pass the same options and the cursor."""
        request = listing_request(self.name, given(options, ScanOptions), limit=limit, cursor=cursor)
        page = (await self._transport.send(request, shapes.PAGE)).json
        rows = [parse_item(parse_key(row), row, self.codec) for row in page["rows"]]
        return Page(rows, page.get("cursor"), page.get("revision"))

    def scan(
        self, *, limit: int | None = None, page_size: int = PAGE_ROWS_MAX, **options: Unpack[ScanOptions]
    ) -> AsyncScan[T]:
        """Iterates over the rows in the order of their keys. Pages are loaded on demand."""
        given(options, ScanOptions)
        return AsyncScan(self, limit, positive("page_size", page_size), options)

    async def count(self, **options: Unpack[CountOptions]) -> int:
        """Counts the keys within the bounds, at one revision."""
        checked = given(options, CountOptions)
        total, cursor = 0, None
        while True:
            request = listing_request(self.name, checked, count_only=True, cursor=cursor)
            page = (await self._transport.send(request, shapes.COUNT)).json
            total, cursor = total + page["count"], page.get("cursor")
            if cursor is None:
                return int(total)

    def watch(self, *, from_revision: int | None = None, **bounds: Unpack[Bounds]) -> AsyncWatch[T]:
        """Follows the changes after a revision, or from now on. Use the result in a `with` statement."""
        return AsyncWatch(self._transport, self.name, self.codec, given(bounds, Bounds), from_revision)

    async def _put(self, key: Key, value: T, options: dict[str, Any]) -> Written:
        request = key_request("PUT", self.name, key, options)
        request.headers["content-type"] = self.codec.content_type
        request.body = encode_value(self.codec, value)
        response = await self._transport.send(request, shapes.REVISION)
        return Written(response.json["revision"], response.replayed)

    async def _patch(self, key: Key, kind: str, body: bytes, options: dict[str, Any]) -> Patched[T]:
        request = key_request("PATCH", self.name, key, options)
        request.headers |= {"content-type": f"application/{kind}-patch+json", **EXACT_VALUES}
        request.query |= present(**{"create": options.get("create"), "return": options.get("returning")})
        request.body = body
        response = await self._transport.send(request, shapes.ROW)
        result = response.json
        item = (
            parse_item(to_bytes(key), result, self.codec, outcome="unknown") if "base64" in result else None
        )
        return Patched(result["revision"], response.replayed, item)


class _Position(NamedTuple):
    cursor: str | None
    rows_left: int | None


class AsyncScan(Generic[T]):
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
