"""Conversions between Python values and stored bytes."""

import json
import math
from collections.abc import Callable
from dataclasses import dataclass
from decimal import Decimal, InvalidOperation
from typing import Any, Generic, Self, TypeVar

from ._errors import bad_request

T = TypeVar("T")


@dataclass(frozen=True)
class Codec(Generic[T]):
    """How the values of a keyspace are stored. Queries and indexes need a JSON content type."""

    content_type: str
    encode: Callable[[T], bytes]
    decode: Callable[[bytes], T]


class LongFloat(float):
    """A stored number that a `float` cannot hold exactly. It is written back with all its digits.

    It calculates and compares like the nearest `float`, and `str` returns the digits.
    """

    __slots__ = ("_text",)
    _text: str

    def __new__(cls, text: str) -> Self:
        number = super().__new__(cls, text)
        number._text = text
        return number

    def __repr__(self) -> str:
        return self._text

    def __reduce__(self) -> tuple[type[Self], tuple[str]]:
        return type(self), (self._text,)


def _parse_float(text: str) -> float:
    number = float(text)
    shortest = repr(number)
    try:
        is_exact = shortest == text or not math.isfinite(number) or Decimal(shortest) == Decimal(text)
    except InvalidOperation:
        # The exponent is beyond the range of a Decimal.
        is_exact = False
    return number if is_exact else LongFloat(text)


def encode_json(value: Any) -> bytes:
    """Encodes a value, or raises `HF_BAD_REQUEST` if JSON cannot represent it, as with NaN or a set."""
    try:
        text = _dumps(value)
        return (_dumps_digits(value) if _check_parts(value) else text).encode()
    except (TypeError, ValueError, RecursionError) as error:
        raise bad_request(f"the value cannot be written as JSON: {error}") from error


def _dumps(value: Any) -> str:
    return json.dumps(value, allow_nan=False, ensure_ascii=False, separators=(",", ":"))


def _dumps_digits(value: Any) -> str:
    """Slower than `json.dumps`, which writes every subclass of `float` as a `float`."""
    if isinstance(value, dict):
        return "{" + ",".join(f"{_dumps(name)}:{_dumps_digits(part)}" for name, part in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + ",".join(map(_dumps_digits, value)) + "]"
    return repr(value) if isinstance(value, LongFloat) else _dumps(value)


def _check_parts(value: Any) -> bool:
    """Rejects names that are not strings, and returns whether the value contains a `LongFloat`."""
    has_long_float = isinstance(value, LongFloat)
    if isinstance(value, dict):
        for name, member in value.items():
            # json.dumps would turn {1: "a"} into {"1": "a"}, which is read back as another value.
            if not isinstance(name, str):
                raise TypeError(f"the key {name!r} of a dict is not a string")
            has_long_float |= _check_parts(member)
    elif isinstance(value, list | tuple):
        for element in value:
            has_long_float |= _check_parts(element)
    return has_long_float


def decode_json(data: bytes) -> Any:
    """Raises `ValueError` where `json.loads` would return an infinity or NaN, as for `1e400`."""
    return json.loads(data, parse_float=_finite, parse_constant=_finite)


def _finite(text: str) -> float:
    if not math.isfinite(number := _parse_float(text)):
        raise ValueError(f"{text[:40]} is not within the range of a float")
    return number


def parse_response(content: bytes | str) -> Any:
    """Reads an integer with too many digits for `int` as infinity, so that it fails only its own value."""
    try:
        return json.loads(content, parse_float=_parse_float)
    except ValueError:
        return json.loads(content, parse_float=_parse_float, parse_int=_integer_or_infinity)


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
