"""Derives the synchronous client, `_sync`, from the asynchronous one, `_async`.

Run `python generate.py` after a change in `_async`. With `--check`, it fails if `_sync` is out of date.
"""

import re
import subprocess
import sys
import tempfile
from pathlib import Path

import unasync

ROOT = Path(__file__).parent
PACKAGE = ROOT / "src" / "holdfast_kv"
REPLACEMENTS = {
    "_asyncio_runtime": "_thread_runtime",
    "aclose": "close",
    "aclosing": "closing",
    "aiter": "iter",
    "aiter_sse": "iter_sse",
    "anext": "next",
    "aread": "read",
    "asynccontextmanager": "contextmanager",
}
# A marked line is left out, together with the block below it.
ASYNC_ONLY = re.compile(r"^( *)\S.*(?:# async only|\(async only\)\.)\n(?:\1 .*\n)*", re.MULTILINE)


def to_sync(source: Path) -> str:
    """Returns the synchronous form of a module: no `async` and `await`, and `Client` for `AsyncClient`."""
    names = {name: name.removeprefix("Async") for name in re.findall(r"\bAsync\w+", source.read_text())}
    with tempfile.TemporaryDirectory() as directory:
        rule = unasync.Rule(str(source.parent), directory, REPLACEMENTS | names)
        unasync.unasync_files([str(source)], [rule])
        text = ASYNC_ONLY.sub("", (Path(directory) / source.name).read_text())
    text = f"# Generated from {source.parent.name}/{source.name} by generate.py. Do not edit.\n{text}"
    for command in (["check", "--select=I", "--fix-only"], ["format"]):
        ruff = [sys.executable, "-m", "ruff", *command, "--quiet", "--stdin-filename", str(source)]
        text = subprocess.run(ruff, input=text, capture_output=True, text=True, check=True, cwd=ROOT).stdout
    return text


def main() -> None:
    target = PACKAGE / "_sync"
    wanted = {source.name: to_sync(source) for source in (PACKAGE / "_async").glob("*.py")}
    present = {path.name: path.read_text() for path in target.glob("*.py")}
    if "--check" in sys.argv:
        sys.exit(None if present == wanted else "_sync is out of date: run python generate.py")
    target.mkdir(exist_ok=True)
    for name in present.keys() - wanted.keys():
        (target / name).unlink()
    for name, text in wanted.items():
        (target / name).write_text(text)


if __name__ == "__main__":
    main()
