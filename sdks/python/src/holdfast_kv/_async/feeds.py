"""Change feeds. docs/guide/feeds.md describes their events and guarantees."""

from __future__ import annotations

from collections.abc import AsyncIterator
from functools import partial
from typing import Any, Unpack

from .. import _shapes as shapes
from .._errors import HoldfastError
from .._options import CallOptions, given
from .._protocol import Request, present, resource_path
from .._results import Feed, from_json
from .pagination import AsyncRows
from .transport import AsyncTransport


class AsyncFeeds:
    """The change feeds of a keyspace. Each adds one message to a queue for every change."""

    def __init__(self, transport: AsyncTransport, keyspace: str) -> None:
        self._transport = transport
        self._keyspace = keyspace

    async def put(
        self,
        name: str,
        *,
        queue: str,
        prefix: str | None = None,
        where: str | None = None,
        include_existing: bool | None = None,
        omit_unchanged: bool | None = None,
        max_backlog: int | None = None,
        max_lag_ms: int | None = None,
        max_attempts: int | None = None,
        backoff_ms: int | None = None,
        **options: Unpack[CallOptions],
    ) -> Feed:
        """Creates a feed, or changes its limits. It needs the role `admin`.

        With `omit_unchanged`, a write of the same value has no event. A failed feed stays failed.
        Raises `HF_CONFLICT` if it exists with another `queue`, `prefix`, `where` or `include_existing`.
        """
        body = present(
            queue=queue,
            prefix=prefix,
            where=where,
            include_existing=include_existing,
            omit_unchanged=omit_unchanged,
            max_backlog=max_backlog,
            max_lag_ms=max_lag_ms,
            max_attempts=max_attempts,
            backoff_ms=backoff_ms,
        )
        request = Request("PUT", self._path(name), "unrepeatable", given(options, CallOptions), body=body)
        request.recognizes_copies = True
        return from_json(Feed, (await self._transport.send(request, shapes.FEED)).json)

    async def restart(
        self, name: str, *, include_existing: bool | None = None, **options: Unpack[CallOptions]
    ) -> Feed:
        """Starts a failed feed again at the present, without the changes that it has missed.

        `include_existing` defaults to the definition of the feed. It needs the role `admin`.
        Raises `HF_FEED_NOT_FOUND`, or `HF_CONFLICT` if the feed has not failed.
        """
        path, body = f"{self._path(name)}:restart", present(include_existing=include_existing)
        request = Request("POST", path, "unrepeatable", given(options, CallOptions), body=body)
        request.recognizes_copies = True
        return from_json(Feed, (await self._transport.send(request, shapes.FEED)).json)

    async def get(self, name: str, **options: Unpack[CallOptions]) -> Feed | None:
        """Returns the definition and the state of a feed, or None if there is none."""
        request = Request("GET", self._path(name), "read", given(options, CallOptions))
        try:
            return from_json(Feed, (await self._transport.send(request, shapes.FEED)).json)
        except HoldfastError as error:
            if error.code == "HF_FEED_NOT_FOUND":
                return None
            raise

    async def delete(self, name: str, **options: Unpack[CallOptions]) -> bool:
        """Returns whether the feed existed. Its messages stay in their queue."""
        request = Request("DELETE", self._path(name), "unrepeatable", given(options, CallOptions))
        request.recognizes_copies = True
        return bool((await self._transport.send(request, shapes.FEED_DELETED)).json["deleted"])

    def _path(self, *names: str) -> str:
        return resource_path(self._keyspace, "feeds", *names)

    async def _page(self, options: dict[str, Any], after: str) -> tuple[list[Feed], str | None]:
        request = Request("GET", self._path(), "read", options, present(after=after or None))
        page = (await self._transport.send(request, shapes.FEEDS)).json
        return [from_json(Feed, feed) for feed in page["feeds"]], page.get("next")

    def list(self, **options: Unpack[CallOptions]) -> AsyncIterator[Feed]:
        """Iterates over the feeds in the order of their names."""
        return AsyncRows(partial(self._page, given(options, CallOptions)), "")
