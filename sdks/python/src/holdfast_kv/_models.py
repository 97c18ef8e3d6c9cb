"""Converts between JSON and the classes of an application. pydantic is used only if that has imported it."""

import dataclasses
import re
import sys
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from functools import cache
from ipaddress import IPv4Address, IPv4Interface, IPv4Network, IPv6Address, IPv6Interface, IPv6Network
from types import NoneType, UnionType
from typing import Any, Literal, TypeVar, Union, get_args, get_origin, get_type_hints
from uuid import UUID

_ADDRESSES = (IPv4Address, IPv6Address, IPv4Interface, IPv6Interface, IPv4Network, IPv6Network)
_DURATION = re.compile(r"(-?)P(?=.)(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?")
_TEXTS: dict[Any, Any] = {
    datetime: datetime.fromisoformat,
    date: date.fromisoformat,
    time: time.fromisoformat,
    UUID: UUID,
    **{kind: kind for kind in _ADDRESSES},
}
SCALARS = frozenset({NoneType, bool, int, float, str, Decimal, timedelta, *_TEXTS})


def is_typeddict(kind: Any) -> bool:
    """Also true for the class of `typing_extensions`, which `typing.is_typeddict` does not know."""
    return isinstance(kind, type) and issubclass(kind, dict) and hasattr(kind, "__required_keys__")


def is_pydantic(kind: object) -> bool:
    main = sys.modules.get("pydantic.main")
    return main is not None and isinstance(kind, type) and issubclass(kind, main.BaseModel)


def format_time(moment: datetime) -> str:
    """One offset and one length, so that times are also in order as text, for example in keys."""
    if moment.utcoffset() is None:
        raise ValueError(f"the datetime {moment} has no time zone; use datetime.now(UTC) or set tzinfo")
    return moment.astimezone(UTC).replace(tzinfo=None).isoformat(timespec="microseconds") + "Z"


def format_duration(duration: timedelta) -> str:
    """ISO 8601 without years and months, which SQL would not take for a fixed duration."""
    length = abs(duration)
    seconds = f"{length.seconds % 60}.{length.microseconds:06}".rstrip("0").rstrip(".")
    parts = {"H": str(length.seconds // 3600), "M": str(length.seconds // 60 % 60), "S": seconds}
    days = f"{length.days}D" if length.days else ""
    rest = "".join(count + unit for unit, count in parts.items() if count != "0") or ("" if days else "0S")
    return f"{'-' if duration.days < 0 else ''}P{days}{rest and 'T'}{rest}"


def _parse_duration(text: str) -> timedelta:
    if (match := _DURATION.fullmatch(text)) is None:
        raise ValueError
    days, hours, minutes, seconds = (float(count or 0) for count in match.groups()[1:])
    length = timedelta(days=days, hours=hours, minutes=minutes, seconds=seconds)
    return -length if match[1] else length


class SetElements(list[Any]):
    """The array for a set within a pydantic model. Its order can differ between processes."""


def dump(value: Any) -> Any:
    """Converts the outermost level of a value that is not of a JSON type."""
    if isinstance(value, datetime):
        return format_time(value)
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, timedelta):
        return format_duration(value)
    if isinstance(value, (UUID, *_ADDRESSES)):
        return str(value)
    if isinstance(value, Enum):
        return value.value
    if is_pydantic(type(value)):
        return _restore(value.model_dump(mode="json", by_alias=True, round_trip=True), value)
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, bytes | bytearray | memoryview):
        advice = "pass text, such as the result of its hex() or decode()"
    elif isinstance(value, Mapping):
        advice = "pass a dict"
    elif isinstance(value, Iterable):
        advice = "pass a list"
    else:
        advice = "pass its content as a str, an int, a float, a bool, a list or a dict"
    raise TypeError(f"{type(value).__name__} has no JSON form; {advice}")


