"""Prints the public members of the client's classes as JSON, each with the names of its parameters."""

import ast
import inspect
import json
import textwrap
from typing import Any, get_args, get_type_hints

import holdfast_kv


def parameters(member: Any) -> list[str]:
    if not inspect.isfunction(member):
        return []
    names = []
    for name, parameter in inspect.signature(member).parameters.items():
        if parameter.kind is not parameter.VAR_KEYWORD:
            names.append(name)
            continue
        hint = get_type_hints(member, localns=vars(holdfast_kv))[name]
        names += get_args(hint)[0].__annotations__
    return names[1:]


def members(kind: type) -> dict[str, list[str]]:
    found = {name: parameters(member) for name, member in inspect.getmembers(kind) if name[0] != "_"}
    for node in ast.walk(ast.parse(textwrap.dedent(inspect.getsource(kind)))):
        if isinstance(node, ast.Attribute) and ast.unparse(node.value) == "self":
            found.setdefault(node.attr, [])
    return {name: names for name, names in found.items() if not name.startswith("_")}


if __name__ == "__main__":
    # The classes that send requests are those with two forms.
    names = [name for name in holdfast_kv.__all__ if f"Async{name}" in holdfast_kv.__all__]
    print(json.dumps({name: members(getattr(holdfast_kv, name)) for name in names}))
