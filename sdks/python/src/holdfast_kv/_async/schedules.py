"""Schedules. docs/guide/schedules.md describes their expressions and guarantees."""

from collections.abc import AsyncIterator
from functools import partial
from typing import Any, Unpack

from .. import _shapes as shapes
from .._arguments import checks_arguments
from .._errors import HoldfastError
from .._generated import responses
from .._options import CallOptions, ScheduleOptions, given, split
from .._protocol import Request, present, resource_path
from .._results import Schedule, from_json
from .pagination import AsyncRows
from .transport import AsyncTransport


@checks_arguments
class AsyncSchedules:
    """The schedules of a keyspace. Each enqueues exactly one message for every occurrence."""

    def __init__(self, transport: AsyncTransport, keyspace: str) -> None:
        self._transport = transport
        self._keyspace = keyspace

    async def put(self, name: str, **options: Unpack[ScheduleOptions]) -> Schedule:
        """Creates or replaces a schedule. The same definition again changes nothing."""
        call, members = split(options, ScheduleOptions)
        request = Request("PUT", self._path(name), "unrepeatable", call, body=members)
        request.recognizes_copies = True
        return _to_schedule((await self._transport.send(request, responses.GET_QUEUE_SCHEDULE)).json)

    async def get(self, name: str, **options: Unpack[CallOptions]) -> Schedule | None:
        """Returns a schedule with its last and next occurrences, or None if there is none."""
        request = Request("GET", self._path(name), "read", given(options, CallOptions))
        try:
            return _to_schedule((await self._transport.send(request, responses.GET_QUEUE_SCHEDULE)).json)
        except HoldfastError as error:
            if error.code == "HF_SCHEDULE_NOT_FOUND":
                return None
            raise

    async def delete(self, name: str, **options: Unpack[CallOptions]) -> bool:
        """Returns whether the schedule existed. Its messages stay in their queue."""
        request = Request("DELETE", self._path(name), "unrepeatable", given(options, CallOptions))
        request.recognizes_copies = True
        return bool((await self._transport.send(request, responses.DELETE_QUEUE_SCHEDULE)).json["deleted"])

    async def pause(self, name: str, **options: Unpack[CallOptions]) -> Schedule:
        """Skips its occurrences until it is resumed, even if it is put again."""
        return _to_schedule(await self._act(name, "pause", responses.GET_QUEUE_SCHEDULE, options))

    async def resume(self, name: str, **options: Unpack[CallOptions]) -> Schedule:
        """Continues with the next occurrence in the future."""
        return _to_schedule(await self._act(name, "resume", responses.GET_QUEUE_SCHEDULE, options))

    async def run(self, name: str, **options: Unpack[CallOptions]) -> str:
        """Enqueues one additional message now, even during a pause, and returns its id.

        Raises `HF_CONFLICT` if `overlap` is `skip` and the last message is unfinished.
        """
        return str((await self._act(name, "run", responses.RUN_QUEUE_SCHEDULE, options))["id"])

    async def _act(self, name: str, action: str, shape: shapes.Shape, options: CallOptions) -> Any:
        request = Request("POST", f"{self._path(name)}:{action}", "unrepeatable", given(options, CallOptions))
        request.recognizes_copies = True
        return (await self._transport.send(request, shape)).json

    def _path(self, *names: str) -> str:
        return resource_path(self._keyspace, "schedules", *names)

    async def _page(
        self, prefix: str, options: dict[str, Any], after: str
    ) -> tuple[list[Schedule], str | None]:
        query = present(prefix=prefix or None, after=after or None)
        request = Request("GET", self._path(), "read", options, query)
        page = (await self._transport.send(request, responses.LIST_QUEUE_SCHEDULES)).json
        return [_to_schedule(each) for each in page["schedules"]], page.get("next")

    def list(self, *, prefix: str = "", **options: Unpack[CallOptions]) -> AsyncIterator[Schedule]:
        """Iterates over the schedules in the order of their names."""
        return AsyncRows(partial(self._page, prefix, given(options, CallOptions)), "")


def _to_schedule(members: dict[str, Any]) -> Schedule:
    skipped = members.get("skipped")
    return from_json(Schedule, members | {"skipped": skipped and (skipped["from_ms"], skipped["until_ms"])})