def _restore(written: Any, original: Any) -> Any:
    """Undoes what pydantic does by default, and keeps the results of a model's own serializers.

    It writes a `Decimal` as text, which SQL cannot calculate with, times in varying forms, durations with
    years, NaN as null, and secrets as asterisks.
    """
    if is_pydantic(type(original)):
        if original.__pydantic_root_model__:
            return _restore(written, original.root)
        return _restore_fields(written, original) if isinstance(written, dict) else written
    if dataclasses.is_dataclass(original) and not isinstance(original, type) and isinstance(written, dict):
        return dict(
            zip(
                written,
                map(_restore, written.values(), _pair_members(written, original), strict=False),
                strict=True,
            )
        )
    if isinstance(written, dict) and isinstance(original, Mapping) and len(written) == len(original):
        return dict(
            zip(written, map(_restore, written.values(), original.values(), strict=False), strict=True)
        )
    if isinstance(written, list) and isinstance(original, Collection) and len(written) == len(original):
        kind = SetElements if isinstance(original, set | frozenset) else list
        return kind(map(_restore, written, original, strict=False))
    if isinstance(original, Decimal | datetime) and isinstance(written, str):
        with suppress(ValueError, ArithmeticError):
            if isinstance(original, Decimal):
                return Decimal(written)
            moment = datetime.fromisoformat(written)
            return written if original.tzinfo and not moment.tzinfo else moment
    if isinstance(original, timedelta):
        return original if written == sys.modules["pydantic_core"].to_jsonable_python(original) else written
    if hasattr(original, "get_secret_value") and written == str(original) and written:
        raise TypeError("pydantic would store a secret as asterisks; give its field a serializer")
    return original if isinstance(original, float) and written is None else written


def _restore_fields(written: dict[str, Any], model: Any) -> dict[str, Any]:
    """A field is stored under the name from which it is read, which is also the one in the schema."""
    fields = {
        field.serialization_alias or name: (
            stored_name(name, field.validation_alias),
            _find_original(model, name, field),
        )
        for name, field in type(model).model_fields.items()
        if (field.serialization_alias or name) in written
    }
    restored = {}
    for name, part in written.items():
        stored, original = fields.get(name) or (name, (model.model_extra or {}).get(name))
        restored[stored] = _restore(part, original)
    return restored


def _find_original(model: Any, name: str, field: Any) -> Any:
    """The value of a field, or what its serializer makes of it, unless that is only for JSON."""
    methods = type(model).__pydantic_decorators__.field_serializers.values()
    serializers = [method.info for method in methods if {name, "*"} & set(method.info.fields)]
    serializers += [part for part in field.metadata if hasattr(part, "when_used")]
    value = vars(model).get(name)
    if not serializers or serializers[-1].when_used.startswith("json"):
        return value
    result = model.model_dump(include={name}, by_alias=False, round_trip=True)
    return result.get(name) if isinstance(result, dict) else None


def _pair_members(written: dict[str, Any], instance: Any) -> list[Any]:
    """The values of a dataclass for the members of its dump, which has their order but maybe aliases."""
    members = dump(instance)
    if len(members) == len(written):
        return list(members.values())
    if not written.keys() <= members.keys():
        raise TypeError(
            f"{type(instance).__name__} has aliases and excluded fields; make it a pydantic model"
        )
    return [members[name] for name in written]


def stored_name(name: str, alias: Any) -> str:
    for choice in getattr(alias, "choices", [alias or name]):
        path = getattr(choice, "path", [choice])
        if len(path) == 1:
            return str(path[0])
    raise TypeError(f"the field {name} is read from a nested path, so it cannot be stored")


def load(kind: Any, value: Any, path: str = "the value") -> Any:
    """Builds a `kind` from parsed JSON. Raises `ValueError` if the value does not fit it."""
    origin, arguments = get_origin(kind) or kind, get_args(kind)
    if kind is Any or kind is object or isinstance(kind, TypeVar):
        return value
    if inner := getattr(kind, "__supertype__", None) or getattr(kind, "__value__", None):
        # A NewType, or an alias of the `type` statement.
        return load(inner, value, path)
    if hasattr(kind, "__metadata__"):
        return load(arguments[0], value, path)
    if is_pydantic(kind):
        # A strict model would reject the JSON forms of its own times and UUIDs.
        return kind.model_validate(value, strict=False)
    if origin in (Union, UnionType):
        return _load_union(arguments, value, path)
    if dataclasses.is_dataclass(origin) or is_typeddict(origin):
        if isinstance(value, dict):
            return _load_members(kind, value, path)
    elif origin in (dict, Mapping):
        if isinstance(value, dict):
            member = arguments[1] if arguments else Any
            return {name: load(member, part, f"{path}.{name}") for name, part in value.items()}
    elif origin in (list, Sequence, tuple):
        if isinstance(value, list):
            is_fixed = origin is tuple and arguments and ... not in arguments
            kinds = arguments if is_fixed else (arguments[:1] or (Any,)) * len(value)
            if len(kinds) == len(value):
                parts = [load(kinds[at], part, f"{path}[{at}]") for at, part in enumerate(value)]
                return tuple(parts) if origin is tuple else parts
    else:
        with suppress(ValueError, ArithmeticError):
            return _load_scalar(kind, value)
    raise ValueError(f"{path} is not {getattr(kind, '__name__', kind)}: {value!r:.60}")


