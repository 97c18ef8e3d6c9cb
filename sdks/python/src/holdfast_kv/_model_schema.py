"""The JSON Schema of a pydantic model, as the codec stores its values."""

import sys
from collections.abc import Mapping
from decimal import Decimal
from enum import Enum, Flag
from typing import Any

from ._codecs import snapshot
from ._errors import bad_request
from ._model_code import has_model_code
from ._model_fields import find_difference, is_generating
from ._models import SetElements, dump

_DERIVES_VALUES = "holdfast:derives-values"
"""Ends the `$comment` of a model whose code can find another value for a missing field than its default."""
_READ_RULE_PREFIX = "holdfast:reads "
"""Begins a `$comment` that migrations compare, for what decides how a value is read but has no keyword."""
_READS_STRICTLY = f"{_READ_RULE_PREFIX}strictly"
"""Begins the `$comment` of an object whose model refuses to read an unknown field."""


def to_json_schema(model: Any) -> Any:
    """The schema of the documents that `encode_model` makes of a pydantic model.

    Migrations store its defaults. So it has only the constants that the model reads back, in the form in
    which a write would store them. A field with another default is required.

    Raises `HF_BAD_REQUEST` if pydantic cannot describe the model.
    """
    base: Any = sys.modules["pydantic.json_schema"].GenerateJsonSchema
    core = sys.modules["pydantic_core"]
    definitions = model.__pydantic_core_schema__.get("definitions", [])
    serialized: list[Any] = []
    configs: list[Any] = [None]
    fields: dict[int, Any] = {}
    derives_values = False

    def decimal_schema(self: Any, schema: Any) -> Any:
        # SQL would not find a Decimal that another writer has stored as text.
        both = base.decimal_schema(self, schema)
        numbers = [choice for choice in both.get("anyOf", []) if choice.get("type") == "number"]
        # Pydantic 2.14 describes the digits only in the pattern of that text.
        digits = [f"{key}={schema[key]}" for key in ("max_digits", "decimal_places") if key in schema]
        comment = {"$comment": _READ_RULE_PREFIX + ", ".join(digits)} if digits else {}
        return numbers[0] | {"format": "decimal"} | comment if numbers else both

    def default_schema(self: Any, schema: Any) -> Any:
        return self.generate_inner(schema["schema"])

    def find_default(self: Any, schema: Any) -> dict[str, Any]:
        factory = schema.get("default_factory")
        if not has_default(schema) or is_generating(factory):
            return {}
        # Pydantic does not validate defaults, so each must be read back as it is, like a written value.
        whole = {"type": "definitions", "schema": schema, "definitions": definitions}
        try:
            default = factory() if factory else schema["default"]
            stored = snapshot(_to_stored(default, self.encode_default))
            read = core.SchemaValidator(whole, configs[-1]).validate_python(stored, strict=False)
            return {} if find_difference(default, read, "") else {"default": stored}
        except Exception:
            # The validators of an application can raise anything.
            return {}

    def has_default(schema: Any) -> bool:
        # `MISSING` is the sentinel of pydantic 2.12 for a field that is not written.
        absent = getattr(core, "MISSING", ...)
        return "default_factory" in schema or schema.get("default", absent) is not absent

    def model_schema(self: Any, schema: Any) -> Any:
        configs.append(schema.get("config"))
        try:
            return base.model_schema(self, schema)
        finally:
            configs.pop()

    def generate_inner(self: Any, schema: Any) -> Any:
        # `field_is_required` has described this field already, and its answer must fit the result.
        return fields.pop(id(schema)) if id(schema) in fields else describe(self, schema)

    def describe(self: Any, schema: Any) -> Any:
        nonlocal derives_values
        before = len(serialized)
        try:
            result = base.generate_inner(self, schema)
        except core.PydanticOmit:
            # `SkipJsonSchema` hides a part from the readers of an API, but it is still stored.
            return {"type": "null"} if schema["type"] == "none" else {}
        derives_values |= _can_derive(schema, result)
        serializer = schema.get("serialization") or {}
        if "function" in serializer and not _is_of_pydantic(serializer["function"]):
            # The result of the serializer is stored, or the number or the time whose text it is.
            serialized.append(schema)
            own = self.generate_inner(serializer["return_schema"]) if "return_schema" in serializer else {}
            return own if own in ({}, result) else {"anyOf": [result, own]}
        if not schema["type"].endswith("-field"):
            return result
        if "validation_alias" in schema and (configs[-1] or {}).get("validate_by_alias") is False:
            raise TypeError("a field is stored under its alias, so validate_by_alias must not be False")
        result.pop("default", None)
        default = {} if schema.get("serialization_exclude") else find_default(self, schema["schema"])
        # The form in which a serializer would store a default is unknown.
        return result if len(serialized) > before and default != {"default": None} else result | default

    def field_is_required(self: Any, field: Any, total: bool) -> bool:
        fields[id(field)] = described = describe(self, field)
        is_unknown = has_default(field["schema"]) and "default" not in described
        is_stored = not field.get("serialization_exclude") and not field.get("serialization_exclude_if")
        return (is_unknown and is_stored) or bool(base.field_is_required(self, field, total))

    def tagged_union_schema(self: Any, schema: Any) -> Any:
        # A function can choose between alternatives that overlap.
        result = base.tagged_union_schema(self, schema)
        return result if "discriminator" in result else {"anyOf": result["oneOf"]}

    def enum_schema(self: Any, schema: Any) -> Any:
        kind = schema["cls"]
        return ({"type": "integer"} if issubclass(kind, Flag) else base.enum_schema(self, schema)) | (
            _name_numbers(kind)
        )

    def literal_schema(self: Any, schema: Any) -> Any:
        return base.literal_schema(self, schema) | _name_numbers(schema["expected"])

    def dict_schema(self: Any, schema: Any) -> Any:
        result = base.dict_schema(self, schema)
        keys = self.generate_inner(schema["keys_schema"]) if "keys_schema" in schema else {}
        kind = keys.get("type", "string")
        return result if kind == "string" else result | {"$comment": f"{_READ_RULE_PREFIX}{kind} keys"}

    def named_tuple_schema(self: Any, schema: Any) -> Any:
        return _name_elements(base.named_tuple_schema(self, schema), schema["fields"])

    def p_arguments_schema(self: Any, arguments: Any, rest: Any) -> Any:
        # Older versions of pydantic describe a named tuple as a call.
        return _name_elements(base.p_arguments_schema(self, arguments, rest), arguments)

    kinds = (decimal_schema, default_schema, model_schema, tagged_union_schema, enum_schema, literal_schema)
    methods = (*kinds, dict_schema, named_tuple_schema, p_arguments_schema, generate_inner, field_is_required)
    # The mode overrides the one that a model chooses for its API.
    members = {"mode": "validation"} | {method.__name__: method for method in methods}
    generator = type("Generator", (base,), members)
    try:
        result = model.model_json_schema(schema_generator=generator)
    except Exception as error:
        raise bad_request(f"the model {model.__name__} has no JSON Schema: {error!r}") from error
    for part in _list_objects(result):
        _require_tags(part, result.get("$defs", {}))
        if part.get("additionalProperties") is False and "properties" in part:
            part["$comment"] = _READS_STRICTLY
    if derives_values:
        result["$comment"] = f"{result.get('$comment', '')} {_DERIVES_VALUES}".lstrip()
    return result


