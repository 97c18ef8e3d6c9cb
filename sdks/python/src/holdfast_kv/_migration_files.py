"""Reads a directory of migrations. The gateway parses the files."""

import os
import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from ._errors import bad_request
from ._file_text import read_text

MigrationSource = str | os.PathLike[str] | Mapping[str, str]
"""The path of a directory, or the texts of its files by their names."""
DEFAULT_KEYSPACE = "migrations"
_RECORDS_FILE = "records-keyspace.txt"


def read_files(source: MigrationSource) -> list[dict[str, str]]:
    """The `.sql` and `.json` files of a directory, and the `.json` files of its subdirectories.

    It also reads `records-keyspace.txt`. Other entries are listed without their text, so that a script
    which looks like a migration is refused. Hidden entries are left out.
    """
    try:
        texts = source.items() if isinstance(source, Mapping) else _read_directory(Path(source))
        return [{"name": name, "text": text} for name, text in texts]
    except OSError as error:
        raise bad_request(f"the migrations cannot be read: {error}") from error


def find_records_keyspace(files: list[dict[str, str]]) -> str:
    """The keyspace of the records of these files. Raises `HF_BAD_REQUEST` for an invalid name."""
    text = next((file["text"] for file in files if file["name"] == _RECORDS_FILE), DEFAULT_KEYSPACE)
    if found := re.fullmatch(r"\ufeff?\s*([^\W_][\w.-]{0,127})\s*", text, re.ASCII):
        return found[1]
    raise bad_request(f"{_RECORDS_FILE} must contain only the name of a keyspace")


def _read_directory(directory: Path) -> Iterator[tuple[str, str]]:
    for path in _list_visible(directory):
        is_directory, is_read = path.is_dir(), path.suffix in (".sql", ".json") or path.name == _RECORDS_FILE
        yield path.name, read_text(path) if is_read and not is_directory else ""
        for inner in _list_visible(path) if is_directory else ():
            if inner.suffix == ".json":
                yield f"{path.name}/{inner.name}", read_text(inner)


def _list_visible(directory: Path) -> list[Path]:
    return sorted(path for path in directory.iterdir() if not path.name.startswith("."))
