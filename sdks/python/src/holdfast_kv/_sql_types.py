"""The types of statements that JSON lacks: those of parameters, and those of the columns of a result."""

from collections.abc import Sequence
from datetime import date, timedelta
from decimal import Decimal
from typing import Any, get_args

from ._codecs import snapshot
from ._errors import bad_request
from ._model_fields import list_choices
from ._models import is_pydantic, stored_name


def encode_parameters(parameters: Sequence[Any]) -> dict[str, Any]:
    """The members of a request for `$1`, `$2` and so on."""
    if not isinstance(parameters, list | tuple):
        raise bad_request("the parameters must be a list or a tuple")
    types = [_find_type(parameter) for parameter in parameters]
    return {"parameters": snapshot(parameters)} | (
        {"parameter_types": types} if set(types) - {"json"} else {}
    )


def _find_type(value: Any) -> str:
    """A list has the type of its elements."""
    elements = [one for one in value if one is not None] if isinstance(value, list | tuple) else [value]
    for name, kind in (("time", date), ("duration", timedelta), ("decimal", Decimal)):
        if elements and all(isinstance(element, kind) for element in elements):
            return name
    return "json"


def convert_durations(model: Any, columns: list[dict[str, str]], rows: list[dict[str, Any]]) -> None:
    """Converts milliseconds for a `timedelta` of pydantic, which would take a number for seconds."""
    durations = {column["name"] for column in columns if column["type"].startswith("duration")}
    for choice in filter(is_pydantic, list_choices(model) if durations else ()):
        for name, info in choice.model_fields.items():
            names = durations & {name, stored_name(name, info.validation_alias)}
            for column in names if _has_timedelta(info.annotation) else ():
                for row in rows:
                    if column in row:
                        row[column] = _to_timedelta(row[column])


def _has_timedelta(kind: Any) -> bool:
    inner = getattr(kind, "__supertype__", None) or getattr(kind, "__value__", None)
    return kind is timedelta or any(map(_has_timedelta, [inner] if inner else get_args(kind)))


def _to_timedelta(value: Any) -> Any:
    if isinstance(value, list):
        return [_to_timedelta(element) for element in value]
    return timedelta(milliseconds=value) if isinstance(value, int | float) else value
