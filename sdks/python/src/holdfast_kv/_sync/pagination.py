# Generated from _async/pagination.py by generate.py. Do not edit.
"""Iterates over the rows of paginated responses."""

from collections import deque
from collections.abc import Callable, Iterable
from typing import Any, Self

from .._protocol import Request, present
from .._shapes import Shape
from .._thread_runtime import Returns
from .transport import Transport


class Rows[T, P]:
    """Continues where it was after an error or a cancellation, whereas a generator would end silently.

    `load` returns the rows at a position, and the next position, which is None after the last page.
    """

    def __init__(self, load: Callable[[P], Returns[tuple[Iterable[T], P | None]]], first: P) -> None:
        self._load = load
        # One attribute, so that an interrupt cannot separate the rows from their position.
        self._page: tuple[deque[T], P | None] = (deque(), first)

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        while not (page := self._page)[0]:
            if page[1] is None:
                raise StopIteration
            rows, position = self._load(page[1])
            # Another task can have loaded the same page meanwhile.
            if self._page is page:
                self._page = (deque(rows), position)
        return page[0].popleft()


def list_all(
    transport: Transport,
    path: str,
    member: str,
    shape: Shape,
    options: dict[str, Any],
    sizes: bool = False,
) -> list[dict[str, Any]]:
    """The items of all pages of a listing that continues with `next` and `after`."""
    items, after = [], None
    while True:
        query = present(limit=1000, after=after, sizes="true" if sizes else None)
        request = Request("GET", path, "read", options, query, steps=2 if sizes else 1)
        page = (transport.send(request, {member: [shape]})).json
        items += page[member]
        if (after := page.get("next")) is None:
            return items
