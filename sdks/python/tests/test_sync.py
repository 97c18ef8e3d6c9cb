"""Runs the scenarios of test_async.py and test_async_features.py with the synchronous client."""

import linecache
from pathlib import Path

from generate import to_sync

for _name in ("test_async", "test_async_features"):
    _source = to_sync(Path(__file__).with_name(f"{_name}.py"))
    # Tracebacks then show the derived lines.
    linecache.cache[_name] = (len(_source), None, _source.splitlines(keepends=True), _name)
    exec(compile(_source, _name, "exec"), globals())
del globals()["pytestmark"]