def _load_scalar(kind: Any, value: Any) -> Any:
    is_number = isinstance(value, int | float) and not isinstance(value, bool)
    if get_origin(kind) is Literal:
        for choice in get_args(kind):
            plain = choice.value if isinstance(choice, Enum) else choice
            if type(plain) is type(value) and plain == value:
                return choice
    elif kind in _TEXTS:
        if isinstance(value, str):
            parsed = _TEXTS[kind](value)
            # SQL takes a time without a zone as UTC.
            return parsed.replace(tzinfo=UTC) if kind is datetime and parsed.tzinfo is None else parsed
    elif kind is timedelta:
        if is_number or isinstance(value, str):
            # SQL returns an interval in milliseconds.
            return timedelta(milliseconds=value) if is_number else _parse_duration(value)
    elif kind is Decimal:
        if is_number or isinstance(value, str):
            return Decimal(str(value))
    elif kind is float:
        if is_number:
            return float(value)
    elif kind is int:
        if is_number and (exact := Decimal(str(value))) == exact.to_integral_value():
            return int(exact)
    elif kind in (str, bool, NoneType):
        if type(value) is kind:
            return value
    elif isinstance(kind, type) and issubclass(kind, Enum):
        return kind(value)
    else:
        raise TypeError(f"{kind} cannot be read from JSON; use a pydantic model or a Codec")
    raise ValueError


def _load_union(choices: tuple[Any, ...], value: Any, path: str) -> Any:
    if type(value) in choices:
        return value
    problems = []
    for choice in choices:
        try:
            return load(choice, value, path)
        except ValueError as error:
            problems.append(str(error))
    raise ValueError("; ".join(problems))


@cache
def member_types(kind: Any) -> dict[str, Any]:
    """The types of the members, with the arguments of a generic class in place of its parameters."""
    origin = get_origin(kind) or kind
    bound = dict(zip(getattr(origin, "__parameters__", ()), get_args(kind), strict=False))

    def bind(hint: Any) -> Any:
        if isinstance(hint, TypeVar):
            return bound.get(hint, Any)
        parameters = get_origin(hint) and getattr(hint, "__parameters__", ())
        return hint[tuple(map(bind, parameters))] if parameters else hint

    return {name: bind(hint) for name, hint in get_type_hints(origin).items()}


def _load_members(kind: Any, value: dict[str, Any], path: str) -> Any:
    origin, hints = get_origin(kind) or kind, member_types(kind)
    if is_typeddict(origin):
        if missing := origin.__required_keys__ - value.keys():
            raise ValueError(f"{path} lacks {min(missing)}")
        return {name: load(hints.get(name, Any), part, f"{path}.{name}") for name, part in value.items()}
    given: dict[str, Any] = {}
    later: dict[str, Any] = {}
    for field in dataclasses.fields(origin):
        name = field.name
        if name in value:
            (given if field.init else later)[name] = load(hints[name], value[name], f"{path}.{name}")
        elif field.init and field.default is field.default_factory is dataclasses.MISSING:
            # A row of a query omits the fields that its document lacks.
            if NoneType not in get_args(hints[name]):
                raise ValueError(f"{path} lacks {name}")
            given[name] = None
    result = origin(**given)
    for name, part in later.items():
        object.__setattr__(result, name, part)
    return result


def check_instance(kind: Any, value: object) -> None:
    """Any other value could be stored, but might not be read again."""
    origin = get_origin(kind) or kind
    if (is_pydantic(origin) or dataclasses.is_dataclass(origin)) and not isinstance(value, origin):
        raise TypeError(f"it is a {type(value).__name__}, not a {origin.__name__}")
