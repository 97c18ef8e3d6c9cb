"""Stored text that is shown to people must not act on their terminal."""

import io
import re
from typing import TextIO, override

# Control characters but tabs and line feeds, line separators, and the overrides of the writing direction.
_CONTROLS = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")


class _Escaping(io.TextIOWrapper):
    @override
    def write(self, text: str, /) -> int:
        super().write(_CONTROLS.sub(lambda found: f"\\u{ord(found[0]):04x}", text))
        return len(text)


def escape_terminal(stream: TextIO) -> TextIO:
    """A stream that writes control characters as escapes of JSON if this one is a terminal."""
    if not stream.isatty():
        return stream
    return _Escaping(stream.buffer, stream.encoding, "backslashreplace", line_buffering=True)
