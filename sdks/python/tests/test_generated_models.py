"""A write through a generated pydantic model reads back as it was written, or is refused."""

import re
import secrets
from collections import Counter
from collections.abc import Callable
from dataclasses import is_dataclass, make_dataclass
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum
from functools import partial
from os import environ
from random import Random
from typing import Any, Literal, NamedTuple, cast
from uuid import UUID

import pytest
from pydantic import AliasChoices, BaseModel, ConfigDict, Field, create_model
from support import PATIENCE_MS
from typing_extensions import TypedDict

from holdfast_kv import JSON, Client, HoldfastError

MODELS = 200


class Color(Enum):
    RED = "red"
    BLUE = 2


class Kind(NamedTuple):
    """A type, and a source of its values. No write of an `is_storable` one may be refused."""

    annotation: Any
    create: Callable[[], Any]
    is_storable: bool = True


NOON = datetime(2026, 1, 2, 12, tzinfo=UTC)
STORABLE: list[tuple[Any, list[Any]]] = [
    (int, [0, -1, 2**70]),
    (float, [0.1, -2.0, 1e300]),
    (bool, [True, False]),
    (str, ["", "1", "a/~é\n"]),
    (Decimal, [Decimal("19.90"), Decimal(3), Decimal("12345678901234567.891"), Decimal("-1E-7")]),
    (datetime, [NOON, NOON.astimezone(timezone(timedelta(hours=-11))) + timedelta(microseconds=1)]),
    (date, [date(1, 1, 1), date(2028, 2, 29)]),
    (timedelta, [timedelta(), timedelta(days=400, microseconds=1), timedelta(seconds=-1.5)]),
    (UUID, [UUID(int=1), UUID(int=2)]),
    (Color, list(Color)),
    (set[int], [set(), {1, 2}]),
    (Any, [None, 1.5, {"a": None}, {"b": [1]}]),
]
LOSSY: list[tuple[Any, list[Any]]] = [
    (Any, [NOON, Decimal("0.1"), {1}, "a"]),
    (str | UUID, ["a", UUID(int=1)]),
    (float | Decimal, [0.1, Decimal("0.1")]),
    (float, [float("inf"), 1.0]),
    (bytes, [b"a", b"\xff"]),
    (datetime, [NOON, NOON.replace(tzinfo=None)]),
]
WRAPPERS: dict[str, Callable[[Any], Any]] = {
    "named tuple": lambda kind: cast(Any, NamedTuple)("Wrapper", [("part", kind)]),
    "typed dict": lambda kind: cast(Any, TypedDict)("Wrapper", {"part": kind}),
    "dataclass": lambda kind: make_dataclass("Wrapper", [("part", kind)]),
}


def generate_kind(random: Random, depth: int) -> Kind:
    forms = ["optional", "optional", "list", "dict", "model", "model", "union", *WRAPPERS]
    form = random.choice(["scalar"] * 6 + forms) if depth else "scalar"
    if form == "scalar":
        is_storable = random.random() < 0.9
        annotation, values = random.choice(STORABLE if is_storable else LOSSY)
        return Kind(annotation, partial(random.choice, values), is_storable)
    if form == "model":
        return generate_model(random, depth - 1)
    if form == "union":
        a, b = (generate_model(random, depth - 1, tag) for tag in "ab")
        return Kind(
            a.annotation | b.annotation,
            lambda: random.choice([a, b]).create(),
            a.is_storable and b.is_storable,
        )
    inner, create, is_storable = generate_kind(random, depth - 1)
    if form in WRAPPERS:
        wrapper = WRAPPERS[form](inner)
        return Kind(wrapper, lambda: wrapper(part=create()), is_storable)
    if form == "optional":
        return Kind(inner | None, lambda: random.choice([None, create()]), is_storable)
    if form == "list":
        return Kind(list[inner], lambda: [create() for _ in range(random.randrange(3))], is_storable)  # type: ignore[valid-type]
    return Kind(dict[str, inner], lambda: {name: create() for name in random.sample("abc", 2)}, is_storable)  # type: ignore[valid-type]


