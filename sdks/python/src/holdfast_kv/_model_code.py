"""Finds the code of a model, such as its validators, whose effects its fields do not show."""

from functools import lru_cache
from types import UnionType
from typing import Any, Union, get_args, get_origin

from ._model_fields import list_fields
from ._models import is_pydantic

# The validators of the types in these modules take `info`, but know nothing of the models that use them.
_TYPE_LIBRARIES = ("pydantic.types", "pydantic_extra_types.")


def reads_other_members(model: Any) -> bool:
    """Whether the model gets the stored document before its fields do, or reads one from a nested path."""
    if not is_pydantic(model):
        return False
    decorators = model.__pydantic_decorators__
    validators = (*decorators.model_validators.values(), *decorators.root_validators.values())
    aliases = [getattr(field.validation_alias, "choices", ()) for field in model.model_fields.values()]
    has_path = any(len(getattr(choice, "path", ())) > 1 for choices in aliases for choice in choices)
    return has_path or any(validator.info.mode != "after" for validator in validators)


@lru_cache(maxsize=256)
def has_model_code(model: Any) -> bool:
    """Whether the model runs code that can see more than one of its fields."""
    if not is_pydantic(model):
        # A dataclass of pydantic validates in its constructor, which needs all the fields.
        origin = get_origin(model) or model
        return hasattr(origin, "__post_init__") or hasattr(origin, "__pydantic_validator__")
    decorators = model.__pydantic_decorators__
    if decorators.model_validators or decorators.root_validators or decorators.model_serializers:
        return True
    # pydantic adds a `model_post_init` of its own to a model with private attributes.
    hooks = [vars(base).get(name) for base in model.__mro__[:-1] for name in ("__init__", "model_post_init")]
    if any(hook and not hook.__module__.startswith(("pydantic.", "sqlmodel.", "typing")) for hook in hooks):
        return True
    return _reads_other_fields(model)


def _reads_other_fields(model: Any) -> bool:
    """Looks for a validator that takes `info`, or a default factory that takes the data.

    The core schema has them in one form, whether they come from a decorator, an annotation or a custom type.
    """
    root = model.__pydantic_core_schema__
    definitions = {each["ref"]: each for each in root.get("definitions", ())}
    pending: list[Any] = [root["schema"] if definitions else root]
    while pending:
        match pending.pop():
            case {"type": "with-info", "function": function}:
                if not str(getattr(function, "__module__", "")).startswith(_TYPE_LIBRARIES):
                    return True
            case {"default_factory_takes_data": True}:
                return True
            case {"type": "model", "cls": nested} if nested is not model:
                # The validators of a nested model see only the fields of that model.
                pass
            case {"type": "definition-ref", "schema_ref": reference}:
                pending.append(definitions.pop(reference, None))
            case {"type": "default", "schema": inner}:
                pending.append(inner)
            case dict(parts):
                pending += parts.values()
            case list(parts) | tuple(parts):
                pending += parts
    return False


@lru_cache(maxsize=256)
def omits_invalid(model: Any) -> bool:
    """Whether the model has `OnErrorOmit` at any depth."""
    pending: list[Any] = [model.__pydantic_core_schema__] if is_pydantic(model) else []
    while pending:
        match pending.pop():
            case {"on_error": "omit"}:
                return True
            case dict(parts):
                pending += parts.values()
            case list(parts) | tuple(parts):
                pending += parts
    return False


def has_code_around(kind: Any, *, is_before: bool = False) -> bool:
    """Whether one of the wrappers that `list_choices` removes has a validator or a serializer.

    With `is_before`, only a validator that gets the stored value counts.
    """
    if inner := getattr(kind, "__supertype__", None) or getattr(kind, "__value__", None):
        return has_code_around(inner, is_before=is_before)
    if is_pydantic(kind) and kind.__pydantic_root_model__:
        has_own = (
            reads_other_members(kind) or bool(list_prepared_fields(kind))
            if is_before
            else has_model_code(kind) or _has_root_code(kind)
        )
        return has_own or has_code_around(kind.model_fields["root"].annotation, is_before=is_before)
    if hasattr(kind, "__metadata__"):
        has_own = any(
            _is_preparing(part) if is_before else hasattr(part, "func") for part in kind.__metadata__
        )
        return has_own or has_code_around(get_args(kind)[0], is_before=is_before)
    choices = get_args(kind) if get_origin(kind) in (Union, UnionType) else ()
    return any(has_code_around(choice, is_before=is_before) for choice in choices)


def list_prepared_fields(model: Any) -> set[str]:
    """The stored names of those fields of a pydantic model whose stored value a validator gets first."""
    validators = model.__pydantic_decorators__.field_validators.values()
    named = {name for each in validators if each.info.mode != "after" for name in each.info.fields}
    return {
        stored
        for stored, field in list_fields(model).items()
        if named & {field.name, "*"} or any(map(_is_preparing, model.model_fields[field.name].metadata))
    }


def _is_preparing(metadata: Any) -> bool:
    return type(metadata).__name__ in ("BeforeValidator", "WrapValidator", "PlainValidator")


def _has_root_code(model: Any) -> bool:
    decorators = model.__pydantic_decorators__
    is_annotated = any(hasattr(part, "func") for part in model.model_fields["root"].metadata)
    return is_annotated or bool(decorators.field_validators or decorators.field_serializers)
