"""The members of a stored document that a model does not read, such as the fields of a newer version.

The cluster keeps them by itself in an object that stays in its place. So that one can also move, each object
that had some carries them, unseen by comparisons and dumps, and a write puts them back.
"""

import dataclasses
from collections import deque
from collections.abc import Iterator, Mapping, Set
from contextlib import suppress
from typing import Any, NamedTuple

from ._errors import bad_request
from ._held import find_note, hold
from ._model_code import omits_invalid
from ._model_fields import list_fields, list_parts
from ._models import is_pydantic

# Names and indexes.
type Path = tuple[str | int, ...]


class Addition(NamedTuple):
    """An unknown member, and the object of a document to which it belongs."""

    target: dict[str, Any]
    path: Path
    name: str
    value: Any
    # The object was read in another place.
    has_moved: bool
    # Those on the path to that place, such as `/0/2`.
    indexes: str

    @property
    def pointer(self) -> str:
        return _to_pointer((*self.path, self.name))


class _Origin(NamedTuple):
    # None: it is not known.
    keyspace: str | None
    # By `_name_model`.
    model: str
    members: dict[str, Any]
    path: Path = ()
    # The pointer to a collection of which the model has left out elements. No write can put those back.
    shortened: str | None = None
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
    parts = list(_list_parts(read, stored, ()))
    blank = _Origin(keyspace, _name_model(model), {})
    kinds: set[Any] = {type(own) for own, *_ in parts}
    found, shortened = [], None
    for own, document, path, known in parts:
        if isinstance(document, list):
            # Equal elements of a set are no loss.
            if len(own) < len(set(map(repr, document))):
                shortened = _to_pointer(path)
                found += [(element, blank._replace(shortened=shortened)) for element in own]
        elif members := {name: part for name, part in document.items() if name not in known}:
            found.append((own, blank._replace(members=members, path=path)))
            if isinstance(own, Mapping) and any(map(omits_invalid, kinds)):
                shortened = _to_pointer(path)
    if found or shortened is not None:
        others = tuple(
            (own, origin)
            for own, origin in found
            if not _attach(own, origin) and origin.members and own is not read
        )
        _attach(read, (_get_origin(read) or blank)._replace(others=others, shortened=shortened))


def is_carrier(value: Any, keyspace: str) -> bool:
    """Whether a model has read the value, or the one of which it is a copy, with unknown members."""
    # A dict does not tell which model that was.
    return (
        not isinstance(value, dict)
        and (origin := _get_origin(value)) is not None
        and origin.keyspace == keyspace
    )


def refuse_carriers(value: Any, document: Any) -> None:
    """Raises `HF_BAD_REQUEST` if an object that is sent without its model carries unknown members.

    Putting them back could replace newer ones, or publish them in another keyspace. Parts that `document`
    shares with the value are left to the caller.
    """
    _refuse_loss(_get_origin(value), document)
    for own, target, *_ in _list_parts(value, document, ()):
        _refuse_loss(_get_origin(own), target)


def _refuse_loss(origin: _Origin | None, target: Any) -> None:
    if origin is None or not isinstance(target, dict):
        return
    for name in origin.members:
        if name not in target:
            raise bad_request(
                f"the value would lose {_to_pointer((*origin.path, name))}, a stored member that the model "
                "which has read it does not know: write it with set or update of that model, or pass a new "
                "dict, such as its model_dump(), to drop such members"
            )


def list_additions(value: Any, document: Any, keyspace: str, model: Any) -> list[Addition]:
    """The members that the objects of a value carry. `document` is its JSON form, and has the targets.

    They reach another keyspace only through the model that has read them, because a model can also serve to
    hide fields from a copy. `model` is None for a keyspace without one. Raises `ValueError` if the read has
    left out elements, and `HF_BAD_REQUEST` if they cannot reach the keyspace. That is empty for a value which
    is no row.
    """
    root = _get_origin(value)
    others = {id(own): origin for own, origin in (root.others if root else ())}
    additions = []
    for own, target, path, _ in _list_parts(value, document, ()):
        origin = _get_origin(own) or others.get(id(own))
        if origin is None or not (origin.keyspace == keyspace or origin.model == _name_model(model)):
            if keyspace:
                _refuse_loss(origin, target)
            continue
        if origin.shortened is not None:
            raise ValueError(
                f"it would erase the elements of {origin.shortened or 'the value'} that its model has left "
                "out; update the other fields, or use patch"
            )
        has_moved = _to_pointer(origin.path) != _to_pointer(path)
        indexes = "".join(f"/{step}" for step in origin.path if isinstance(step, int))
        additions += [
            Addition(target, path, name, member, has_moved, indexes)
            for name, member in origin.members.items()
            if name not in target
        ]
    return additions


def describe_carried(additions: list[Addition]) -> dict[str, Any]:
    """The member `carried` of the operation `assign`, for the additions that their targets have got."""
    carried: dict[str, Any] = {}
    for target, path, name, *_, indexes in additions:
        if name in target:
            parent = carried
            for step in path:
                parent = parent.setdefault(str(step), {})
            parent[name] = indexes or True
    return {"carried": carried} if carried else {}


def _to_pointer(path: Path) -> str:
    return "".join("/*" if isinstance(step, int) else f"/{step}" for step in path)


def _name_model(model: Any) -> str:
    """Unlike some types, their names can be pickled together with a value."""
    return repr(model)


def _attach(own: Any, origin: _Origin) -> bool:
    """Returns whether the copies of the object have the origin too."""
    if is_pydantic(type(own)):
        names = _FieldsSet(own.__pydantic_fields_set__)
        names.origin = origin
        object.__setattr__(own, "__pydantic_fields_set__", names)
    elif dataclasses.is_dataclass(own) and hasattr(own, "__dict__"):
        attributes = _Attributes(vars(own))
        attributes.origin = origin
        object.__setattr__(own, "__dict__", attributes)
    else:
        if isinstance(own, dict) or dataclasses.is_dataclass(own):
            hold(own, origin)
        return False
    return True


def _get_origin(own: Any) -> _Origin | None:
    holder = own.__pydantic_fields_set__ if is_pydantic(type(own)) else getattr(own, "__dict__", None)
    return holder.origin if isinstance(holder, _FieldsSet | _Attributes) else find_note(own)


def _list_parts(value: Any, json: Any, path: Path) -> Iterator[tuple[Any, Any, Path, Set[str]]]:
    """Each object of a value with its JSON form, its path, and the members that it stands for.

    Also each collection that is shorter than its array. The elements of those and of sets cannot be paired.
    """
    if value is json or not isinstance(json, dict | list):
        return
    if is_pydantic(type(value)) and value.__pydantic_root_model__:
        yield from _list_parts(value.root, json, path)
    elif isinstance(json, list):
        if isinstance(value, list | tuple | deque | Set) and len(value) < len(json):
            yield value, json, path, frozenset()
        elif isinstance(value, list | tuple | deque) and len(value) == len(json):
            for index, (element, stored) in enumerate(zip(value, json, strict=True)):
                if isinstance(stored, dict | list):
                    yield from _list_parts(element, stored, (*path, index))
    elif (parts := _name_parts(value, json)) is not None:
        yield value, json, path, parts.keys()
        for name, part in parts.items():
            if isinstance(stored := json.get(name), dict | list):
                yield from _list_parts(part, stored, (*path, name))


def _name_parts(value: Any, json: dict[str, Any]) -> Mapping[str, Any] | None:
    """The parts of an object by the names under which this document has them."""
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
            if stored not in json
            for other in [name for name in field.other_members if name in json][:1]
        }
        return computed | aliases | dict(parts)
    return None
