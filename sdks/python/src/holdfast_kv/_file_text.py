"""The text of the files that users hand over."""

import codecs
from pathlib import Path

from ._errors import bad_request


def read_text(path: Path) -> str:
    """Reads UTF-8, or UTF-16 with a byte order mark. Raises `HF_BAD_REQUEST` for anything else.

    `Path.read_text` would change the line breaks in strings, and so the digests of their statements.
    """
    data = path.read_bytes()
    encoding = "utf-16" if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8"
    try:
        text = data.decode(encoding).removeprefix("\ufeff")
    except UnicodeDecodeError as error:
        line = data[: error.start].decode(encoding).count("\n") + 1
        problem = f"line {line} is not valid {encoding.upper()}"
    else:
        # UTF-16 without its mark can be valid UTF-8.
        if "\0" not in text.partition("\n")[0]:
            return text
        problem = "line 1 has a zero byte"
    raise bad_request(f"{path}: {problem}; save the file as UTF-8")
