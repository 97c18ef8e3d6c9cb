"""The connections of one client in one process."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

import httpx

from .._errors import HoldfastError

_IDLE_MAX = 32
# These arise only at known points, where httpx cleans up after itself.
_ORDERLY = (httpx.RequestError, httpx.InvalidURL, HoldfastError, GeneratorExit, asyncio.CancelledError)


class AsyncConnections:
    """Lends each request an HTTP client of its own, which keeps one connection alive.

    An exception from a signal handler, such as `KeyboardInterrupt`, can arise anywhere in an HTTP client,
    and leave its thread lock held. That client is never called again, not even to close it, and no other
    request shares it. This class takes no lock, for the same reason.

    There is no limit, with which long polls and watches could keep a lock from being renewed.
    """

    def __init__(self, create: Callable[[], httpx.AsyncClient]) -> None:
        self._create = create
        self._idle: list[httpx.AsyncClient] = []
        self._open: set[httpx.AsyncClient] = set()
        self._is_closed = False

    @asynccontextmanager
    async def borrow(self) -> AsyncIterator[httpx.AsyncClient]:
        try:
            http = self._idle.pop()
        except IndexError:
            http = self._create()
        is_intact = False
        try:
            self._open.add(http)
            yield http
            is_intact = True
        except _ORDERLY:
            is_intact = True
            raise
        finally:
            if is_intact and not self._is_closed and len(self._idle) < _IDLE_MAX:
                self._idle.append(http)
            else:
                self._open.discard(http)
                if is_intact:
                    await http.aclose()

    async def close(self) -> None:
        self._is_closed = True
        for http in list(self._open):
            await http.aclose()