def _name_numbers(values: Any) -> dict[str, str]:
    """Only its name gives a meaning to the number of a member, which `auto()` changes without a word."""
    members = [one for one in values if isinstance(one, Enum) and _is_number(one.value)]
    pairs = "".join(f" {member.name}={member.value}" for member in members)
    return {"$comment": f"{_READ_RULE_PREFIX}members{pairs}"} if members else {}


def _is_number(value: Any) -> bool:
    return isinstance(value, int | float) and not isinstance(value, bool)


def _name_elements(described: Any, elements: Any) -> Any:
    """A write has all elements of a named tuple, so their defaults are never needed."""
    names = [element["name"] for element in elements]
    return described | {"minItems": len(names), "$comment": _READ_RULE_PREFIX + ", ".join(names)}


def _list_objects(part: Any) -> list[Any]:
    """All objects within a JSON value, including itself."""
    inner = part.values() if isinstance(part, dict) else part if isinstance(part, list) else ()
    found = [one for each in inner for one in _list_objects(each)]
    return [part, *found] if isinstance(part, dict) else found


def _require_tags(part: Any, definitions: Any) -> None:
    """Pydantic 2.14 describes a tag with a default as optional, but cannot read a document without it."""
    if isinstance(part.get("oneOf"), list) and "discriminator" in part:
        tag, pending = part["discriminator"]["propertyName"], list(part["oneOf"])
        while pending:
            choice = pending.pop()
            if "$ref" in choice:
                pending.append(definitions[choice["$ref"].rpartition("/")[2]])
            pending += choice.get("oneOf", []) + choice.get("anyOf", [])
            if tag in choice.get("properties", ()) and tag not in choice.setdefault("required", []):
                choice["required"].append(tag)


def _can_derive(schema: Any, described: Any) -> bool:
    """Whether a part of a core schema has code that sees an object, or a field with a second alias."""
    if schema["type"] == "model":
        return has_model_code(schema["cls"])
    if schema["type"].startswith("function-") and not _is_of_pydantic(schema["function"]["function"]):
        return any(f"'{keyword}':" in repr(described) for keyword in ("properties", "$ref"))
    return isinstance(alias := schema.get("validation_alias"), list) and len(alias) > 1


def _to_stored(value: Any, convert: Any) -> Any:
    """Gives sets an order, because theirs differs between processes. `convert` is for types of pydantic."""
    if isinstance(value, Mapping):
        names = (name if type(name) is str else next(iter(convert({name: None}))) for name in value)
        return dict(zip(names, (_to_stored(part, convert) for part in value.values()), strict=True))
    if isinstance(value, list | tuple | set | frozenset):
        elements = [_to_stored(element, convert) for element in value]
        return sorted(elements, key=str) if isinstance(value, set | frozenset | SetElements) else elements
    if value is None or isinstance(value, int | float | Decimal) or type(value) is str:
        return value
    try:
        return _to_stored(dump(value), convert)
    except TypeError:
        return convert(value)


def _is_of_pydantic(function: Any) -> bool:
    """The serializers and validators of its own types do what their schemas describe."""
    return str(getattr(getattr(function, "func", function), "__module__", "")).startswith("pydantic")
