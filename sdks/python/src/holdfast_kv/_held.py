"""Notes on objects that allow neither attributes nor weak references: dicts, and dataclasses with slots.

The table keeps such an object alive, so that its id stays unique, until nothing else refers to it.
"""

import sys
from threading import RLock
from typing import Any

_SWEPT_SIZE_MIN = 64

_held: dict[int, tuple[object, Any]] = {}
_lock = RLock()
_swept_size = _SWEPT_SIZE_MIN


def hold(own: object, note: Any) -> None:
    """`note` must not refer to `own`."""
    global _swept_size
    with _lock:
        if len(_held) >= _swept_size:
            _sweep()
            _swept_size = max(_SWEPT_SIZE_MIN, 2 * len(_held))
        _held[id(own)] = own, note


def find_note(own: object) -> Any:
    entry = _held.get(id(own))
    return entry and entry[1]


def _sweep() -> None:
    # What an object without other references counts depends on the interpreter.
    unused = _count_references((object(), None))
    # The release of one object can leave its parts unused.
    while released := [key for key in list(_held) if _count_references(_held[key]) <= unused]:
        for key in released:
            del _held[key]


def _count_references(entry: tuple[object, Any]) -> int:
    return sys.getrefcount(entry[0])
