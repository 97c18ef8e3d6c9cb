"""The members of a stored document that a model does not read, such as the fields of a newer version.

Each object that had some carries them, unseen by comparisons and dumps, so that a write can put them back.
"""

import dataclasses
from collections import OrderedDict, deque
from collections.abc import Iterator, Mapping, Set
from contextlib import suppress
from typing import Any, NamedTuple, Self, TypeAlias

from ._model_fields import list_fields, list_parts
from ._models import is_pydantic

Path: TypeAlias = tuple[str, ...]
Layout: TypeAlias = dict[Path, tuple[int, str]]
"""By the path of objects with unknown members: their number, and one member. Elements of lists share `*`."""

_LOGGED_KEYS_MAX = 50_000
# The step into a set, whose elements cannot be paired with those of the stored array.
_ANY_ELEMENT = "{*}"


class Addition(NamedTuple):
    """An unknown member, and the object of a document to which it belongs."""

    target: dict[str, Any]
    path: Path
    value: Any


class _Origin(NamedTuple):
    # The members are written only there, because a model can also serve to hide fields from a copy.
    # None: it is not known, so a write is refused.
    keyspace: str | None
    members: dict[str, Any]
    # Only of a whole document: its layout, and the origins of those objects that cannot carry their own.
    layout: Layout | None = None
    others: tuple[tuple[Any, Any], ...] = ()


class _FieldsSet(set[str]):
    """Pydantic keeps this set through `model_copy`, `copy`, assignments and pickling."""

    origin: _Origin


class _Attributes(dict[str, Any]):
    """The `__dict__` of a dataclass. A further attribute would show in `vars`."""

    origin: _Origin


class ReadLog:
    """The keys in which a client has last read unknown members.

    A value that was built field by field does not carry them, so only this shows what its write would erase.
    """

    def __init__(self) -> None:
        self._entries: OrderedDict[tuple[str, bytes], tuple[Any, Layout]] = OrderedDict()

    def __deepcopy__(self, _: object) -> Self:
        return self

    def record(self, keyspace: str, key: bytes, model: Any, layout: Layout) -> None:
        self.forget(keyspace, key)
        if layout:
            self._entries[keyspace, key] = model, layout
        if len(self._entries) > _LOGGED_KEYS_MAX:
            self._entries.popitem(last=False)

    def find(self, keyspace: str, key: bytes, model: Any) -> Layout | None:
        reader, layout = self._entries.get((keyspace, key), (None, None))
        return layout if reader == model else None

    def forget(self, keyspace: str, key: bytes) -> None:
        self._entries.pop((keyspace, key), None)


def carry_unknown(stored: Any, read: Any, keyspace: str | None) -> Layout:
    """Attaches to the result of a model what that has dropped of the stored document."""
    layout: Layout = {}
    found = []
    for own, document, path, known in _list_objects(read, stored, ()):
        members = {name: part for name, part in document.items() if name not in known}
        found.append((own, path, _Origin(keyspace, members)))
        if members:
            layout[path] = layout.get(path, (0, ""))[0] + 1, next(iter(members))
    if layout:
        others = tuple(
            (own, origin)
            for own, path, origin in found
            if path in layout and _ANY_ELEMENT not in path and not _attach(own, origin)
        )
        root = _get_origin(read) or _Origin(keyspace, {})
        _attach(read, root._replace(layout=layout, others=others))
    return layout


def list_additions(value: Any, document: Any, keyspace: str, logged: Layout | None) -> list[Addition]:
    """The members that the objects of a value carry. `document` is its JSON form, and has the targets.

    Raises `ValueError` if a new object takes the place of one with unknown members.
    """
    root = _get_origin(value)
    if root is None or root.layout is None or root.keyspace not in (keyspace, None):
        root = _Origin(keyspace, {}, logged)
    others = {id(own): origin for own, origin in root.others}
    additions: list[Addition] = []
    carriers: dict[Path, int] = {}
    created: set[Path] = set()
    for own, target, path, known in _list_objects(value, document, ()):
        origin = _get_origin(own) or others.get(id(own))
        if origin is None or origin.keyspace != keyspace:
            created.add(path)
        elif origin.members:
            carriers[path] = carriers.get(path, 0) + 1
            unknown = (name for name in origin.members if name not in known and name not in target)
            additions += (Addition(target, (*path, name), origin.members[name]) for name in unknown)
    for path, (count, example) in (root.layout or {}).items():
        if path in created and carriers.get(path, 0) < count:
            raise ValueError(
                f"it would erase {'.'.join((*path, example))}, which was stored at the last read and which "
                "the model does not know: write the object that get returned, or its model_copy, or use "
                "patch. To erase it, write without the model"
            )
    return additions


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


def _list_objects(value: Any, json: Any, path: Path) -> Iterator[tuple[Any, dict[str, Any], Path, Set[str]]]:
    """Each object of a value with its JSON form, its path, and the members that it stands for."""
    if value is json or not isinstance(json, dict | list):
        return
    if is_pydantic(type(value)) and value.__pydantic_root_model__:
        yield from _list_objects(value.root, json, path)
    elif isinstance(json, list):
        if isinstance(value, list | tuple | deque | Set) and len(value) == len(json):
            step = _ANY_ELEMENT if isinstance(value, Set) else "*"
            for element, stored in zip(value, json, strict=True):
                yield from _list_objects(element, stored, (*path, step))
    elif (parts := _name_parts(value, json)) is not None:
        yield value, json, path, parts.keys()
        for name, part in parts.items():
            yield from _list_objects(part, json.get(name), (*path, name))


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
