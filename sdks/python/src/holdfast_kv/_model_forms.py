"""What a type can be, within its aliases and unions."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum
from functools import lru_cache
from types import NoneType
from typing import Any, Literal, TypeVar, get_args, get_origin

from ._model_code import has_code_around, list_prepared_fields, reads_other_members
from ._model_fields import has_fields, is_required, list_choices, list_fields
from ._models import is_pydantic, member_types


@dataclass
class Form:
    """One alternative."""

    is_object: bool = False
    fields: dict[str, Any] = field(default_factory=dict)
    # For a further name of a field, the names that the model prefers.
    aliases: dict[str, list[str]] = field(default_factory=dict)
    # The values of a dict.
    others: list[Any] = field(default_factory=list)
    items: list[Any] = field(default_factory=list)
    # What an object must have to be read as this alternative.
    required: list[str] = field(default_factory=list)
    tags: dict[str, list[Any]] = field(default_factory=dict)
    # It refuses other members.
    is_strict: bool = False
    # Its code gets the stored value first, and could read any member in it. Likewise that of some fields.
    has_code: bool = False
    prepared: set[str] = field(default_factory=set)
    # It takes any value as it is.
    is_open: bool = False


def list_forms(kinds: Sequence[Any]) -> list[Form]:
    try:
        return _collect_forms(tuple(kinds))
    except TypeError:
        # An annotation can have metadata without a hash.
        return _collect_forms.__wrapped__(tuple(kinds))


@lru_cache(maxsize=1024)
def _collect_forms(kinds: tuple[Any, ...]) -> list[Form]:
    choices = [choice for kind in kinds for choice in list_choices(kind)]
    forms = [_to_form(choice) for at, choice in enumerate(choices) if choice not in choices[:at]]
    if any(has_code_around(kind, is_before=True) for kind in kinds):
        for form in forms:
            form.has_code = True
    return forms


def _to_form(choice: Any) -> Form:
    origin = get_origin(choice) or choice
    parts = [part for part in get_args(choice) if part is not ...] or [Any]
    if origin in (Any, object) or isinstance(origin, TypeVar):
        return Form(is_object=True, others=[Any], items=[Any], is_open=True)
    if has_fields(choice):
        return _describe_fields(choice)
    if isinstance(origin, type) and issubclass(origin, Mapping):
        return Form(is_object=True, others=[parts[-1]])
    if hasattr(origin, "_make"):
        return Form(items=list(member_types(choice).values()))
    is_collection = get_args(choice) or origin in (list, tuple, set, frozenset)
    return Form(items=parts if is_collection and origin is not Literal else [])


def _describe_fields(model: Any) -> Form:
    form = Form(is_object=True)
    if is_pydantic(model):
        form.fields = {info.alias or name: Any for name, info in model.model_computed_fields.items()}
        form.is_strict = model.model_config.get("extra") == "forbid"
        form.others = [Any] if model.model_config.get("extra") == "allow" else []
        form.has_code = reads_other_members(model)
        form.prepared = list_prepared_fields(model)
    fields = list_fields(model)
    for stored, each in fields.items():
        names = list(dict.fromkeys([stored, *(name for name in each.other_members if name not in fields)]))
        form.fields |= dict.fromkeys(names, each.kind)
        form.aliases |= {name: names[:at] for at, name in enumerate(names) if at > 0}
        if not each.other_members and is_required(model, each):
            form.required.append(stored)
        if stored not in form.prepared and (values := _list_values(each.kind)):
            form.tags[stored] = values
    return form


def _list_values(kind: Any) -> list[Any]:
    """The stored values of a type that consists of literals; otherwise none."""
    choices = list_choices(kind)
    if has_code_around(kind) or any(
        each is not NoneType and get_origin(each) is not Literal for each in choices
    ):
        return []
    literals = [value for each in choices for value in get_args(each) or [None]]
    values = [value.value if isinstance(value, Enum) else value for value in literals]
    return values if all(isinstance(value, str | int | None) for value in values) else []
