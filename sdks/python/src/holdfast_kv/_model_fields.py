"""The structure of models: their fields, and the values of two instances that differ."""

import dataclasses
from collections.abc import Mapping, Sequence
from datetime import datetime
from enum import Enum
from functools import lru_cache
from types import NoneType, UnionType
from typing import Any, ForwardRef, Literal, NamedTuple, TypeVar, Union, get_args, get_origin

from ._models import SCALARS, is_pydantic, is_typeddict, load, member_types, stored_name

_MISSING = object()
# Instances of a class with this comparison have no value that could be compared.
_IDENTITY: Any = object.__eq__


class Field(NamedTuple):
    name: str
    kind: Any
    # The further members of a document from which the model reads it, and its name in a dump.
    other_members: tuple[str, ...] = ()
    dumped_name: str = ""
    default_factory: Any = None


def list_choices(kind: Any) -> list[Any]:
    """The alternatives of a type, without aliases, annotations and root models around them."""
    if inner := getattr(kind, "__supertype__", None) or getattr(kind, "__value__", None):
        return list_choices(inner)
    if hasattr(kind, "__metadata__"):
        return list_choices(get_args(kind)[0])
    if is_pydantic(kind) and kind.__pydantic_root_model__:
        return list_choices(kind.model_fields["root"].annotation)
    if get_origin(kind) in (Union, UnionType):
        return [choice for part in get_args(kind) for choice in list_choices(part)]
    return [kind]


def has_fields(kind: Any) -> bool:
    origin = get_origin(kind) or kind
    is_dataclass = isinstance(origin, type) and dataclasses.is_dataclass(origin)
    return is_dataclass or is_pydantic(origin) or is_typeddict(origin)


@lru_cache(maxsize=1024)
def list_fields(kind: Any) -> dict[str, Field]:
    """The fields of a type that `has_fields`, by the names under which they are stored."""
    origin = get_origin(kind) or kind
    if is_pydantic(origin):
        # This resolves the forward references of a model that has not been used yet.
        origin.model_rebuild(raise_errors=False)
        return dict(_describe(origin, name, info) for name, info in origin.model_fields.items())
    hints = member_types(kind)
    if is_typeddict(origin):
        return {name: Field(name, hint) for name, hint in hints.items()}
    return {
        each.name: Field(
            each.name,
            hints[each.name],
            default_factory=None if each.default_factory is dataclasses.MISSING else each.default_factory,
        )
        for each in dataclasses.fields(origin)
    }


def _describe(model: Any, name: str, info: Any) -> tuple[str, Field]:
    stored = stored_name(name, info.validation_alias)
    members = [choice for choice in getattr(info.validation_alias, "choices", ()) if isinstance(choice, str)]
    if model.model_config.get("populate_by_name") or model.model_config.get("validate_by_name"):
        members.append(name)
    others = tuple(member for member in members if member != stored)
    return stored, Field(
        name,
        info.annotation,
        others,
        info.serialization_alias or "",
        info.default_factory,
    )


def is_required(kind: Any, field: Field) -> bool:
    """Whether a type that `has_fields` certainly cannot be read from an object without this field."""
    origin = get_origin(kind) or kind
    if is_pydantic(origin):
        return bool(origin.model_fields[field.name].is_required())
    if is_typeddict(origin):
        return field.name in origin.__required_keys__
    own = origin.__dataclass_fields__[field.name]
    has_default = not (own.init and own.default is own.default_factory is dataclasses.MISSING)
    return not has_default and NoneType not in get_args(field.kind)


def is_generating(factory: Any) -> bool:
    """Whether two reads of a document without a field can differ, if it has this default factory.

    Calling the factory twice would not tell, because `date.today` returns the same value for a day.
    """
    if has_fields(factory):
        return any(is_generating(field.default_factory) for field in list_fields(factory).values())
    return (get_origin(factory) or factory) not in (None, list, dict, set, frozenset, tuple)


