"""The bodies of `update` and `patch`.

A merge patch cannot store null, and keeps the old members of an object that it should replace. So with a
model, an update becomes a JSON Patch that assigns whole top-level fields, which the model has converted.
It never merges into a nested model, because the client does not know what is stored there.
"""

import sys
from collections import Counter, deque
from collections.abc import Hashable, Iterable, Mapping, Sequence, Set
from contextlib import suppress
from copy import deepcopy
from datetime import datetime
from decimal import Decimal
from enum import Enum
from functools import lru_cache
from itertools import starmap
from typing import Any, Literal, TypedDict, cast, get_args, get_origin

from ._codecs import Codec, ModelCodec, decode_json, encode_json, encode_model, snapshot
from ._errors import bad_request
from ._known_members import describe_fields
from ._model_code import has_code_around, has_model_code, reads_other_members
from ._model_fields import (
    find_difference,
    has_fields,
    is_generating,
    list_choices,
    list_fields,
    list_parts,
)
from ._models import dump, format_time, is_pydantic, load
from ._unknown_members import describe_carried, list_additions

# The name of a step of a transaction, and its body.
type Patch = tuple[Literal["merge", "patch"], bytes]


def encode_update(codec: Codec[Any], members: dict[str, Any], creates: bool | None) -> Patch:
    if not isinstance(codec, ModelCodec):
        return "merge", encode_json(members, is_stored=True)
    try:
        if has_code_around(codec.model):
            raise ValueError("the model checks or converts the value as a whole; use set")
        match list_choices(codec.model):
            case [model] if reads_other_members(model):
                raise ValueError("the model can prefer other stored members to those of its fields; use set")
            case [model] if has_fields(model):
                given = _to_stored_names(model, members)
                if creates and (missing := _name_missing(model, given)):
                    raise ValueError(f"with create, it needs all the fields, and lacks {missing}")
                return "patch", encode_json(_assign(codec, model, given))
            case [model] if (get_origin(model) or model) in (dict, Mapping):
                return "patch", encode_json(_to_operations(codec, model, members, _convert(model, members)))
        raise ValueError("the model is not one class with fields; use set")
    except (TypeError, ValueError) as error:
        raise bad_request(f"the update does not fit its model: {error}") from error


def encode_patch(codec: Codec[Any], operations: Sequence[Mapping[str, Any]]) -> Patch:
    """With a model, it refuses to write a member that is not read, or to remove a generated one."""
    choices = list_choices(codec.model) if isinstance(codec, ModelCodec) else []
    if choices and all(has_fields(model) and not _keeps_extras(model) for model in choices):
        known = [_pointer(stored) for model in choices for stored in list_fields(model)]
        for operation in operations:
            first = "/".join(str(operation.get("path", "")).split("/")[:2])
            if first and first not in known and operation.get("op") not in ("remove", "test"):
                raise bad_request(f"the model does not read {first}; its fields are {', '.join(known):.200}")
    for operation in operations if choices else ():
        removed = {"remove": "path", "move": "from"}.get(str(operation.get("op")))
        if removed and _is_generated(choices, str(operation.get(removed, "")).split("/")[1:]):
            raise bad_request(f"without {operation[removed]}, each read would generate its default again")
    return "patch", encode_json(operations, is_stored=True)


def _is_generated(kinds: Sequence[Any], steps: list[str]) -> bool:
    """Whether the steps of a pointer lead from one of these types to a field with a generated default."""
    if not steps:
        return False
    name, rest = steps[0].replace("~1", "/").replace("~0", "~"), steps[1:]
    for kind in (choice for each in kinds for choice in list_choices(each)):
        if not has_fields(kind):
            if _is_generated(get_args(kind), rest):
                return True
        elif (field := list_fields(kind).get(name)) and (
            _is_generated([field.kind], rest) if rest else is_generating(field.default_factory)
        ):
            return True
    return False


def _assign(codec: ModelCodec[Any], model: Any, given: dict[str, Any]) -> list[dict[str, Any]]:
    """The operations that replace some fields of a document. `given` has their stored names."""
    converting = model
    if list_fields(model).keys() - given.keys():
        if has_model_code(model):
            raise ValueError(
                f"{model.__name__} checks or converts its fields together, so pass all of them, or use set"
            )
        converting = _restrict(model, frozenset(given))
    return _to_operations(codec, model, given, _convert(converting, given))


def _to_operations(
    codec: ModelCodec[Any], model: Any, given: dict[str, Any], converted: dict[str, Any]
) -> list[dict[str, Any]]:
    """`converted` lacks a field that the model omits, because its value is the default."""
    additions = list_additions(given, converted, codec.keyspace, codec.model)
    for each in additions:
        each.target[each.name] = each.value
    # One assignment, so that the cluster notices an object that moves from one field to another.
    if description := describe_fields(model, given):
        assignment = {"op": "assign", "path": "", "value": converted, "partial": True}
        return [assignment | description | describe_carried(additions)]
    operations = []
    for name in given:
        # By itself, `remove` fails if there is no such member.
        operations.append(_add(_pointer(name), converted.get(name)))
        if name not in converted:
            operations.append({"op": "remove", "path": _pointer(name)})
    return operations


