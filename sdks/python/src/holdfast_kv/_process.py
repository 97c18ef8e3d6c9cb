"""Tells a forked child from its parent, whose sockets, thread locks and grants it has inherited."""

import os
import sys
from collections.abc import Callable

type Process = tuple[int, int]

_forks = 0


def _count_fork() -> None:
    global _forks
    _forks += 1


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_count_fork)


def current_process() -> Process:
    """The id alone can be that of an ancestor that has ended, and the count alone misses a fork in C."""
    return os.getpid(), _forks


class PerProcess[T]:
    """A value that each process creates for itself.

    A child keeps the values of its ancestors untouched, because closing them could affect those processes.
    """

    def __init__(self, create: Callable[[], T]) -> None:
        self._create = create
        self._values: dict[Process, T] = {}

    def get(self) -> T:
        process = current_process()
        if process not in self._values:
            self._values.setdefault(process, self._create())
        return self._values[process]

    def renew(self) -> T:
        value = self._values[current_process()] = self._create()
        return value


def open_files_max() -> int:
    """The number of file descriptors that this process may have."""
    if sys.platform == "win32":
        return 1024
    import resource

    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
    return sys.maxsize if limit == resource.RLIM_INFINITY else limit
