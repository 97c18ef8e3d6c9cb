"""Tells the cluster which members a model knows, so that a write removes no others.

The result is the member `known` of the operation `assign` (docs/reference/patches.md).
"""

from collections.abc import Sequence
from typing import Any

from ._model_forms import Form, list_forms

# Their number doubles with each level of a recursive union whose alternatives fit the same objects.
_ALTERNATIVES_MAX = 20_000


def describe_known(model: Any, document: Any, converted: Sequence[str]) -> Any:
    """Describes only the objects and arrays that the document has, so it ends for a recursive model.

    `converted` has the stored members that the code of the model has converted.
    """
    alternatives = 0

    # The cluster compares the known members of elements and of alternatives, so `lists_all` holds in those.
    def describe(kinds: Sequence[Any], values: list[Any], lists_all: bool, has_code: bool) -> Any:
        objects = [value for value in values if isinstance(value, dict)]
        elements = [element for value in values if isinstance(value, list) for element in value]
        if not (objects or elements):
            return True
        forms = list_forms(kinds)
        if all(form.is_open or not (form.is_object or form.items) for form in forms):
            return True
        has_code |= any(form.has_code for form in forms)
        match [form for form in forms if form.is_object and objects]:
            case []:
                known: dict[str, Any] = {"others": True}
            case [form]:
                known = describe_objects(form, objects, lists_all, has_code)
            case several:
                known = {"anyOf": [describe_alternative(form, objects, has_code) for form in several]}
        items = describe([kind for form in forms for kind in form.items], elements, True, has_code)
        if items is not True:
            return known | {"items": items}
        knows_all = known.get("others") is True and all(
            part is True for part in known.get("members", {}).values()
        )
        return knows_all or known

    def describe_alternative(form: Form, objects: list[Any], has_code: bool) -> dict[str, Any]:
        nonlocal alternatives
        if (alternatives := alternatives + 1) > _ALTERNATIVES_MAX:
            raise ValueError("it fits too many alternatives of its model; give each a Literal tag")
        # Code can supply a member that is missing.
        required = [] if has_code else form.required
        fitting = [
            each
            for each in objects
            if all(name in each for name in required)
            and all(name not in each or each[name] in values for name, values in form.tags.items())
        ]
        return {"required": required, "tags": form.tags} | describe_objects(form, fitting, True, has_code)

    def describe_objects(form: Form, objects: list[Any], lists_all: bool, has_code: bool) -> dict[str, Any]:
        members: dict[str, Any] = dict.fromkeys(converted if has_code else (), True)
        for name, kind in form.fields.items():
            parts = [each[name] for each in objects if name in each]
            part = describe([kind], parts, lists_all, has_code or name in form.prepared)
            if part is not True or form.others or lists_all or len(parts) < len(objects):
                members[name] = part
        known: dict[str, Any] = {"members": members} if members else {}
        if form.others:
            rest = [part for each in objects for name, part in each.items() if name not in form.fields]
            known["others"] = describe(form.others, rest, lists_all, has_code)
        elif form.is_strict or has_code:
            known["others"] = False
        return known

    return describe([model], [document], False, False)
