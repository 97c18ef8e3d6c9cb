"""Prints the public API of a package as JSON, in the form of `item.ts`. The arguments are its modules."""

import argparse
import ast
import dataclasses
import importlib
import inspect
import json
import sys
import textwrap
import types
import typing
from collections.abc import Callable, Iterable
from typing import Any, Literal, get_args, get_origin

items: dict[str, dict[str, Any]] = {}
PACKAGE = importlib.import_module(sys.argv[1])
REQUIRED = "required"
PROTOCOL_METHODS = {"__init__", "__call__", "__enter__", "__exit__", "__iter__", "__next__", "__len__"}


def add(name: str, use: str, traits: Iterable[str] = ()) -> None:
    items[name] = {"area": "python", "name": name, "use": use, "traits": sorted(set(traits))}


def read_hints(owner: Any) -> dict[str, Any]:
    return typing.get_type_hints(owner, localns=vars(PACKAGE))


def describe(hint: Any) -> list[str]:
    """The alternatives of a type."""
    origin, arguments = get_origin(hint), get_args(hint)
    if isinstance(alias := origin or hint, typing.TypeAliasType):
        if isinstance(alias.__value__, typing.TypeVar):
            return describe(arguments[0])
        return describe(alias.__value__[arguments] if arguments else alias.__value__)
    if origin in (typing.Union, types.UnionType):
        return [one for argument in arguments for one in describe(argument)]
    if origin is Literal:
        return [json.dumps(argument) for argument in arguments]
    if isinstance(hint, list):
        return [f"({', '.join('/'.join(sorted(describe(one))) for one in hint)})"]
    if origin is not None and arguments:
        *first, last = (one for one in arguments if one is not ...)
        start = "".join(f"{'/'.join(sorted(describe(one)))}, " for one in first)
        return [f"{origin.__name__}[{start}{one}]" for one in describe(last)]
    if isinstance(hint, typing.TypeVar):
        return ["Any"]
    return [{type(None): "None", str: "string"}.get(hint) or getattr(hint, "__name__", str(hint))]


def add_keys(name: str, keys: Any, form: str) -> None:
    """The keys of a typed dict, which is an input. `form` makes a name of a key."""
    marked = typing.get_type_hints(keys, localns=vars(PACKAGE), include_extras=True)
    for key, hint in read_hints(keys).items():
        mark = get_origin(marked[key])
        is_required = mark is typing.Required or (
            key in keys.__required_keys__ and mark is not typing.NotRequired
        )
        add(name + form.format(key), "in", [*describe(hint), *[REQUIRED] * is_required])


def add_function(name: str, function: Callable[..., Any]) -> None:
    add(name, "out", ["function"])
    hints = read_hints(function)
    parameters = [
        one for one in inspect.signature(function).parameters.values() if one.name not in ("self", "cls")
    ]
    for position, parameter in enumerate(parameters, 1):
        hint = hints.get(parameter.name, Any)
        if get_origin(hint) is typing.Unpack:
            add_keys(name, get_args(hint)[0], "({})")
            continue
        traits = describe(hint)
        if parameter.kind < parameter.KEYWORD_ONLY:
            traits.append(f"position {position}")
        if parameter.default is parameter.empty:
            traits += [REQUIRED] * (parameter.kind not in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD))
        elif isinstance(parameter.default, int | float | str):
            traits.append(f"default {parameter.default}")
        add(
            f"{name}({position if parameter.kind is parameter.POSITIONAL_ONLY else parameter.name})",
            "in",
            traits,
        )
    add(f"{name}()", "out", describe(hints.get("return", Any)))


def add_class(name: str, kind: type) -> None:
    if typing.is_typeddict(kind):
        add(name, "in")
        return add_keys(name, kind, ".{}")
    add(name, "out")
    for base in reversed(kind.__mro__):
        if (
            base is not kind
            and not base.__name__.startswith("_")
            and base.__name__ not in ("object", "Generic")
        ):
            add(f"{name}({base.__name__})", "out")
        if base.__module__.startswith(PACKAGE.__name__):
            add_members(name, base)


def add_members(name: str, kind: type) -> None:
    for node in ast.walk(ast.parse(textwrap.dedent(inspect.getsource(kind)))):
        if isinstance(node, ast.Attribute) and ast.unparse(node.value) == "self" and node.attr[0] != "_":
            add(f"{name}.{node.attr}", "out")
    for key, hint in read_hints(kind).items():
        if key[0] != "_":
            add(f"{name}.{key}", "out", describe(hint))
    for key, member in vars(kind).items():
        if key[0] == "_" and not (key in PROTOCOL_METHODS and (key != "__init__" or is_constructed(kind))):
            continue
        if isinstance(member, property):
            add(f"{name}.{key}", "out", describe(read_hints(member.fget).get("return", Any)))
        elif inspect.isfunction(function := getattr(member, "__func__", member)):
            add_function(f"{name}.{key}", function)


def is_constructed(kind: type) -> bool:
    """Whether programs create its instances. Those of other classes are results."""
    if dataclasses.is_dataclass(kind):
        return kind.__module__.endswith(("_declarations", "_codecs", "_options"))
    return kind.__name__.endswith("Client")


def add_command(name: str, parser: argparse.ArgumentParser) -> None:
    add(name, "in")
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for word, inner in action.choices.items():
                add_command(f"{name} {word}", inner)
        else:
            for option in action.option_strings or [action.dest]:
                add(
                    f"{name} {option}",
                    "in",
                    ["no value" if action.nargs == 0 else "string", *[REQUIRED] * action.required],
                )


for module in map(importlib.import_module, sys.argv[1:]):
    if module.__name__.endswith(".__main__"):
        root = argparse.ArgumentParser()
        module._add_migrate(root.add_subparsers())
        add_command(PACKAGE.__name__, root)
        continue
    own = [key for key, value in vars(module).items() if getattr(value, "__module__", "") == module.__name__]
    for key in getattr(module, "__all__", [key for key in own if key[0] != "_"]):
        value = getattr(module, key)
        # The synchronous classes are generated from the asynchronous ones, and have the same signatures.
        if key.startswith("Async") and hasattr(module, key.removeprefix("Async")):
            add(key, "out")
            for name, method in inspect.getmembers(value, inspect.isfunction):
                if name[0] != "_":
                    add(
                        f"{key}.{name}",
                        "out",
                        ["coroutine" if inspect.iscoroutinefunction(inspect.unwrap(method)) else "function"],
                    )
        elif inspect.isclass(value):
            add_class(key, value)
        else:
            add(key, "in", describe(value) if get_origin(value) else [])
print(json.dumps(list(items.values())))
