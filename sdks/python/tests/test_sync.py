"""Runs the scenarios of test_async.py with the synchronous client."""

import linecache
from pathlib import Path

from generate import to_sync

_source = to_sync(Path(__file__).with_name("test_async.py"))
# Tracebacks then show the derived lines.
linecache.cache["sync_scenarios"] = (len(_source), None, _source.splitlines(keepends=True), "sync_scenarios")
exec(compile(_source, "sync_scenarios", "exec"), globals())
del globals()["pytestmark"]
