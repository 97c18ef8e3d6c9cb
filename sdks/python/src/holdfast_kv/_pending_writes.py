"""The steps that a run of a transaction will commit (ADR 0174)."""

import re
from collections.abc import Iterable, Sequence
from typing import Any

from ._errors import HoldfastError, describe_row
from ._protocol import encode_key, parse_key

Step = dict[str, Any]
# The steps of each key, by keyspace and key.
Writes = dict[str, dict[bytes, tuple[Step, ...]]]

# Only a written row causes these. A commit with one step does not name it.
_ROW_ERRORS = (
    "HF_KEY_TOO_LARGE",
    "HF_KEYSPACE_FULL",
    "HF_NOT_UNIQUE",
    "HF_SCHEMA_VIOLATION",
    "HF_VALUE_NOT_INDEXABLE",
    "HF_VALUE_TOO_LARGE",
)
_FAILED_STEP = re.compile(r"step (\d+): (.*)", re.DOTALL)
# An error quotes so many characters of a statement.
_QUOTED_CHARS_MAX = 80
_EXPIRY = ("ttl_ms", "keep_ttl", "lease")
# Ends where the name of a keyspace can begin. White space and comments must be those of the server. A match
# in a string or a comment only sends more than is needed, and the lookahead keeps it from hiding another.
_BEFORE_KEYSPACE = re.compile(
    r"""(from|join|into|update|,)(?=(?:[\s\ufeff]|--[^\r\n]*|/\*.*?\*/)*+"?())""", re.DOTALL
)


class PendingWrites:
    """A put or a deletion replaces one that it follows. Other steps stay, for the commit to evaluate."""

    def __init__(self) -> None:
        self._keyspaces: Writes = {}
        # The text of the statement that has written a key last.
        self._statements: dict[tuple[str, bytes], str | None] = {}
        self.is_empty = True
        self.has_relative_steps = False

    def add(self, step: Step, *, statement: str | None = None) -> None:
        """The step of a `statement` takes the place of all steps of its key."""
        keys, key = self._keyspaces.setdefault(step["keyspace"], {}), parse_key(step)
        self._statements[step["keyspace"], key] = statement
        steps = keys.get(key, ()) if statement is None else ()
        if not is_relative(step) and find_replaced(steps) is not None:
            steps = steps[:-1]
        keys[key] = (*steps, step)
        self.is_empty = False
        self.has_relative_steps |= is_relative(step)

    def of_key(self, keyspace: str, key: bytes) -> tuple[Step, ...]:
        return self._keyspaces.get(keyspace, {}).get(key, ())

    def copy_for(self, text: str) -> Writes:
        """The current steps of the keyspaces that a statement can name."""
        lower_case = text.lower()
        first_from = lower_case.find("from")
        # After FROM, a comma is a join.
        starts = [
            match.end(2)
            for match in _BEFORE_KEYSPACE.finditer(lower_case)
            if match[1] != "," or 0 <= first_from < match.start()
        ]
        return {
            name: dict(keys)
            for name, keys in self._keyspaces.items()
            if any(lower_case.startswith(name.lower(), start) for start in starts)
        }

    def list_all(self) -> list[Step]:
        return list_steps(self._keyspaces)

    def name_failed_row(self, error: HoldfastError) -> None:
        """Replaces the position of a step in the error of the commit with its statement and its row."""
        steps, failed = self.list_all(), _FAILED_STEP.fullmatch(error.detail)
        position = int(failed[1]) if failed else 0
        if position >= len(steps) or not (failed or (len(steps) == 1 and error.code in _ROW_ERRORS)):
            return
        keyspace, key = steps[position]["keyspace"], parse_key(steps[position])
        try:
            place = describe_row(key.decode(), keyspace)
        except UnicodeDecodeError:
            place = describe_row(f"base64url:{encode_key(key)}", keyspace)
        if (statement := self._statements[keyspace, key]) is not None:
            text = " ".join(statement.split())
            quoted = text if len(text) <= _QUOTED_CHARS_MAX else f"{text[:_QUOTED_CHARS_MAX]}…"
            place = f"the statement {quoted!r}: {place}"
        error.detail = f"{place}: {failed[2] if failed else error.detail}"
        error.args = (error.code, error.detail)


def is_relative(step: Step) -> bool:
    """Whether the result of a step depends on the value before it."""
    return step["op"] not in ("put", "delete") or "patch" in step


def find_replaced(steps: Sequence[Step]) -> Step | None:
    """The step of a key that a put would replace."""
    return steps[-1] if steps and not is_relative(steps[-1]) else None


def read_expiry(step: Step) -> Step:
    return {member: step[member] for member in _EXPIRY if member in step}


def list_steps(writes: Writes) -> list[Step]:
    return [step for keys in writes.values() for steps in keys.values() for step in steps]


def list_named_steps(writes: Writes, parameters: Iterable[Any]) -> list[Step]:
    """The steps of the keys that are parameters, or elements of parameters."""
    values = (value for one in parameters for value in (one if isinstance(one, list) else [one]))
    named = dict.fromkeys(value.encode(errors="surrogatepass") for value in values if isinstance(value, str))
    return [step for keys in writes.values() for key in named for step in keys.get(key, ())]
