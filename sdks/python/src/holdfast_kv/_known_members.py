"""Tells the cluster which members a model knows, so that a write removes no others.

The results are the members `known` and `definitions` of the operation `assign` (docs/reference/patches.md).
"""

from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import Any

from ._model_forms import Form, list_forms

# A generic model can expand without end. Of further types, nothing counts as known.
_DEFINITIONS_MAX = 1000
_NOTHING = {"others": False, "items": {}}


def describe_write(model: Any, document: Any, converted: Sequence[str]) -> dict[str, Any]:
    """Empty if the model knows every possible member.

    `converted` has the stored members that the code of the model has converted.
    """
    description = _describe_model(model, tuple(converted))
    known = description.get("known", {})
    if "members" not in known or not isinstance(known.get("others", False), bool):
        return description
    # The members of the value need no mention if they replace the stored ones as a whole.
    present = document if isinstance(document, dict) else {}
    members = {
        name: part for name, part in known["members"].items() if not (part is True and name in present)
    }
    return description | {"known": known | {"members": members}}


def describe_fields(model: Any, names: Iterable[str]) -> dict[str, Any]:
    """Only some fields of an object; the others stay. Empty if these can be replaced as they are."""
    description = _describe_model(model, ())
    known, given = description.get("known", {}), list(names)
    aliases = {name: before for name, before in known.get("aliases", {}).items() if before[0] in given}
    others = True if known.get("others", False) is False else known["others"]
    members = {name: known.get("members", {}).get(name, others) for name in (*given, *aliases)}
    if not aliases and all(part is True for part in members.values()):
        return {}
    return description | {"known": {"members": members, "aliases": aliases}}


def _describe_model(model: Any, converted: tuple[str, ...]) -> dict[str, Any]:
    try:
        return _describe(model, converted)
    except TypeError:
        # An annotation can have metadata without a hash.
        return _describe.__wrapped__(model, converted)


@lru_cache(maxsize=256)
def _describe(model: Any, converted: tuple[str, ...]) -> dict[str, Any]:
    """The whole model, because the cluster also looks for hidden members in the objects that are removed."""
    places: list[tuple[list[Any], bool]] = []
    can_hide = False

    def refer(kinds: list[Any], has_code: bool) -> Any:
        try:
            if all(map(_is_whole, list_forms(kinds))):
                return True
        except TypeError, NameError:
            # A value of this type cannot be written.
            return _NOTHING
        if (kinds, has_code) not in places:
            if len(places) == _DEFINITIONS_MAX:
                return _NOTHING
            places.append((kinds, has_code))
        return places.index((kinds, has_code))

    def describe_object(form: Form, has_code: bool) -> dict[str, Any]:
        nonlocal can_hide
        can_hide |= not form.others
        members = dict.fromkeys(converted if has_code else (), True) | {
            name: refer([kind], has_code or name in form.prepared) for name, kind in form.fields.items()
        }
        known: dict[str, Any] = {"members": members} | ({"aliases": form.aliases} if form.aliases else {})
        if form.others:
            return known | {"others": refer(form.others, has_code)}
        return known | ({"others": False} if form.is_strict or has_code else {})

    def describe_forms(kinds: list[Any], has_code: bool) -> dict[str, Any]:
        forms = list_forms(kinds)
        has_code |= any(form.has_code for form in forms)
        match [form for form in forms if form.is_object]:
            case []:
                known: dict[str, Any] = {"others": True}
            case [form]:
                known = describe_object(form, has_code)
            case several:
                # Code can supply a member that is missing.
                known = {
                    "anyOf": [
                        {"required": [] if has_code else form.required, "tags": form.tags}
                        | describe_object(form, has_code)
                        for form in several
                    ]
                }
        items = refer([kind for form in forms for kind in form.items], has_code)
        return known if items is True else known | {"items": items}

    root = describe_forms([model], False)
    # The list grows meanwhile.
    definitions = [describe_forms(*place) for place in places]
    return {"known": root} | ({"definitions": definitions} if definitions else {}) if can_hide else {}


def _is_whole(form: Form) -> bool:
    """It takes any value, or is a scalar, or a list or a dict of scalars."""
    is_collection = not form.is_object or bool(form.others and not form.fields)
    inner = list_forms([*form.others, *form.items]) if is_collection else []
    return form.is_open or (
        is_collection and all(each.is_open or not (each.is_object or each.items) for each in inner)
    )
