"""Checks the arguments of public methods against their annotations, before a call has any effect."""

import inspect
import math
from collections import abc
from collections.abc import Callable
from functools import cache, wraps
from types import EllipsisType, NoneType, UnionType
from typing import (
    Any,
    Literal,
    NamedTuple,
    TypeAliasType,
    TypeVar,
    Union,
    cast,
    get_args,
    get_origin,
    get_type_hints,
    is_typeddict,
)
from uuid import UUID

from ._errors import HoldfastError, bad_request


class _Rule(NamedTuple):
    expected: str
    holds: Callable[[Any], bool]
    code: str = "HF_BAD_REQUEST"


class _Signature(NamedTuple):
    positional: list[str]
    named: dict[str, _Rule]
    options: dict[str, _Rule]


def _is_int(value: object) -> bool:
    return isinstance(value, int) and not isinstance(value, bool)


_ANYTHING = _Rule("anything", lambda _: True)
_SCALARS = {
    NoneType: _Rule("None", lambda value: value is None),
    EllipsisType: _Rule("omitted", lambda value: value is ...),
    int: _Rule("int", _is_int),
    float: _Rule(
        "a number", lambda value: not math.isnan(value) if isinstance(value, float) else _is_int(value)
    ),
    abc.Callable: _Rule("a function", callable),
}


def checks_arguments[T](target: T) -> T:
    """Makes a function, or each public method of a class, raise `HF_BAD_REQUEST` for an invalid argument."""
    if isinstance(target, type):
        for name, member in list(vars(target).items()):
            if inspect.isfunction(member) and not name.startswith("_"):
                setattr(target, name, checks_arguments(member))
        return target
    function = cast(Callable[..., Any], target)

    @wraps(function)
    def call(*args: Any, **kwargs: Any) -> Any:
        _check(function, args, kwargs)
        return function(*args, **kwargs)

    @wraps(function)
    async def run(*args: Any, **kwargs: Any) -> Any:
        _check(function, args, kwargs)
        return await function(*args, **kwargs)

    return cast(T, run if inspect.iscoroutinefunction(function) else call)


def _check(function: Callable[..., Any], args: tuple[Any, ...], kwargs: dict[str, Any]) -> None:
    positional, named, options = _read_signature(function)
    for name, value in zip(positional, args, strict=False):
        _check_value(name, value, named[name])
    for name, value in kwargs.items():
        if name in named:
            _check_value(name, value, named[name])
        elif name not in options:
            raise TypeError(f"unexpected keyword argument {name!r}")
        elif value is not None:
            # `given` decides whether an option can be None.
            _check_value(name, value, options[name])


def _check_value(name: str, value: Any, rule: _Rule) -> None:
    is_duration = name.endswith("_ms")
    if not rule.holds(value):
        # Other values can be large or secret.
        is_shown = value is None or isinstance(value, int | float)
        unit = ", in milliseconds" if is_duration else ""
        found = repr(value) if is_shown else f"this {type(value).__name__}"
        raise HoldfastError(rule.code, f"{name} must be {rule.expected}{unit}, not {found}")
    if is_duration and isinstance(value, int | float) and value < (least := int(name == "deadline_ms")):
        raise bad_request(f"{name} must be at least {least}, not {value}")


@cache
def _read_signature(function: Callable[..., Any]) -> _Signature:
    hints, signature = get_type_hints(function), _Signature([], {}, {})
    for name, parameter in inspect.signature(function).parameters.items():
        if parameter.kind is parameter.VAR_KEYWORD:
            members = get_type_hints(get_args(hints[name])[0])
            signature.options.update({option: _to_rule(hint) for option, hint in members.items()})
            continue
        signature.named[name] = _to_rule(hints.get(name, Any))
        if parameter.kind is not parameter.KEYWORD_ONLY:
            signature.positional.append(name)
    return signature


def _to_rule(hint: Any) -> _Rule:
    origin, arguments = get_origin(hint) or hint, get_args(hint)
    if isinstance(origin, TypeAliasType):
        return _to_rule(origin.__value__[arguments] if arguments else origin.__value__)
    if isinstance(hint, TypeVar):
        return _to_rule(hint.__bound__ or Any)
    # `check_model` checks a `type[T]`, which can also be an alias or a union.
    if hint is Any or hint is object or (origin is type and arguments):
        return _ANYTHING
    if origin in _SCALARS:
        return _SCALARS[origin]
    if origin in (Union, UnionType):
        rules = [_to_rule(choice) for choice in arguments]
        return _Rule(
            " or ".join(dict.fromkeys(rule.expected for rule in rules)),
            lambda value: any(rule.holds(value) for rule in rules),
            "HF_KEY_INVALID" if UUID in arguments else "HF_BAD_REQUEST",
        )
    if origin is Literal:
        return _Rule(
            " or ".join(map(repr, arguments)),
            lambda value: any(isinstance(value, type(choice)) and value == choice for choice in arguments),
        )
    if is_typeddict(origin):
        return _to_rule(dict)
    if origin is tuple:
        parts = [_to_rule(part) for part in arguments]
        return _Rule(
            f"({', '.join(part.expected for part in parts)})",
            lambda value: (
                isinstance(value, tuple | list)
                and len(value) == len(parts)
                and all(part.holds(element) for part, element in zip(parts, value, strict=True))
            ),
        )
    if origin in (abc.Sequence, abc.Iterable, abc.AsyncIterable, abc.Mapping):
        return _to_collection_rule(origin, _to_rule(arguments[0]))
    if getattr(origin, "_is_protocol", False):
        names = [
            *origin.__annotations__,
            *(name for name, part in vars(origin).items() if type(part) is property),
        ]
        return _Rule(origin.__name__, lambda value: all(hasattr(value, name) for name in names))
    return _Rule(origin.__name__, lambda value: isinstance(value, origin))


def _to_collection_rule(origin: Any, element: _Rule) -> _Rule:
    def holds(value: Any) -> bool:
        if not isinstance(value, origin) or isinstance(value, str | bytes):
            return False
        # An iterator can be read only once, and a lazy collection can be expensive to read.
        return not isinstance(value, list | tuple | set | dict) or all(map(element.holds, value))

    names: dict[Any, str] = {abc.Sequence: "a list", abc.Mapping: "a dict"}
    noun, verb = names.get(origin, "an iterable"), "with keys of" if origin is abc.Mapping else "of"
    return _Rule(noun if element is _ANYTHING else f"{noun} {verb} {element.expected}", holds)