def generate_model(random: Random, depth: int, tag: str = "") -> Kind:
    """The variants of a union differ in their `tag`, and in the names of their other fields."""
    kinds = {f"field_{tag}{n}": generate_kind(random, depth) for n in range(random.randint(1, 4))}
    fields: dict[str, Any] = {"tag": (Literal[tag], tag)} if tag else {}
    is_storable = all(kind.is_storable for kind in kinds.values())
    for name, kind in kinds.items():
        aliases: list[dict[str, Any]] = [
            {},
            {},
            {"alias": f"a/{name}"},
            {"serialization_alias": f"out_{name}"},
            {"validation_alias": AliasChoices(f"in_{name}", f"old_{name}")},
        ]
        options = random.choice(aliases) | random.choice([{}, {"default": kind.create()}])
        if random.random() < 0.05:
            options["exclude"], is_storable = True, False
        fields[name] = (kind.annotation, Field(**options))
    config = ConfigDict(
        extra=random.choice(["ignore", "forbid", "allow"]),
        frozen=random.random() < 0.3,
        strict=random.random() < 0.3,
        populate_by_name=random.random() < 0.3,
    )
    model = create_model("Generated", __config__=config, **fields)

    def create() -> BaseModel:
        values = {name: kind.create() for name, kind in kinds.items()}
        created: BaseModel = model.model_validate(values, by_name=True, by_alias=False)
        return created

    return Kind(model, create, is_storable)


def omit_field(random: Random, value: Any) -> Any:
    """The value with one of the models in it as a dict that lacks a field, or None if it has no model."""
    if isinstance(value, BaseModel):
        members = dict(value)
        if inner := omit_field(random, members):
            return inner
        del members[random.choice(list(members))]
        return members
    if is_dataclass(value):
        return omit_field(random, vars(value))
    if isinstance(value, list | tuple):
        parts = omit_field(random, dict(enumerate(value)))
        return parts and list(parts.values())
    for name, part in value.items() if isinstance(value, dict) else ():
        if (changed := omit_field(random, part)) is not None:
            return value | {name: changed}
    return None


def test_a_write_reads_back_as_it_was_written_or_is_refused() -> None:
    outcomes: Counter[tuple[str, bool]] = Counter()
    with Client(environ["GATEWAY_URL"], token=environ["TOKEN"], deadline_ms=PATIENCE_MS) as db:
        name = db.keyspaces.create(f"models_{secrets.token_hex(4)}").name
        for seed in range(MODELS):
            random = Random(seed)
            model, create, is_storable = generate_model(random, 2)
            rows, key, stored = db.keyspace(name, model), str(seed), None
            for form in ("set", "fields", "dump", "aliased dump", "stored"):
                value = create()
                write: Callable[[], object]
                is_readable = is_storable
                names = {each for each in model.model_fields if random.random() < 0.7}
                if form == "set":
                    write, wanted = partial(rows.set, key, value), value
                elif form == "stored" and is_storable:
                    write, wanted = partial(rows.update, key, JSON.decode(rows.codec.encode(value))), value
                elif stored is not None and (is_storable or form == "fields"):
                    changes = {each: getattr(value, each) for each in names}
                    dump = partial(value.model_dump, mode="json", include=names, by_alias=form != "dump")
                    write = partial(rows.update, key, changes if form == "fields" else dump())
                    # The dump of a nested model can differ from its stored form in names and durations.
                    is_readable &= form == "fields" or not re.search(
                        "field_|P1Y", repr(list(dump().values()))
                    )
                    wanted = stored.model_copy(update=changes)
                else:
                    continue
                try:
                    write()
                    stored = wanted
                except HoldfastError as error:
                    assert not is_readable and error.code == "HF_BAD_REQUEST", (seed, form, error)
                outcomes[form, stored is wanted] += 1
                item = rows.get(key)
                assert (item and item.value) == stored, (seed, form)
                if item and form != "set":
                    # No field has a second spelling, and each has the form that SQL gets from `set`.
                    data = rows.codec.encode(item.value)
                    assert JSON.decode(item.data) == JSON.decode(data)
            if is_storable and (incomplete := omit_field(random, dict(create()))):
                with pytest.raises(HoldfastError, match="HF_BAD_REQUEST"):
                    rows.update(key, incomplete)
                outcomes["incomplete", False] += 1
    assert len(outcomes) == 10 and min(outcomes.values()) > 1, outcomes
