"""The steps that a run of a transaction will commit (ADR 0174)."""

import re
from collections.abc import Iterable, Sequence
from typing import Any

from ._protocol import parse_key

Step = dict[str, Any]
# The steps of each key, by keyspace and key.
Writes = dict[str, dict[bytes, tuple[Step, ...]]]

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
        self.is_empty = True
        self.has_relative_steps = False

    def add(self, step: Step, *, includes_earlier: bool = False) -> None:
        """With `includes_earlier`, the step takes the place of all steps of its key."""
        keys, key = self._keyspaces.setdefault(step["keyspace"], {}), parse_key(step)
        steps = () if includes_earlier else keys.get(key, ())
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
