"""Tells the cluster which members a model knows, so that a write removes no others.

The result is the member `known` of the operation `assign` (docs/reference/patches.md).
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, TypeVar, get_args, get_origin

from ._model_code import has_code_around, list_prepared_fields, reads_other_members
from ._model_fields import has_fields, list_choices, list_fields
from ._models import is_pydantic, member_types


@dataclass
class _Forms:
    """What a type can be, within its aliases and unions."""

    fields: dict[str, list[Any]] = field(default_factory=dict)
    # The values of dicts.
    others: list[Any] = field(default_factory=list)
    items: list[Any] = field(default_factory=list)
    has_object: bool = False
    # It refuses other members.
    is_strict: bool = False
    # Its code gets the stored value first, and could read any member in it. Likewise that of some fields.
    has_code: bool = False
    prepared: set[str] = field(default_factory=set)
    # It takes any value as it is.
    is_open: bool = False


def describe_known(model: Any, document: Any, converted: Sequence[str]) -> Any:
    """Describes only the objects and arrays that the document has, so it ends for a recursive model.

    `converted` has the stored members that the code of the model has converted.
    """

    def describe(kinds: Sequence[Any], values: list[Any], is_in_array: bool, has_code: bool) -> Any:
        objects = [value for value in values if isinstance(value, dict)]
        elements = [element for value in values if isinstance(value, list) for element in value]
        if not (objects or elements) or (forms := _find_forms(kinds)).is_open:
            return True
        has_code |= forms.has_code
        known: dict[str, Any] = {}
        members = dict.fromkeys(converted if has_code else (), True)
        if not (objects and forms.has_object):
            known["others"], members = True, {}
        else:
            for name, inner in forms.fields.items():
                parts = [each[name] for each in objects if name in each]
                part = describe(inner, parts, is_in_array, has_code or name in forms.prepared)
                # Elements are paired by their known members, so all of those are listed.
                if part is not True or forms.others or is_in_array or len(parts) < len(objects):
                    members[name] = part
            if forms.others:
                rest = [part for each in objects for name, part in each.items() if name not in forms.fields]
                known["others"] = describe(forms.others, rest, is_in_array, has_code)
            elif forms.is_strict or has_code:
                known["others"] = False
        if (items := describe(forms.items, elements, True, has_code)) is not True:
            known["items"] = items
        if known == {"others": True} and all(part is True for part in members.values()):
            return True
        return known | {"members": members} if members else known

    return describe([model], [document], False, False)


def _find_forms(kinds: Sequence[Any]) -> _Forms:
    try:
        return _collect_forms(tuple(kinds))
    except TypeError:
        # An annotation can have metadata without a hash.
        return _collect_forms.__wrapped__(tuple(kinds))


@lru_cache(maxsize=1024)
def _collect_forms(kinds: tuple[Any, ...]) -> _Forms:
    forms = _Forms(has_code=any(has_code_around(kind, is_before=True) for kind in kinds))
    for choice in (choice for kind in kinds for choice in list_choices(kind)):
        origin = get_origin(choice) or choice
        parts = [part for part in get_args(choice) if part is not ...] or [Any]
        if origin in (Any, object) or isinstance(origin, TypeVar):
            forms.is_open = True
        elif has_fields(choice):
            _add_fields(forms, choice)
        elif isinstance(origin, type) and issubclass(origin, Mapping):
            forms.has_object = True
            forms.others.append(parts[-1])
        elif hasattr(origin, "_make"):
            forms.items += member_types(choice).values()
        elif get_args(choice) or origin in (list, tuple, set, frozenset):
            forms.items += parts
    return forms


def _add_fields(forms: _Forms, model: Any) -> None:
    forms.has_object = True
    for stored, each in list_fields(model).items():
        for name in (stored, *each.other_members):
            forms.fields.setdefault(name, []).append(each.kind)
    if not is_pydantic(model):
        return
    for name, info in model.model_computed_fields.items():
        forms.fields.setdefault(info.alias or name, []).append(Any)
    forms.is_strict |= model.model_config.get("extra") == "forbid"
    forms.others += [Any] if model.model_config.get("extra") == "allow" else []
    forms.has_code |= reads_other_members(model)
    forms.prepared |= list_prepared_fields(model)
