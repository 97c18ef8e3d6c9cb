"""`migrate new` and `migrate check`: compare the declaration with the migrations and the cluster."""

import argparse
import dataclasses
import importlib
import json
import re
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ._declarations import Comparison, Question
from ._errors import bad_request
from ._sync.client import Client

# The gateway spends half of it on counting rows.
_COMPARISON_MS = 60_000


def add_generate_commands(add: Callable[[str, str], argparse.ArgumentParser]) -> None:
    """`add` creates a subcommand with a name, a summary, and the options that all have."""
    new = add("new", "write the next migration from the declared models, indexes and settings")
    check = add("check", "exit with 1 if the declaration, the migrations and the cluster differ")
    for parser, run in ((new, _run_new), (check, _run_check)):
        parser.add_argument("--declaration", default="keyspaces", help="the module that has `keyspaces`")
        parser.set_defaults(run=run)
    new.add_argument("--name", help="the description in the names of the files")
    new.add_argument("--drop", action="append", default=[], help="confirm a drop, such as that of users.age")
    new.add_argument(
        "--rename", action="append", default=[], type=_parse_rename, help="such as users.name=full_name"
    )


def _run_new(db: Client, args: argparse.Namespace) -> None:
    decisions = {"name": args.name, "drop": list(args.drop), "rename": dict(args.rename)}
    if len(decisions["rename"]) < len(args.rename):
        raise bad_request("a subject has two new names")
    first = result = _compare(db, args, count_violations=True, **decisions)
    for count in [] if args.json else first.violations:
        rows = count.rows if count.complete else f"the first {count.rows}"
        noun, verb = (
            "row" if count.rows == 1 else "rows",
            "violates" if count.invalid_rows == 1 else "violate",
        )
        print(f"{count.keyspace}: {count.invalid_rows} of {rows} {noun} {verb} the new schema")
    # The rename of an object can raise questions about its fields.
    while result.questions:
        _ask(result.questions, decisions["drop"], decisions["rename"])
        result = dataclasses.replace(_compare(db, args, **decisions), violations=first.violations)
    for name, text in result.files.items():
        Path(args.directory).mkdir(parents=True, exist_ok=True)
        with Path(args.directory, name).open("x", encoding="utf-8", newline="") as file:
            file.write(text)
    if any("-- holdfast:todo" in text for text in result.files.values()):
        print('replace each comment "-- holdfast:todo" before you apply its migration', file=sys.stderr)
    if decisions["rename"] and result.files:
        print(
            "a rename needs downtime: stop the application, and apply it with --on-request", file=sys.stderr
        )
    paths = [str(Path(args.directory, name)) for name in result.files]
    _print(args, result, result.obstacles + paths or ["nothing differs"])
    if result.obstacles:
        sys.exit(1)


def _run_check(db: Client, args: argparse.Namespace) -> None:
    result = _compare(db, args)
    lines = result.obstacles + result.differences
    _print(args, result, lines or ["the declaration, the files and the cluster agree"])
    if lines:
        sys.exit(1)


def _compare(db: Client, args: argparse.Namespace, **options: Any) -> Comparison:
    try:
        declaration = importlib.import_module(args.declaration).keyspaces
    except (ImportError, AttributeError) as error:
        raise bad_request(f"`keyspaces` cannot be imported from {args.declaration}: {error}") from error
    source = args.directory if Path(args.directory).exists() else {}
    return db.migrations.compare(declaration, source, deadline_ms=_COMPARISON_MS, **options)


def _print(args: argparse.Namespace, result: Comparison, lines: list[str]) -> None:
    files = [{"name": name, "text": text} for name, text in result.files.items()]
    print(json.dumps(dataclasses.asdict(result) | {"files": files}) if args.json else "\n".join(lines))


def _parse_rename(text: str) -> tuple[str, str]:
    if (match := re.fullmatch(r'((?:"[^"]*"|[^"=])+)=(.+)', text, re.DOTALL)) is None:
        raise argparse.ArgumentTypeError("it takes a field and its new name, as in users.name=full_name")
    return match[1], match[2]


def _ask(questions: list[Question], drop: list[str], rename: dict[str, str]) -> None:
    """Adds the answers of the user to the decisions."""
    if not (sys.stdin.isatty() and sys.stderr.isatty()):
        lines = ["the declaration has removed something; confirm each line with an option:"]
        for each in questions:
            renames = [f", or --rename {each.subject}={name}" for name in each.candidates]
            lines.append(f"  --drop {each.subject}{''.join(renames)}")
        raise bad_request("\n".join(lines))
    for each in questions:
        names = f", or its new name ({', '.join(each.candidates)})" if each.candidates else ""
        print(f'{each.subject} is no longer declared in this form. Type "drop"{names}:', file=sys.stderr)
        answer = sys.stdin.readline().rstrip("\n")
        if answer in each.candidates:
            rename[each.subject] = answer
        elif answer == "drop":
            drop.append(each.subject)
        else:
            raise bad_request("not confirmed; nothing was written")
