# Generated from _async/feeds.py by generate.py. Do not edit.
"""Change feeds. docs/guide/feeds.md describes their events and guarantees."""

from collections.abc import Iterator
from functools import partial
from typing import Any, Unpack

from .._arguments import checks_arguments
from .._errors import HoldfastError
from .._generated import responses
from .._generated.results import Feed
from .._options import CallOptions, FeedOptions, RestartOptions, given, split
from .._protocol import Request, present, resource_path
from .._results import from_json
from .pagination import Rows
from .transport import Transport


@checks_arguments
class Feeds:
    """The change feeds of a keyspace. Each adds one message to a queue for every change."""

    def __init__(self, transport: Transport, keyspace: str) -> None:
        self._transport = transport
        self._keyspace = keyspace

    def put(self, name: str, **options: Unpack[FeedOptions]) -> Feed:
        """Creates a feed, or changes its limits. It needs the role `admin`.

        With `omit_unchanged`, a write of the same value has no event. A failed feed stays failed.
        Raises `HF_CONFLICT` if it exists with another `queue`, `prefix`, `where` or `include_existing`.
        """
        call, body = split(options, FeedOptions)
        request = Request("PUT", self._path(name), "unrepeatable", call, body=body)
        request.recognizes_copies = True
        return from_json(Feed, (self._transport.send(request, responses.GET_FEED)).json)

    def restart(self, name: str, **options: Unpack[RestartOptions]) -> Feed:
        """Starts a failed feed again at the present, without the changes that it has missed.

        `include_existing` defaults to the definition of the feed. It needs the role `admin`.
        Raises `HF_FEED_NOT_FOUND`, or `HF_CONFLICT` if the feed has not failed.
        """
        path = f"{self._path(name)}:restart"
        call, body = split(options, RestartOptions)
        request = Request("POST", path, "unrepeatable", call, body=body)
        request.recognizes_copies = True
        return from_json(Feed, (self._transport.send(request, responses.GET_FEED)).json)

    def get(self, name: str, **options: Unpack[CallOptions]) -> Feed | None:
        """Returns the definition and the state of a feed, or None if there is none."""
        request = Request("GET", self._path(name), "read", given(options, CallOptions))
        try:
            return from_json(Feed, (self._transport.send(request, responses.GET_FEED)).json)
        except HoldfastError as error:
            if error.code == "HF_FEED_NOT_FOUND":
                return None
            raise

    def delete(self, name: str, **options: Unpack[CallOptions]) -> bool:
        """Returns whether the feed existed. Its messages stay in their queue."""
        request = Request("DELETE", self._path(name), "unrepeatable", given(options, CallOptions))
        request.recognizes_copies = True
        return bool((self._transport.send(request, responses.DELETE_FEED)).json["deleted"])

    def _path(self, *names: str) -> str:
        return resource_path(self._keyspace, "feeds", *names)

    def _page(self, options: dict[str, Any], after: str) -> tuple[list[Feed], str | None]:
        request = Request("GET", self._path(), "read", options, present(after=after or None))
        page = (self._transport.send(request, responses.LIST_FEEDS)).json
        return [from_json(Feed, feed) for feed in page["feeds"]], page.get("next")

    def list(self, **options: Unpack[CallOptions]) -> Iterator[Feed]:
        """Iterates over the feeds in the order of their names."""
        return Rows(partial(self._page, given(options, CallOptions)), "")
