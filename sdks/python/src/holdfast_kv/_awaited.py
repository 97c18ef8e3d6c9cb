"""Detects a forgotten `await`, after which a transaction would commit without one of its changes."""

from collections.abc import Awaitable, Callable
from functools import wraps
from typing import Any, cast


def must_be_awaited[Method: Callable[..., Awaitable[Any]]](method: Method) -> Method:
    """Counts a call in `_unawaited_calls` of its object until its coroutine begins to run."""

    @wraps(method)
    async def run(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        self._unawaited_calls -= 1
        return await method(self, *args, **kwargs)

    @wraps(method)
    def call(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        self._unawaited_calls += 1
        return run(self, *args, **kwargs)

    return cast(Method, call)
