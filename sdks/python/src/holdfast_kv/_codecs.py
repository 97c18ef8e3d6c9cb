"""Conversions between Python values and stored bytes."""

import json
import math
import re
from codecs import BOM_UTF8
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, replace
from decimal import Decimal, InvalidOperation
from functools import partial
from typing import Any, Self, TypeVar

from ._errors import bad_request, stored_value_error
from ._known_members import describe_write
from ._model_fields import check_model, find_difference
from ._models import check_instance, dump, load
from ._unknown_members import (
    Addition,
    carry_unknown,
    describe_carried,
    is_carrier,
    list_additions,
    refuse_carriers,
)

T = TypeVar("T")

# Most unknown members that a write tests one by one.
_TRIED_MEMBERS_MAX = 100
_JSON_TYPE = re.compile(r"[^;]*[/+]json *(;|$)", re.IGNORECASE)


@dataclass(frozen=True)
class Codec[T]:
    """How the values of a keyspace are stored. Queries and indexes need a JSON content type."""

    content_type: str
    encode: Callable[[T], bytes]
    decode: Callable[[bytes], T]


@dataclass(frozen=True)
class ModelCodec(Codec[T]):
    model: Any
    keyspace: str = ""

    def read(self, data: bytes) -> T:
        """Like `decode`, but the value carries the members that its model does not know."""
        value: T = self.decode(data)
        # A validator can have changed the document that it was given.
        carry_unknown(decode_json(data, keeps_digits=True), value, self.keyspace, self.model)
        return value


def for_keyspace[T](codec: Codec[T], keyspace: str) -> Codec[T]:
    return replace(codec, keyspace=keyspace) if isinstance(codec, ModelCodec) else codec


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


def encode_json(value: Any, is_stored: bool = False) -> bytes:
    """Encodes a value, or raises `HF_BAD_REQUEST` if JSON cannot represent it, as with NaN or a set.

    With `is_stored`, it also refuses an object that would lose its unknown members.
    """
    try:
        long_floats: list[LongFloat] = []
        plain = _to_plain(value, long_floats, is_stored)
        return (_dumps_digits(plain) if long_floats else _dumps(plain)).encode()
    except (TypeError, ValueError, OverflowError, RecursionError) as error:
        raise bad_request(f"the value cannot be written as JSON: {error}") from error


# `json.dumps` with options builds an encoder for each call.
_dumps = json.JSONEncoder(allow_nan=False, ensure_ascii=False, separators=(",", ":")).encode


