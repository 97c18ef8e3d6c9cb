"""`python -m holdfast_kv migrate …`, with the arguments and the output of `holdfast migrate`."""

import argparse
import dataclasses
import json
import os
import re
import sys
import time
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any

from ._errors import HoldfastError
from ._file_text import read_text
from ._generate_commands import add_generate_commands
from ._generated.results import Migration
from ._results import MigrationEvent
from ._sync.client import Client
from ._terminal import escape_terminal

_PROGRESS_SECONDS = 5
_UNITS_MS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}


def main(argv: Sequence[str] | None = None) -> int:
    """Returns 0, 1 after an error, or 130 after an interruption. Wrong arguments exit with 2."""
    parser = argparse.ArgumentParser(prog="python -m holdfast_kv", allow_abbrev=False)
    commands = parser.add_subparsers(required=True, metavar="command")
    subcommands = _add_migrate(commands)
    words = list(sys.argv[1:] if argv is None else argv)
    # argparse has no default subcommand.
    if words[:1] == ["migrate"] and not {*words[1:2]} & {*subcommands, "-h", "--help"}:
        words.insert(1, "apply")
    args = parser.parse_args(words)
    try:
        with Client(args.url, token=_read_token(args), ca=args.ca, deadline_ms=args.deadline_ms) as db:
            args.run(db, args)
    except (HoldfastError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    return 0


def _add_migrate(commands: Any) -> Sequence[str]:
    """Returns the names of its subcommands. Each sets `run`, which gets a client and the arguments."""
    migrate = commands.add_parser("migrate", help="apply the numbered SQL files of a directory")
    subcommands = migrate.add_subparsers(required=True, metavar="command")

    apply = _add_command(
        subcommands, "apply", "apply the pending files, each once and in order (the default)"
    )
    apply.add_argument(
        "--dry-run", action="store_true", help="show the state of the files, but change nothing"
    )
    apply.add_argument("--to", type=int, metavar="NUMBER", help="apply no file with a higher number")
    apply.add_argument(
        "--on-request", action="store_true", help="also apply the files that wait for a request"
    )
    apply.add_argument(
        "--wait", type=_parse_duration, metavar="TIME", help="longest wait for another run: 30s"
    )
    apply.add_argument("--accept-edit", action="store_true", help="continue a statement that was edited")
    apply.set_defaults(run=_apply)

    resolve = _add_command(
        subcommands, "resolve", "mark migrations as applied or pending, as after a restore"
    )
    for mark, meaning in {
        "applied": "the data have their effects; such as 1-4,7",
        "pending": "the data lack their effects, so they will run",
        "partial": "the data match their checkpoints, so they will continue",
    }.items():
        resolve.add_argument(
            f"--{mark}", type=_parse_ranges, action="extend", default=[], metavar="NUMBERS", help=meaning
        )
    resolve.set_defaults(run=_resolve)
    add_generate_commands(partial(_add_command, subcommands))
    return list(subcommands.choices)


def _add_command(subcommands: Any, name: str, summary: str) -> argparse.ArgumentParser:
    """A subcommand for a directory of migrations."""
    parser: argparse.ArgumentParser = subcommands.add_parser(
        name, help=summary, description=summary, allow_abbrev=False
    )
    parser.add_argument("directory", nargs="?", default="migrations", help="default: migrations")
    _add_connection(parser)
    return parser


def _add_connection(parser: argparse.ArgumentParser) -> None:
    url = os.environ.get("HOLDFAST_URL") or "http://127.0.0.1:7700"
    parser.add_argument("-u", "--url", default=url, help="http(s)://host:port[,…] of gateways (HOLDFAST_URL)")
    parser.add_argument("--token", help="bearer token; other users can see it here, so prefer HOLDFAST_TOKEN")
    parser.add_argument("--token-file", help="file with the bearer token (HOLDFAST_TOKEN_FILE)")
    parser.add_argument("--ca", help="authority of the certificates of HTTPS servers (HOLDFAST_CA_FILE)")
    parser.add_argument("--deadline-ms", type=int, default=5000, help="longest wait of one request")
    parser.add_argument("--json", action="store_true", help="print JSON")


def _read_token(args: argparse.Namespace) -> str | None:
    from_environment = os.environ.get("HOLDFAST_TOKEN"), os.environ.get("HOLDFAST_TOKEN_FILE")
    for token, file in ((args.token, args.token_file), from_environment):
        if token or file:
            # During a rotation, the file also has the other token.
            return token or read_text(Path(file or "")).strip().partition("\n")[0].strip()
    return None


def _apply(db: Client, args: argparse.Namespace) -> None:
    common = {"accept_edit": args.accept_edit}
    if args.dry_run:
        return _print_states(db.migrations.status(args.directory, **common), args.json)
    printer = _EventPrinter(args.json)
    applied = db.migrate(
        args.directory, to=args.to, on_request=args.on_request, wait_ms=args.wait, on_event=printer, **common
    )
    if args.json:
        return None
    if not applied:
        print("nothing to apply")
    for migration in () if args.on_request else db.migrations.status(args.directory, **common):
        if migration.on_request and migration.state != "applied":
            print(f"{migration.file} waits for --on-request")
    return None


def _resolve(db: Client, args: argparse.Namespace) -> None:
    states = db.migrations.status(args.directory, accept_edit=True)

    def expand(ranges: list[tuple[int, int]]) -> list[int]:
        inner = [one.version for one in states for first, last in ranges if first < one.version < last]
        return [*inner, *(end for ends in ranges for end in ends)]

    states = db.migrations.resolve(
        args.directory,
        applied=expand(args.applied),
        pending=expand(args.pending),
        partial=expand(args.partial),
    )
    _print_states(states, args.json)


def _parse_ranges(text: str) -> list[tuple[int, int]]:
    ranges = []
    for part in text.split(","):
        match = re.fullmatch(r"([0-9]+)(?:-([0-9]+))?", part)
        if match is None or int(match[1]) > int(match[2] or match[1]):
            raise argparse.ArgumentTypeError("expected numbers and ranges, such as 1-4,7")
        ranges.append((int(match[1]), int(match[2] or match[1])))
    return ranges


def _parse_duration(text: str) -> int:
    match = re.fullmatch(r"([0-9]+)(ms|s|m|h|d)", text)
    if match is None:
        raise argparse.ArgumentTypeError("expected a time such as 500ms, 30s or 5m")
    return int(match[1]) * _UNITS_MS[match[2]]


def _print_states(states: Sequence[Migration], as_json: bool) -> None:
    if as_json:
        members = [dataclasses.asdict(one).items() for one in states]
        print(json.dumps([{name: value for name, value in one if value is not None} for one in members]))
        return
    rows = [("migration", "state", "applied")]
    rows += [(one.file, _describe_state(one), one.applied_at or "") for one in states]
    widths = [max(len(row[column]) for row in rows) for column in (0, 1)]
    for file, state, applied_at in rows:
        print(f"{file:{widths[0]}}  {state:{widths[1]}}  {applied_at}".rstrip())


def _describe_state(one: Migration) -> str:
    parts = [
        f"in doubt ({', '.join(one.restored or ())})" if one.state == "in_doubt" else one.state,
        f"{one.changed} rows changed" if one.progress else "",
        "on request" if one.on_request and one.state != "applied" else "",
        "has a gap" if one.todo else "",
        "failed" if one.failure else "",
    ]
    return ", ".join(filter(None, parts))


class _EventPrinter:
    def __init__(self, as_json: bool) -> None:
        self._as_json = as_json
        self._printed_at = time.monotonic()

    def __call__(self, event: MigrationEvent) -> None:
        if (one := event.migration) is None:
            print("following another run, which has the lock", file=sys.stderr)
        elif event.kind == "applied" and self._as_json:
            print(json.dumps({"version": one.version, "file": one.file, "changed": one.changed}), flush=True)
        elif event.kind == "applied":
            rows = f", {one.changed} {'row' if one.changed == 1 else 'rows'} changed" if one.changed else ""
            print(f"{one.file} applied{rows}", flush=True)
        elif (
            one.progress and one.progress["total"] and time.monotonic() > self._printed_at + _PROGRESS_SECONDS
        ):
            self._printed_at = time.monotonic()
            place = "statement {statement}: {scanned} of about {total} rows read".format(**one.progress)
            print(f"{one.file}, {place}, {one.changed} changed", file=sys.stderr)


if __name__ == "__main__":
    sys.stdout, sys.stderr = escape_terminal(sys.stdout), escape_terminal(sys.stderr)
    sys.exit(main())
