"""Conversions between Python values and stored bytes."""

import json
import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from ._errors import bad_request

T = TypeVar("T")


@dataclass(frozen=True)
class Codec(Generic[T]):
    """How the values of a keyspace are stored. Queries and indexes need a JSON content type."""

    content_type: str
    encode: Callable[[T], bytes]
    decode: Callable[[bytes], T]


def encode_json(value: Any) -> bytes:
    """Encodes a value, or raises `HF_BAD_REQUEST` if JSON cannot represent it, as with NaN or a set."""
    try:
        text = json.dumps(value, allow_nan=False, ensure_ascii=False, separators=(",", ":"))
        _check_names(value)
        return text.encode()
    except (TypeError, ValueError, RecursionError) as error:
        raise bad_request(f"the value cannot be written as JSON: {error}") from error


def _check_names(value: Any) -> None:
    # json.dumps would turn {1: "a"} into {"1": "a"}, which is read back as another value.
    if isinstance(value, dict):
        for name, member in value.items():
            if not isinstance(name, str):
                raise TypeError(f"the key {name!r} of a dict is not a string")
            _check_names(member)
    elif isinstance(value, list | tuple):
        for element in value:
            _check_names(element)


def decode_json(data: bytes) -> Any:
    """Raises `ValueError` where `json.loads` would return an infinity or NaN, as for `1e400`."""
    return json.loads(data, parse_float=_finite, parse_constant=_finite)


def _finite(text: str) -> float:
    if not math.isfinite(number := float(text)):
        raise ValueError(f"{text[:40]} is not within the range of a float")
    return number


def parse_response(content: bytes | str) -> Any:
    """Reads an integer with too many digits for `int` as infinity, so that it fails only its own value."""
    try:
        return json.loads(content)
    except ValueError:
        return json.loads(content, parse_int=_integer_or_infinity)


def _integer_or_infinity(text: str) -> float:
    try:
        return int(text)
    except ValueError:
        return math.inf


def check_finite(value: Any, subject: str) -> None:
    """Rejects a stored value that was parsed as a part of a response, if a number has overflowed."""
    if isinstance(value, float) and not math.isfinite(value):
        raise bad_request(f"{subject} has a number that is too large for Python")
    if isinstance(value, dict | list):
        for part in value.values() if isinstance(value, dict) else value:
            check_finite(part, subject)


def encode_value(codec: Codec[T], value: T) -> bytes:
    try:
        return codec.encode(value)
    except (TypeError, ValueError) as error:
        raise bad_request(f"the value cannot be written as {codec.content_type}: {error}") from error


JSON: Codec[Any] = Codec("application/json", encode_json, decode_json)
TEXT: Codec[str] = Codec("text/plain; charset=utf-8", str.encode, bytes.decode)
# bytes(3) would be three zeros, whereas memoryview(3) is an error.
BYTES: Codec[bytes] = Codec("application/octet-stream", lambda value: bytes(memoryview(value)), bytes)