def check_model(kind: Any, seen: tuple[Any, ...] = ()) -> None:
    """Raises `TypeError` unless `load` supports the type. pydantic has checked its own models."""
    if is_pydantic(kind) or kind in seen:
        return
    for choice in list_choices(kind):
        origin, parts = get_origin(choice) or choice, get_args(choice)
        is_enum = isinstance(origin, type) and issubclass(origin, Enum)
        is_open = origin in (Any, object) or isinstance(origin, TypeVar | ForwardRef)
        if is_enum or is_open or origin in (Literal, *SCALARS) or is_pydantic(origin):
            continue
        if has_fields(choice):
            parts = tuple(field.kind for field in list_fields(choice).values())
        elif origin not in (dict, Mapping, list, Sequence, tuple):
            raise TypeError(f"{choice!r:.80} cannot be read from JSON; use a pydantic model or a Codec")
        for part in parts:
            if part is not ... and not isinstance(part, str):
                check_model(part, (*seen, kind))


def load_row(kind: Any, row: dict[str, Any]) -> Any:
    """The column `_value`, which `*` includes, stands for the document unless the model has that field."""
    models = [choice for choice in list_choices(kind) if has_fields(choice)]
    names = {name for model in models for name in _list_members(model)}
    if models and isinstance(row.get("_value"), dict) and "_value" not in names:
        # `SELECT _key, *` has the key twice.
        columns = {name: part for name, part in row.items() if name not in ("_key", "_key_2", "_value")}
        default, key = (
            {name: row["_key"]} if name in names and "_key" in row else {} for name in ("key", "_key")
        )
        row = default | row["_value"] | key | columns
    return load(kind, row, "the row")


def _list_members(model: Any) -> list[str]:
    if not is_pydantic(model):
        return list(list_fields(model))
    # Unlike `list_fields`, this allows a field that is read from a nested path, such as one into `_value`.
    aliases = [info.validation_alias or name for name, info in model.model_fields.items()]
    choices = [choice for alias in aliases for choice in getattr(alias, "choices", [alias])]
    return [getattr(choice, "path", [choice])[0] for choice in choices]


def find_difference(written: Any, read: Any, path: str) -> str | None:
    """Describes the first part of a value that is read back as something else."""
    if hasattr(written, "_make") and hasattr(read, "_make") and type(written) is not type(read):
        # Two named tuples are equal if their values are.
        return f"{path} would be read back as {type(read).__name__}, not as this {type(written).__name__}"
    parts, read_parts = list_parts(written), list_parts(read)
    is_related = isinstance(written, type(read)) or isinstance(read, type(written))
    is_alike = any(isinstance(written, kind) and isinstance(read, kind) for kind in (Mapping, list | tuple))
    if parts is None or read_parts is None or not (is_related or is_alike):
        if _is_equal(written, read):
            return None
        if read is _MISSING:
            return f"{path} would be lost"
        result = "another value" if is_related else type(read).__name__
        return f"{path} would be read back as {result}, not as this {type(written).__name__}"
    for name, part in parts.items():
        inner = f"{path}.{name}" if isinstance(name, str) else f"{path}[{name}]"
        if difference := find_difference(part, read_parts.get(name, _MISSING), inner):
            return difference
    return (
        f"{path} would be read back with further parts" if is_alike and len(read_parts) > len(parts) else None
    )


def list_parts(value: Any) -> Mapping[Any, Any] | None:
    kind: Any = type(value)
    if kind in SCALARS:
        return None
    if isinstance(value, Mapping):
        return value
    if isinstance(value, list | tuple):
        return dict(enumerate(value))
    if is_pydantic(kind):
        fields = {
            stored: vars(value).get(field.name, _MISSING) for stored, field in list_fields(kind).items()
        }
        return dict(value.model_extra or {}) | fields
    if dataclasses.is_dataclass(kind):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(kind)}
    return None


def _is_equal(written: Any, read: Any) -> bool:
    if isinstance(written, datetime) and isinstance(read, datetime) and written.tzinfo and read.tzinfo:
        # A time in the hour that a change of the clocks repeats equals none in another zone (PEP 495).
        return not written - read
    if type(written) is type(read) and not isinstance(read, Enum) and type(read).__eq__ is _IDENTITY:
        return True
    # The comparison of two arrays of numpy is no truth value, and NaN does not equal itself.
    return (written == read) is not False or (written != written and read != read)