def _convert(model: Any, members: dict[str, Any]) -> dict[str, Any]:
    """The stored form of members that have the types of their fields, or the JSON forms of those.

    Validation ignores unknown names and adds defaults, at any depth and for many kinds of types. So no
    type is examined here. Instead, each member must equal what will be read back, or what will be stored.
    """
    # A validator can change its input in place.
    value = load(model, deepcopy(members) if is_pydantic(model) else snapshot(members))
    converted: dict[str, Any] = decode_json(encode_model(model, value), keeps_digits=True)
    if not isinstance(converted, dict) or not converted.keys() <= members.keys():
        raise ValueError("the model would store other members than those of the update; use set")
    parts = list_parts(value) or {}
    for name, given in members.items():
        path = f"the update.{name}"
        if name in parts and not find_difference(given, parts[name], path):
            continue
        if name not in converted:
            raise ValueError(f"{path} would be lost")
        is_single = isinstance(given, str | bytes) or not isinstance(given, Iterable)
        if is_pydantic(model) and is_single and not isinstance(converted[name], dict | list):
            # The validators of a field may normalize its value, as they do in a constructor.
            continue
        if change := _describe_change(given, converted[name], path):
            raise ValueError(
                f"{change}. A value replaces the old one as it is, so pass an instance or all its fields by "
                "their stored names, or use patch"
            )
    return converted


def _normalize(value: Any) -> Hashable:
    """Makes a value and its JSON forms equal. The order of elements is ignored, because a set has none."""
    if isinstance(value, Mapping):
        return frozenset((_normalize(name), _normalize(part)) for name, part in value.items())
    if isinstance(value, list | tuple | Set | deque):
        return "elements", frozenset(Counter(map(_normalize, value)).items())
    if value is None or isinstance(value, bool):
        return "literal", value
    if isinstance(value, Enum) or not isinstance(value, str | int | float | Decimal):
        try:
            return _normalize(dump(value))
        except TypeError:
            return str(value)
    with suppress(ArithmeticError):
        if (number := Decimal(str(value))).is_finite():
            return number
    with suppress(ValueError, OverflowError):
        return format_time(datetime.fromisoformat(str(value)))
    return value


def _describe_change(given: Any, stored: Any, path: str) -> str | None:
    """Names the innermost part of a value that differs from its stored form."""
    if _normalize(given) == _normalize(stored):
        return None
    pairs = []
    if isinstance(given, Mapping) and isinstance(stored, dict):
        members = {str(name): part for name, part in given.items()}
        if ignored := [name for name in members if name not in stored]:
            return f"{path} has {ignored[0]!r}, but would be stored with {', '.join(stored):.200}"
        if added := [name for name in stored if name not in members]:
            return f"{path} lacks {', '.join(added):.200}"
        pairs = [(part, stored[name], f"{path}.{name}") for name, part in members.items()]
    elif isinstance(given, list | tuple) and isinstance(stored, list) and len(given) == len(stored):
        pairs = [(part, stored[at], f"{path}[{at}]") for at, part in enumerate(given)]
    return next(filter(None, starmap(_describe_change, pairs)), f"{path} would be stored as {stored!r:.80}")


@lru_cache(maxsize=256)
def _restrict(model: Any, stored_names: frozenset[str]) -> Any:
    """A model that has the rules of another for these of its fields, and needs no others."""
    fields = list_fields(model)
    if not is_pydantic(model):
        return cast(Any, TypedDict)(model.__name__, {name: fields[name].kind for name in stored_names})
    pydantic = sys.modules["pydantic"]
    unused = {
        field.name: (Any, pydantic.Field(None, exclude=True, validate_default=False, validation_alias=stored))
        for stored, field in fields.items()
        if stored not in stored_names
    }

    def get_attribute(self: Any, name: str) -> Any:
        if name in unused:
            raise ValueError(f"the code of {model.__name__} reads {name}, so pass that field too")
        return object.__getattribute__(self, name)

    restricted = pydantic.create_model(model.__name__, __base__=model, **unused)
    # A serializer of a field gets the whole instance, and must not take a placeholder for a stored value.
    restricted.__getattribute__ = get_attribute
    return restricted


def _to_stored_names(model: Any, members: dict[str, Any]) -> dict[str, Any]:
    fields, result = list_fields(model), {}
    names = {
        other: stored
        for stored, each in fields.items()
        for other in (each.dumped_name or stored, *each.other_members)
    }
    names |= {stored: stored for stored in fields} | {field.name: stored for stored, field in fields.items()}
    for name, value in members.items():
        if name not in names and name in _list_computed(model):
            raise ValueError(
                f"it has the computed field {name!r}, which is not stored; "
                "model_dump(round_trip=True) omits it"
            )
        if name not in names and not _keeps_extras(model):
            raise ValueError(f"it has {name!r}, which is not a field of {model.__name__}")
        if (stored := names.get(name, name)) in result:
            raise ValueError(f"it has the field {fields[stored].name} under two names")
        result[stored] = value
    return result


def _name_missing(model: Any, members: dict[str, Any]) -> str:
    return ", ".join(field.name for stored, field in list_fields(model).items() if stored not in members)


def _keeps_extras(model: Any) -> bool:
    return is_pydantic(model) and model.model_config.get("extra") == "allow"


def _list_computed(model: Any) -> list[str]:
    computed = model.model_computed_fields if is_pydantic(model) else {}
    return [each for name, info in computed.items() for each in (name, info.alias or name)]


def _pointer(name: str) -> str:
    return f"/{name.replace('~', '~0').replace('/', '~1')}"


def _add(pointer: str, value: Any) -> dict[str, Any]:
    return {"op": "add", "path": pointer, "value": value}
