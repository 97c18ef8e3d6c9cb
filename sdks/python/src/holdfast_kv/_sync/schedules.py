# Generated from _async/schedules.py by generate.py. Do not edit.
"""Schedules. docs/guide/schedules.md describes their expressions and guarantees."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any, Literal, Unpack

from .. import _shapes as shapes
from .._errors import HoldfastError
from .._options import CallOptions, given
from .._protocol import Request, present, resource_path
from .._results import Schedule, from_json
from .pagination import Rows
from .transport import Transport


class Schedules:
    """The schedules of a keyspace. Each enqueues exactly one message for every occurrence."""

    def __init__(self, transport: Transport, keyspace: str) -> None:
        self._transport = transport
        self._keyspace = keyspace

    def put(
        self,
        name: str,
        *,
        cron: str,
        queue: str,
        time_zone: str | None = None,
        body: Any = None,
        priority: int | None = None,
        group: str | None = None,
        max_attempts: int | None = None,
        backoff_ms: int | None = None,
        catch_up_ms: int | None = None,
        overlap: Literal["allow", "skip"] | None = None,
        owner_key: str | None = None,
        **options: Unpack[CallOptions],
    ) -> Schedule:
        """Creates or replaces a schedule. The same definition again changes nothing.

        Args:
            cron: Five fields from the minute to the day of the week, or a macro such as `@daily`.
            time_zone: A name of the IANA database. Defaults to `UTC`.
            body: The body of every message, at most 16 KiB as JSON.
            catch_up_ms: Occurrences that are later than this after an outage are skipped. Defaults to a day.
            overlap: With `skip`, an occurrence is skipped while the last message is waiting or in flight.
            owner_key: The API key that gets the schedule: its id for an administrator of the cluster, and
                otherwise the whole key. Defaults to the caller.
        """
        members = present(
            cron=cron,
            queue=queue,
            time_zone=time_zone,
            body=body,
            priority=priority,
            group=group,
            max_attempts=max_attempts,
            backoff_ms=backoff_ms,
            catch_up_ms=catch_up_ms,
            overlap=overlap,
            owner_key=owner_key,
        )
        request = Request("PUT", self._path(name), "unrepeatable", given(options, CallOptions), body=members)
        request.recognizes_copies = True
        return _to_schedule((self._transport.send(request, shapes.SCHEDULE)).json)

    def get(self, name: str, **options: Unpack[CallOptions]) -> Schedule | None:
        """Returns a schedule with its last and next occurrences, or None if there is none."""
        request = Request("GET", self._path(name), "read", given(options, CallOptions))
        try:
            return _to_schedule((self._transport.send(request, shapes.SCHEDULE)).json)
        except HoldfastError as error:
            if error.code == "HF_SCHEDULE_NOT_FOUND":
                return None
            raise

    def delete(self, name: str, **options: Unpack[CallOptions]) -> bool:
        """Returns whether the schedule existed. Its messages stay in their queue."""
        request = Request("DELETE", self._path(name), "unrepeatable", given(options, CallOptions))
        request.recognizes_copies = True
        return bool((self._transport.send(request, shapes.SCHEDULE_DELETED)).json["deleted"])

    def pause(self, name: str, **options: Unpack[CallOptions]) -> Schedule:
        """Skips its occurrences until it is resumed, even if it is put again."""
        return _to_schedule(self._act(name, "pause", shapes.SCHEDULE, options))

    def resume(self, name: str, **options: Unpack[CallOptions]) -> Schedule:
        """Continues with the next occurrence in the future."""
        return _to_schedule(self._act(name, "resume", shapes.SCHEDULE, options))

    def run(self, name: str, **options: Unpack[CallOptions]) -> str:
        """Enqueues one additional message now, even during a pause, and returns its id.

        Raises `HF_CONFLICT` if `overlap` is `skip` and the last message is unfinished.
        """
        return str((self._act(name, "run", shapes.SCHEDULE_RUN, options))["id"])

    def _act(self, name: str, action: str, shape: shapes.Shape, options: CallOptions) -> Any:
        request = Request("POST", f"{self._path(name)}:{action}", "unrepeatable", given(options, CallOptions))
        request.recognizes_copies = True
        return (self._transport.send(request, shape)).json

    def _path(self, *names: str) -> str:
        return resource_path(self._keyspace, "schedules", *names)

    def _page(self, prefix: str, options: dict[str, Any], after: str) -> tuple[list[Schedule], str | None]:
        query = present(prefix=prefix or None, after=after or None)
        request = Request("GET", self._path(), "read", options, query)
        page = (self._transport.send(request, shapes.SCHEDULES)).json
        return [_to_schedule(each) for each in page["schedules"]], page.get("next")

    def list(self, *, prefix: str = "", **options: Unpack[CallOptions]) -> Iterator[Schedule]:
        """Iterates over the schedules in the order of their names."""
        return Rows(partial(self._page, prefix, given(options, CallOptions)), "")


def _to_schedule(members: dict[str, Any]) -> Schedule:
    skipped = members.get("skipped")
    return from_json(Schedule, members | {"skipped": skipped and (skipped["from_ms"], skipped["until_ms"])})
