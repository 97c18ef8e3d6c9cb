"""Intervals of keys, which include their start and exclude their end."""

from typing import Any

from ._protocol import encode_key, present, to_bytes

_KEY_BYTES_MAX = 4096


def to_interval(bounds: dict[str, Any]) -> tuple[bytes, bytes]:
    """The start and the end of the keys within the bounds. An empty end does not restrict them."""
    start, end, prefix = (to_bytes(bounds.get(name, b"")) for name in ("start", "end", "prefix"))
    if behind := _prefix_end(prefix):
        end = min(end, behind) if end else behind
    return max(start, prefix), end


def interval_members(start: bytes, end: bytes) -> dict[str, Any]:
    return present(start_base64url=encode_key(start) or None, end_base64url=encode_key(end) or None)


def next_key(key: bytes) -> bytes:
    """The first valid key after this one. It is empty if there is none."""
    return key + b"\0" if len(key) < _KEY_BYTES_MAX else _prefix_end(key)


def _prefix_end(prefix: bytes) -> bytes:
    """The first key after all keys with this prefix. It is empty if there is none."""
    stem = prefix.rstrip(b"\xff")
    return stem and stem[:-1] + bytes([stem[-1] + 1])
