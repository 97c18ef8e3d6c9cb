"""Checks of what the callbacks of an application return."""

import inspect


class Builder:
    """Collects work that has no effect until it is committed."""

    _is_sent = False


def reject_pending(result: object) -> None:
    """Raises `TypeError` for a result whose work has not run, which would otherwise count as a success."""
    if inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError("the function must not be or return a generator")
    if isinstance(result, Builder) and not result._is_sent:
        raise TypeError(
            "the function has returned a transaction or a batch without calling commit() or send()"
        )
