# Generated from _async/migrations.py by generate.py. Do not edit.
"""Migrations, which a gateway applies. docs/guide/migrations.md describes their files."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from typing import Any, Unpack

from .. import _shapes as shapes
from .._arguments import checks_arguments
from .._codecs import encode_json
from .._declarations import Comparison, Question, ViolationCount, to_sent_keyspaces
from .._errors import HoldfastError, parse_problem, protocol_error
from .._generated import responses
from .._generated.results import Migration
from .._migration_files import DEFAULT_KEYSPACE, MigrationSource, find_records_keyspace, read_files
from .._options import CallOptions, given
from .._protocol import Request, parse_object, present, resource_path
from .._results import MigrationEvent, from_json
from .._retries import backoff_ms, now_ms
from .transport import Transport, logger

# A run is repeated until it has made no progress for so many default deadlines.
_RETRY_DEADLINES = 6


@checks_arguments
class Migrations:
    """The history of migrations. The client's `migrate` applies them."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    def list(
        self, *, keyspace: str = DEFAULT_KEYSPACE, **options: Unpack[CallOptions]
    ) -> Sequence[Migration]:
        """The migrations that have begun, in the order of their numbers. `keyspace` has their records."""
        path = resource_path(keyspace, "migrations")
        return self._send(Request("GET", path, "read", given(options, CallOptions)))

    def status(
        self,
        source: MigrationSource = "migrations",
        *,
        accept_edit: bool = False,
        **options: Unpack[CallOptions],
    ) -> Sequence[Migration]:
        """Like `list`, with the pending files. Raises `HF_BAD_REQUEST` if an applied file has changed."""
        body = {"files": read_files(source), "accept_edit": accept_edit}
        path = _to_path(body, "status")
        return self._send(Request("POST", path, "read", given(options, CallOptions), body=body))

    def resolve(
        self,
        source: MigrationSource = "migrations",
        *,
        applied: Sequence[int] = (),
        pending: Sequence[int] = (),
        partial: Sequence[int] = (),
        **options: Unpack[CallOptions],
    ) -> Sequence[Migration]:
        """Marks migrations by their numbers, as after a restore, and returns the state of all.

        It runs no statement, and raises `HF_CONFLICT` unless every migration in doubt is marked.

        Args:
            applied: The data have their effects, so they will not run.
            pending: The data lack their effects, so they will run from their first statement.
            partial: The data match their checkpoints, so they will continue there.
        """
        body = {
            "files": read_files(source),
            "applied": [*applied],
            "pending": [*pending],
            "partial": [*partial],
        }
        path = _to_path(body, "resolution")
        return self._send(Request("POST", path, "unrepeatable", given(options, CallOptions), body=body))

    def compare(
        self,
        keyspaces: Mapping[str, Any],
        source: MigrationSource = "migrations",
        *,
        name: str | None = None,
        drop: Sequence[str] = (),
        rename: Mapping[str, str] | None = None,
        count_violations: bool = False,
        **options: Unpack[CallOptions],
    ) -> Comparison:
        """Compares a `Declaration` with the migrations and the cluster, and returns the next files.

        It changes and writes nothing. docs/reference/models.md has the rules.

        Args:
            name: The description in the names of the new files.
            drop: The subjects of the questions whose answer is a drop.
            rename: The new names of fields, by the subjects of their questions.
            count_violations: Check the rows against each changed schema, for up to half of the deadline.
        """
        body = present(
            files=read_files(source),
            keyspaces=to_sent_keyspaces(keyspaces),
            name=name,
            drop=[*drop],
            rename=[{"subject": subject, "to": to} for subject, to in (rename or {}).items()],
            count_violations=count_violations,
        )
        path = _to_path(body, "comparison")
        request = Request("POST", path, "read", given(options, CallOptions), body=body, steps=2)
        found = (self._transport.send(request, responses.COMPARE_DECLARATION)).json
        return Comparison(
            found["obstacles"],
            found["differences"],
            [from_json(ViolationCount, count) for count in found["violations"]],
            [from_json(Question, question) for question in found["questions"]],
            {file["name"]: file["text"] for file in found["files"]},
        )

    def _send(self, request: Request) -> Sequence[Migration]:
        response = self._transport.send(request, responses.LIST_MIGRATIONS)
        return [from_json(Migration, migration) for migration in response.json["migrations"]]


class MigrationRun:
    """Follows the events of a run. It lasts as long as its request, and a repeated request continues it."""

    def __init__(
        self,
        transport: Transport,
        members: dict[str, Any],
        on_event: Callable[[MigrationEvent], object] | None,
    ) -> None:
        self._transport = transport
        path, headers = _to_path(members), {"content-type": "application/json"}
        self._request = Request("POST", path, "repeatable", {}, {}, headers, encode_json(members))
        self._on_event = on_event
        self._applied = 0
        self._has_run = False
        self._last_progress = b""
        self._failures = 0

    def follow(self) -> int:
        """Returns the number of migrations that were reported as applied."""
        failing_since_ms = 0.0
        while (error := self._attempt()) is not None:
            if not self._failures:
                failing_since_ms = now_ms()
            self._has_run |= error.outcome != "not_applied"
            limit_ms = self._transport.deadline_ms * (_RETRY_DEADLINES if self._has_run else 1)
            delay_ms = error.retry_after_ms + backoff_ms(self._failures)
            is_final = error.code in ("HF_LOCK_BUSY", "HF_CONFLICT") or not error.retryable
            if (
                is_final and error.code != "HF_LOCK_NOT_HELD"
            ) or now_ms() + delay_ms > failing_since_ms + limit_ms:
                raise error
            logger.info("continuing the migrations after %s", error)
            self._failures += 1
            self._transport.closed.wait(delay_ms)
        return self._applied

    def _attempt(self) -> HoldfastError | None:
        """Returns the error that has ended the request. One of `on_event` is raised."""
        with closing(self._transport.events(self._request, self._transport.deadline_ms)) as stream:
            while True:
                try:
                    message = next(stream, None)
                except HoldfastError as error:
                    return error
                if message is None:
                    detail = "the stream has ended before the run"
                    return HoldfastError("HF_CONNECTION_LOST", detail, outcome="unknown", retryable=True)
                self._has_run = True
                if message.event == "result":
                    return None
                if message.event == "end":
                    return parse_problem(_parse(message.data, shapes.PROBLEM))
                self._hear(message.event, message.data)

    def _hear(self, kind: str, data: bytes) -> None:
        if kind == "waiting":
            event = MigrationEvent("waiting", None)
        # Each attempt reports the checkpoint at which it begins, even if it then fails there.
        elif kind in ("progress", "applied") and data != self._last_progress:
            self._last_progress, self._failures = data, 0
            self._applied += kind == "applied"
            migration = from_json(Migration, _parse(data, {"version": int, "file": str, "state": str}))
            event = MigrationEvent("applied" if kind == "applied" else "progress", migration)
        else:
            return
        if self._on_event is not None:
            self._on_event(event)


def _to_path(body: Mapping[str, Any], *action: str) -> str:
    return resource_path(find_records_keyspace(body["files"]), "migrations", *action)


def _parse(data: bytes, shape: shapes.Shape) -> dict[str, Any]:
    members = parse_object(data)
    if members is None or not shapes.has_shape(members, shape):
        raise protocol_error("the stream of the migrations has a malformed event")
    return members