def _dumps_digits(value: Any) -> str:
    """Slower than `json.dumps`, which writes every subclass of `float` as a `float`."""
    if isinstance(value, dict):
        return "{" + ",".join(f"{_dumps(name)}:{_dumps_digits(part)}" for name, part in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + ",".join(map(_dumps_digits, value)) + "]"
    return repr(value) if isinstance(value, LongFloat) else _dumps(value)


def _to_plain(value: Any, long_floats: list[LongFloat], is_stored: bool) -> Any:
    """Returns a value of JSON's types, and collects its numbers that `json.dumps` would round."""
    if type(value) in (str, int):
        return value
    if isinstance(value, dict):
        for name in value:
            # json.dumps would turn {1: "a"} into {"1": "a"}, which is read back as another value.
            if not isinstance(name, str):
                raise TypeError(f"the key {name!r} of a dict is not a string; pass its str()")
        if is_stored:
            refuse_carriers(value, value)
        return {name: _to_plain(member, long_floats, is_stored) for name, member in value.items()}
    if isinstance(value, list | tuple):
        return [_to_plain(element, long_floats, is_stored) for element in value]
    if isinstance(value, Decimal):
        value = LongFloat(str(value))
    if isinstance(value, LongFloat):
        if not math.isfinite(value):
            raise ValueError(f"{value!r:.40} is not within the range of a float; pass None or a str")
        long_floats.append(value)
    if isinstance(value, float) and not math.isfinite(value):
        raise ValueError(f"{value} is not a number of JSON; pass None or a str")
    if value is None or isinstance(value, str | int | float):
        return value
    dumped = dump(value)
    if is_stored:
        refuse_carriers(value, dumped)
    return _to_plain(dumped, long_floats, is_stored)


def decode_json(data: bytes, keeps_digits: bool = False) -> Any:
    """Raises `ValueError` where `json.loads` would return an infinity or NaN, as for `1e400`.

    With `keeps_digits`, every fraction remembers its text, so that `19.90` can become that `Decimal`.
    """
    decoder = _DIGITS_DECODER if keeps_digits else _DECODER
    # For a small document, `decode` needs as long to skip white space as to parse.
    text = data.removeprefix(BOM_UTF8).decode().strip(" \t\r\n")
    value, end = decoder.raw_decode(text)
    return value if end == len(text) else decoder.decode(text)


def _create_decoder(parse_float: Callable[[str], float]) -> json.JSONDecoder:
    def finite(text: str) -> float:
        if not math.isfinite(number := parse_float(text)):
            raise ValueError(f"{text[:40]} is not within the range of a float")
        return number

    return json.JSONDecoder(parse_float=finite, parse_constant=finite)


# `json.loads` with options builds a decoder for each call.
_DECODER, _DIGITS_DECODER = _create_decoder(_parse_float), _create_decoder(LongFloat)


def snapshot(value: Any, is_stored: bool = False) -> Any:
    """A copy to send later, because the caller can change the value meanwhile."""
    return decode_json(encode_json(value, is_stored), keeps_digits=True)


def parse_response(content: bytes | str, keeps_digits: bool = False) -> Any:
    """Reads an integer with too many digits for `int` as infinity, so that it fails only its own value."""
    parse_float = LongFloat if keeps_digits else _parse_float
    try:
        return json.loads(content, parse_float=parse_float)
    except ValueError:
        return json.loads(content, parse_float=parse_float, parse_int=_integer_or_infinity)


def _integer_or_infinity(text: str) -> float:
    try:
        return int(text)
    except ValueError:
        return math.inf


def check_finite(value: Any, subject: str) -> None:
    """Rejects a stored value that was parsed as a part of a response, if a number has overflowed."""
    if has_overflowed((value,)):
        raise stored_value_error(f"{subject} has a number that is too large for Python")


def has_overflowed(values: Iterable[Any]) -> bool:
    # This runs for each row of a page, so a string or an integer costs no call.
    for value in values:
        kind = type(value)
        if kind is str or kind is int:
            continue
        if isinstance(value, float):
            if not math.isfinite(value):
                return True
        elif isinstance(value, dict | list) and has_overflowed(
            value.values() if isinstance(value, dict) else value
        ):
            return True
    return False


def encode_value[T](codec: Codec[T], value: T) -> bytes:
    return _encode_known(codec, value, codec.keyspace if isinstance(codec, ModelCodec) else "")[0]


def encode_put[T](codec: Codec[T], value: T, keyspace: str, options: dict[str, Any]) -> tuple[bytes, bool]:
    """The body of a put, and whether it is a JSON Patch that keeps the members unknown to the model."""
    data, description = _encode_known(codec, value, keyspace)
    if (
        not description
        or options.get("if_absent")
        or not _JSON_TYPE.match(options.get("content_type", codec.content_type))
    ):
        return data, False
    rest = _dumps({"known": True} | description).encode()
    return b'[{"op":"assign","path":"","value":%b,%b]' % (data, rest[1:]), True


def _encode_known[T](codec: Codec[T], value: T, keyspace: str) -> tuple[bytes, dict[str, Any]]:
    """The value with the unknown members that it carries, and the further members of its assignment."""
    try:
        if codec is JSON and not is_carrier(value, keyspace):
            return encode_json(value, is_stored=bool(keyspace)), {}
        data = codec.encode(value)
        if not (isinstance(codec, ModelCodec) or codec is JSON):
            return data, {}
        model = codec.model if isinstance(codec, ModelCodec) else type(value)
        document = decode_json(data, keeps_digits=True)
        additions = list_additions(
            value, document, keyspace, model if isinstance(codec, ModelCodec) and keyspace else None
        )
        converted = _add_unknown(model, value, document, additions) if additions else []
        description = describe_write(model, document, converted) | describe_carried(additions)
        return encode_json(document) if additions else data, description
    except (TypeError, ValueError) as error:
        raise bad_request(f"the value cannot be written as {codec.content_type}: {error}") from error


def _add_unknown(model: Any, value: Any, document: Any, additions: list[Addition]) -> list[str]:
    """Returns the names of the members that it has left out, because they change what the model reads.

    Such a member is known to the model, as when a validator converts an old name.
    """

    def try_adding(some: list[Addition]) -> bool:
        for each in some:
            each.target[each.name] = each.value
        with suppress(ValueError):
            if not find_difference(value, load(model, snapshot(document)), ""):
                return True
        for each in some:
            del each.target[each.name]
        return False

    if try_adding(additions):
        return []
    pointers = dict.fromkeys(addition.pointer for addition in additions)
    if len(pointers) > _TRIED_MEMBERS_MAX:
        raise ValueError("the model would read it differently with its other stored members; use patch")
    converted = []
    for pointer in pointers:
        if not try_adding(some := [each for each in additions if each.pointer == pointer]):
            if any(each.has_moved for each in some):
                raise ValueError(
                    f"it would erase {pointer}, which the model does not allow in the new place of its "
                    "object; use patch"
                )
            converted.append(some[0].name)
    return converted


def encode_model(model: Any, value: Any) -> bytes:
    """Raises `ValueError` or `TypeError` unless the model reads the result back as the same value."""
    check_instance(model, value)
    data = encode_json(value)
    try:
        read = load(model, decode_json(data, keeps_digits=True))
    except ValueError as error:
        raise ValueError(f"its model could not read it back: {error}") from error
    if difference := find_difference(value, read, "the value"):
        raise ValueError(f"{difference}; check the type of that field, its exclude, and its validators")
    return data


def from_model(model: Any, value: Any) -> Any:
    """The JSON of a value that is sent as a part of a request."""
    try:
        return decode_json(
            encode_json(value) if model is Any else encode_model(model, value), keeps_digits=True
        )
    except (TypeError, ValueError) as error:
        raise bad_request(f"the value cannot be written: {error}") from error


def readable(model: Any) -> Any:
    """Returns a model, or raises `HF_BAD_REQUEST` if values cannot be read as that type."""
    try:
        if model is not Any:
            check_model(model)
    except (TypeError, NameError) as error:
        raise bad_request(f"the model cannot be used: {error}") from error
    return model


def to_model(model: Any, value: Any, subject: str, convert: Callable[[Any, Any], Any] = load) -> Any:
    """Converts a stored value that was parsed as a part of a response. `Any` stands for plain JSON."""
    check_finite(value, subject)
    try:
        return value if model is Any else convert(model, value)
    except ValueError as error:
        raise stored_value_error(f"{subject} does not fit its model: {error}") from error


def to_codec(model: Any) -> Codec[Any]:
    if isinstance(model, Codec):
        return model
    if model is Any:
        return JSON

    def decode(data: bytes) -> Any:
        return load(model, decode_json(data, keeps_digits=True))

    return ModelCodec(JSON.content_type, partial(encode_model, model), decode, readable(model))


JSON: Codec[Any] = Codec("application/json", encode_json, decode_json)
"""The default codec."""
TEXT: Codec[str] = Codec("text/plain; charset=utf-8", str.encode, bytes.decode)
"""Stores text as UTF-8."""
# bytes(3) would be three zeros, whereas memoryview(3) is an error.
BYTES: Codec[bytes] = Codec("application/octet-stream", lambda value: bytes(memoryview(value)), bytes)
"""Stores bytes as they are."""
