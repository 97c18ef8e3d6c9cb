"""The members of a stored document that a model does not read, such as the fields of a newer version.

The cluster keeps them by itself, except in an element of a list that has changed. So each object that had
some carries them, unseen by comparisons and dumps, and a write puts them back.
"""

import dataclasses
from collections import deque
from collections.abc import Iterator, Mapping, Set
from contextlib import suppress
from typing import Any, NamedTuple, TypeAlias

from ._model_fields import list_fields, list_parts
from ._models import is_pydantic

Path: TypeAlias = tuple[str, ...]
# The step into a set, whose elements cannot be paired with those of the stored array.
_ANY_ELEMENT = "{*}"


class _Place(NamedTuple):
    # With `*` for every index, and with the indexes.
    path: Path = ()
    steps: Path = ()
    # The JSON of the outermost element of a list around it.
    element: Any = None


class Addition(NamedTuple):
    """An unknown member, and the object of a document to which it belongs."""

    target: dict[str, Any]
    name: str
    value: Any
    # Of the target, and of the object that had the member when it was read.
    place: _Place
    origin: _Place

    @property
    def path(self) -> Path:
        return (*self.place.path, self.name)


class _Origin(NamedTuple):
    # None: it is not known.
    keyspace: str | None
    # By `_name_model`.
    model: str
    members: dict[str, Any]
    place: _Place = _Place()
    # Only of a whole document: the origins of those objects that cannot carry their own.
    others: tuple[tuple[Any, Any], ...] = ()


class _FieldsSet(set[str]):
    """Pydantic keeps this set through `model_copy`, `copy`, assignments and pickling."""

    origin: _Origin


class _Attributes(dict[str, Any]):
    """The `__dict__` of a dataclass. A further attribute would show in `vars`."""

    origin: _Origin


def carry_unknown(stored: Any, read: Any, keyspace: str | None, model: Any) -> None:
    """Attaches to the result of a model what that has dropped of the stored document."""
    found = [
        (own, _Origin(keyspace, _name_model(model), members, place))
        for own, document, place, known in _list_objects(read, stored, _Place())
        if (members := {name: part for name, part in document.items() if name not in known})
    ]
    if found:
        others = tuple(
            (own, origin)
            for own, origin in found
            if _ANY_ELEMENT not in origin.place.path and not _attach(own, origin)
        )
        _attach(
            read, (_get_origin(read) or _Origin(keyspace, _name_model(model), {}))._replace(others=others)
        )


def is_carrier(value: Any, keyspace: str) -> bool:
    """Whether a model has read the value, or the one of which it is a copy, with unknown members."""
    return (origin := _get_origin(value)) is not None and origin.keyspace == keyspace


def list_additions(value: Any, document: Any, keyspace: str, model: Any) -> list[Addition]:
    """The members that the objects of a value carry. `document` is its JSON form, and has the targets.

    They reach another keyspace only through the model that has read them, because a model can also serve to
    hide fields from a copy. `model` is None for a keyspace without one.
    """
    root = _get_origin(value)
    others = {id(own): origin for own, origin in (root.others if root else ())}
    return [
        Addition(target, name, member, place, origin.place)
        for own, target, place, known in _list_objects(value, document, _Place())
        if (origin := _get_origin(own) or others.get(id(own)))
        and (origin.keyspace == keyspace or origin.model == _name_model(model))
        for name, member in origin.members.items()
        if name not in known and name not in target
    ]


def describe_carried(additions: list[Addition]) -> dict[str, Any]:
    """The member `carried` of the operation `assign`, which keeps them from replacing newer ones.

    Those of an object that has moved are not listed: the stored ones in its new place belong to another.
    """
    carried: dict[str, Any] = {}
    edits: dict[int, bool] = {}
    for target, name, _, (path, steps, element), origin in additions:
        if path != origin.path or name not in target:
            continue
        if id(element) not in edits:
            edits[id(element)] = _omit_null(element) != _omit_null(origin.element)
        parent = carried
        for step in steps:
            parent = parent.setdefault(step, {})
        parent[name] = "edited" if edits[id(element)] else True
    return carried


def _omit_null(json: Any) -> Any:
    """A model writes `null` for a member that was absent."""
    if isinstance(json, dict):
        return {name: _omit_null(part) for name, part in json.items() if part is not None}
    return [_omit_null(part) for part in json] if isinstance(json, list) else json


def _name_model(model: Any) -> str:
    """Unlike some types, their names can be pickled together with a value."""
    return repr(model)


def _attach(own: Any, origin: _Origin) -> bool:
    if is_pydantic(type(own)):
        names = _FieldsSet(own.__pydantic_fields_set__)
        names.origin = origin
        object.__setattr__(own, "__pydantic_fields_set__", names)
    elif dataclasses.is_dataclass(own) and hasattr(own, "__dict__"):
        attributes = _Attributes(vars(own))
        attributes.origin = origin
        object.__setattr__(own, "__dict__", attributes)
    return _get_origin(own) is origin


def _get_origin(own: Any) -> _Origin | None:
    holder = own.__pydantic_fields_set__ if is_pydantic(type(own)) else getattr(own, "__dict__", None)
    return holder.origin if isinstance(holder, _FieldsSet | _Attributes) else None


def _list_objects(
    value: Any, json: Any, place: _Place
) -> Iterator[tuple[Any, dict[str, Any], _Place, Set[str]]]:
    """Each object of a value with its JSON form, its place, and the members that it stands for."""
    if value is json or not isinstance(json, dict | list):
        return
    path, steps, outer = place
    if is_pydantic(type(value)) and value.__pydantic_root_model__:
        yield from _list_objects(value.root, json, place)
    elif isinstance(json, list):
        if isinstance(value, list | tuple | deque | Set) and len(value) == len(json):
            inner = (*path, _ANY_ELEMENT if isinstance(value, Set) else "*")
            for index, (element, stored) in enumerate(zip(value, json, strict=True)):
                if isinstance(stored, dict | list):
                    yield from _list_objects(
                        element, stored, _Place(inner, (*steps, str(index)), outer or stored)
                    )
    elif (parts := _name_parts(value, json)) is not None:
        yield value, json, place, parts.keys()
        for name, part in parts.items():
            if isinstance(stored := json.get(name), dict | list):
                yield from _list_objects(part, stored, _Place((*path, name), (*steps, name), outer))


def _name_parts(value: Any, json: dict[str, Any]) -> Mapping[str, Any] | None:
    """The parts of an object by all the names under which a document can have them."""
    if isinstance(value, Mapping):
        # A model can convert the keys of a dict, but keeps their order.
        is_converted = (
            value.keys() != json.keys() and len(value) == len(json) and not value.keys() & json.keys()
        )
        return dict(zip(json, value.values(), strict=True)) if is_converted else value
    # A model with a field that is read from a nested path cannot be written.
    with suppress(TypeError):
        if (parts := list_parts(value)) is None or isinstance(value, list | tuple):
            return None
        kind: Any = type(value)
        if not is_pydantic(kind):
            return parts
        computed = {info.alias or name: None for name, info in kind.model_computed_fields.items()}
        aliases = {
            other: parts[stored]
            for stored, field in list_fields(kind).items()
            for other in field.other_members
        }
        return computed | aliases | dict(parts)
    return None
