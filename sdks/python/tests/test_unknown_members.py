"""An old version of an application reads and writes the rows of a new one."""

import copy
import dataclasses
import json
import pickle
import secrets
from collections.abc import Callable, Iterator
from os import environ
from typing import Any, Literal

import pytest
from pydantic import AliasChoices, BaseModel, Field, OnErrorOmit, model_validator
from support import PATIENCE_MS
from typing_extensions import TypedDict

from holdfast_kv import AsyncClient, Client, HoldfastError, Keyspace, Transaction
from holdfast_kv._codecs import to_codec
from holdfast_kv._held import _held


class Line(BaseModel, frozen=True):
    sku: str


class Card(BaseModel):
    kind: Literal["card"]


class Bank(BaseModel):
    kind: Literal["bank"]


class Order(BaseModel, validate_assignment=True):
    stock: int = Field(validation_alias=AliasChoices("stock", "left"))
    lines: list[Line]
    pay: Bank | Card
    by_number: dict[int, Line] = Field(alias="byNumber")


STORED = {
    "stock": 2,
    "cents": 4500,
    "lines": [{"sku": "a", "tax": 0.19}, {"sku": "b"}, {"sku": "c", "tax": {"rate": None}}],
    "pay": {"kind": "card", "last4": "4242"},
    "byNumber": {"1": {"sku": "d", "tax": 1}},
}


@pytest.fixture
def db() -> Iterator[Client]:
    with Client(environ["GATEWAY_URL"], token=environ["TOKEN"], deadline_ms=PATIENCE_MS) as client:
        yield client


@pytest.fixture
def plain(db: Client) -> Keyspace[Any]:
    keys = db.keyspace(db.keyspaces.create(f"unknown_{secrets.token_hex(4)}").name)
    keys.set("k", STORED)
    return keys


def read(keys: Keyspace[Any]) -> Any:
    item = keys.get("k")
    assert item is not None
    return item.value


def sell(order: Order) -> Order:
    return order.model_copy(update={"stock": order.stock - 1})


@pytest.mark.parametrize(
    "duplicate",
    [lambda order: order, copy.copy, copy.deepcopy, lambda order: pickle.loads(pickle.dumps(order))],
)
def test_a_copy_keeps_them(plain: Keyspace[Any], duplicate: Callable[[Order], Order]) -> None:
    orders = plain.with_model(Order)
    order = duplicate(read(orders))
    order.stock = 1
    orders.set("k", order)
    assert read(plain) == STORED | {"stock": 1}
    assert order == Order.model_validate(order.model_dump(by_alias=True))
    assert "cents" not in order.model_dump_json() + repr(order)


def test_every_way_to_read_and_write_keeps_them(db: Client, plain: Keyspace[Any]) -> None:
    orders = plain.with_model(Order)
    db.transaction(lambda tx: tx.set(orders, "k", sell(tx.get(orders, "k").value)))  # type: ignore[union-attr]
    orders.set_many([(item.key, sell(item.value)) for item in orders.scan()])
    for order in db.query(f"SELECT * FROM {plain.name}", model=Order):
        orders.set("k", sell(order))
    orders.update("k", {"lines": read(orders).lines})
    assert read(plain) == STORED | {"stock": -1}


@pytest.mark.anyio
async def test_the_asynchronous_client_keeps_them(plain: Keyspace[Any]) -> None:
    async with AsyncClient(environ["GATEWAY_URL"], token=environ["TOKEN"], deadline_ms=PATIENCE_MS) as db:
        orders = db.keyspace(plain.name, Order)
        async for item in orders.scan():
            await orders.set(item.key, sell(item.value))
    assert read(plain) == STORED | {"stock": 1}


def test_they_move_with_their_elements(plain: Keyspace[Any]) -> None:
    orders = plain.with_model(Order)
    order = read(orders)
    order.lines = [order.lines[2], Line(sku="e"), order.lines[0].model_copy(update={"sku": "f"})]
    orders.set("k", order)
    assert read(plain)["lines"] == [
        {"sku": "c", "tax": {"rate": None}},
        {"sku": "e"},
        {"sku": "f", "tax": 0.19},
    ]


def test_a_value_that_was_not_read_keeps_them(db: Client, plain: Keyspace[Any]) -> None:
    orders = plain.with_model(Order)
    # As after a round trip through a browser.
    order = sell(Order.model_validate(STORED))

    def change_twice(tx: Transaction) -> None:
        tx.set(orders, "k", sell(order))
        tx.update(orders, "k", {"stock": 1}, returning="new")

    writes: list[Callable[[], object]] = [
        lambda: orders.set("k", order),
        lambda: orders.set_many({"k": order}),
        lambda: orders.update("k", dict(order)),
        lambda: db.atomic().set(orders, "k", order).commit(),
        lambda: db.transaction(lambda tx: tx.set(orders, "k", order, keep_ttl=True)),
        lambda: db.transaction(change_twice),
        lambda: plain.set("k", sell(read(orders))),
    ]
    for write in writes:
        plain.set("k", STORED)
        write()
        assert read(plain) == STORED | {"stock": 1}


def test_a_new_element_in_the_place_of_one_with_them_is_refused(plain: Keyspace[Any]) -> None:
    orders = plain.with_model(Order)
    order = Order.model_validate(STORED)
    order.lines[0] = Line(sku="other")
    with pytest.raises(HoldfastError, match="could erase"):
        orders.set("k", order)
    with pytest.raises(HoldfastError, match="could erase"):
        orders.update("k", {"lines": order.lines})
    assert read(plain) == STORED


def test_what_the_model_knows_is_removed(plain: Keyspace[Any]) -> None:
    plain.set("k", {"left": 2} | {name: part for name, part in STORED.items() if name != "stock"})
    order = Order.model_validate(STORED | {"lines": [{"sku": "c"}], "byNumber": {}})
    plain.with_model(Order).set("k", order)
    assert read(plain) == STORED | {"lines": [{"sku": "c", "tax": {"rate": None}}], "byNumber": {}}


def test_they_reach_another_keyspace_only_through_the_same_model(db: Client, plain: Keyspace[Any]) -> None:
    other = db.keyspace(db.keyspaces.create(f"{plain.name}_copy").name)
    order = read(plain.with_model(Order))

    class Archived(Order):
        pass

    with pytest.raises(HoldfastError, match="would lose /cents"):
        other.set("k", order)
    with pytest.raises(HoldfastError, match="would lose /lines"):
        other.with_model(Archived).set("k", Archived.model_construct(**dict(order)))
    other.set("k", order.model_dump(mode="json", by_alias=True))
    other.delete("k")
    other.with_model(Order).set("k", order)
    assert read(other) == STORED


def test_those_that_were_read_do_not_replace_newer_ones(plain: Keyspace[Any]) -> None:
    orders = plain.with_model(Order)
    order = read(orders)
    lines = [{"sku": "a", "tax": {"rate": None}}, {"sku": "b"}, {"sku": "c", "tax": 0.19}]
    newer = STORED | {"cents": 9900, "pay": {"kind": "card"}, "lines": lines}
    writes: list[Callable[[], object]] = [
        lambda: orders.set("k", sell(order)),
        lambda: plain.set("k", sell(order)),
        lambda: orders.update("k", dict(sell(order))),
    ]
    for write in writes:
        plain.set("k", newer)
        with pytest.raises(HoldfastError, match="Read the value again"):
            write()
        assert read(plain) == newer


class Transfer(BaseModel):
    kind: Literal["transfer"] = "transfer"
    holder: str | None = None


@dataclasses.dataclass
class Cash:
    cents: int


HELD = {"kind": "card", "holder": "Ada"}


@pytest.mark.parametrize(
    ("model", "stored", "written", "result"),
    [
        (Card | Transfer, HELD, Card(kind="card"), HELD),
        (Card | Transfer, {"kind": "card"}, Transfer(), {"kind": "transfer", "holder": None}),
        (list[Card | Transfer], [HELD], [Card(kind="card")], [HELD]),
        (Cash | Line, {"cents": 1, "x": 1}, Cash(2), {"cents": 2, "x": 1}),
        (Card | dict[str, str], {"x": "1"}, {"y": "1"}, {"y": "1"}),
    ],
)
def test_they_belong_to_an_alternative(
    plain: Keyspace[Any], model: Any, stored: Any, written: Any, result: Any
) -> None:
    plain.set("k", stored)
    plain.with_model(model).set("k", written)
    assert read(plain) == result


@pytest.mark.parametrize(
    ("model", "written"),
    [
        (Card | dict[str, str], Card(kind="card")),
        (Card | Bank, Bank(kind="bank")),
        (Card | Transfer, Transfer()),
    ],
)
def test_a_write_is_refused_if_the_alternative_may_change(
    plain: Keyspace[Any], model: Any, written: Any
) -> None:
    plain.set("k", HELD)
    with pytest.raises(HoldfastError, match="/holder"):
        plain.with_model(model).set("k", written)
    assert read(plain) == HELD


class Pay(TypedDict):
    kind: str


@dataclasses.dataclass(slots=True)
class SlottedLine:
    sku: str


@dataclasses.dataclass
class PlainOrder:
    stock: int
    lines: list[SlottedLine]


class DictOrder(BaseModel):
    stock: int
    pay: Pay


@pytest.mark.parametrize("model", [PlainOrder, DictOrder])
def test_dataclasses_and_typed_dicts_keep_them(plain: Keyspace[Any], model: Any) -> None:
    orders = plain.with_model(model)
    order = read(orders)
    order.stock = 1
    orders.set("k", order)
    assert read(plain) == STORED | {"stock": 1}
    orders.set("k", model(**vars(order)))
    assert read(plain) == STORED | {"stock": 1}


@dataclasses.dataclass(slots=True)
class SlottedOrder:
    stock: int


class Stock(TypedDict):
    stock: int


@pytest.mark.parametrize("model", [SlottedOrder, Stock])
def test_a_value_without_attributes_takes_them_to_another_key(plain: Keyspace[Any], model: Any) -> None:
    orders = plain.with_model(model)
    order = read(orders)
    plain.set_many({f"row/{n}": STORED for n in range(300)})
    for _ in orders.scan():
        pass
    orders.set("moved", order)
    item = plain.get("moved")
    assert item is not None
    assert item.value == STORED


def test_values_without_attributes_are_released() -> None:
    codec: Any = to_codec(PlainOrder)
    for _ in range(2000):
        codec.read(json.dumps(STORED).encode())
    assert len(_held) < 200


@pytest.mark.parametrize(("model", "field"), [(Order, "lines"), (PlainOrder, "lines"), (DictOrder, "pay")])
def test_an_object_is_refused_where_it_would_lose_them(
    db: Client, plain: Keyspace[Any], model: Any, field: str
) -> None:
    part = getattr(read(plain.with_model(model)), field)
    writes: list[Callable[[], object]] = [
        lambda: plain.with_model(model).patch("k", [{"op": "replace", "path": f"/{field}", "value": part}]),
        lambda: plain.update("k", {field: part}),
        lambda: plain.set("k", {field: part}),
        lambda: db.execute(f"UPDATE {plain.name} SET {field} = $1 WHERE _key = 'k'", [part]),
    ]
    for write in writes:
        with pytest.raises(HoldfastError, match=f"would lose /{field}/"):
            write()
    assert read(plain) == STORED


class Renamed(BaseModel):
    count: int = Field(validation_alias=AliasChoices("count", "cents"))
    name: str

    @model_validator(mode="before")
    @classmethod
    def convert(cls, data: Any) -> Any:
        return data | {"name": data["title"]} if "title" in data else data


def test_a_member_that_the_model_converts_is_dropped(plain: Keyspace[Any]) -> None:
    plain.set("k", {"cents": 1, "title": "old", "other": True})
    rows = plain.with_model(Renamed)
    with pytest.raises(HoldfastError, match="could erase"):
        rows.set("k", Renamed(count=1, name="new"))
    rows.set("k", read(rows).model_copy(update={"name": "new"}))
    assert read(plain) == {"count": 1, "name": "new", "other": True}


class Item(BaseModel, frozen=True):
    n: int


class Board(BaseModel, populate_by_name=True):
    total: int = Field(0, validation_alias=AliasChoices("total", "sum"))
    by_name: dict[str, Item] = Field({}, alias="byName")
    first: Item | None = None
    second: Item | None = None
    todo: list[Item] = []
    unique: set[Item] = set()
    valid: list[OnErrorOmit[Item]] = []
    valid_by_name: dict[str, OnErrorOmit[Item]] = {}


EMPTY = Board.model_validate({}).model_dump(mode="json", by_alias=True)
A, B, X1, X2 = {"n": 1, "x": 1}, {"n": 2, "x": 2}, {"n": 0, "x": 1}, {"n": 0, "x": 2}


@pytest.mark.parametrize(
    ("stored", "change", "result"),
    [
        ({"todo": [X1, X2]}, lambda b: {"todo": b.todo[1:]}, {"todo": [X2]}),
        ({"todo": [X1, X2]}, lambda b: {"todo": b.todo[::-1]}, {"todo": [X2, X1]}),
        ({"first": A}, lambda b: {"first": None, "second": b.first}, {"second": A}),
        ({"byName": {"a": A}}, lambda b: {"by_name": {"b": b.by_name["a"]}}, {"byName": {"b": A}}),
        ({"first": A, "second": B}, lambda b: {"first": b.second, "second": b.first}, None),
        ({"unique": [X1, X2]}, lambda b: {"total": 1}, None),
        ({"unique": [A]}, lambda b: {"unique": {Item(n=7)}}, None),
    ],
)
def test_they_move_only_with_the_objects_that_were_read(
    plain: Keyspace[Any], stored: Any, change: Callable[[Board], dict[str, Any]], result: Any
) -> None:
    boards = plain.with_model(Board)
    plain.set("k", stored)
    board = read(boards)
    rebuilt = Board.model_validate_json(board.model_dump_json())
    for each in [rebuilt] if result else [rebuilt, board]:
        with pytest.raises(HoldfastError, match="erase"):
            boards.set("k", each.model_copy(update=change(each)))
        with pytest.raises(HoldfastError, match="erase"):
            boards.update("k", {"unique": each.unique} | change(each))
    assert read(plain) == stored
    if result:
        copied = board.model_copy(deep=True)
        boards.set("k", copied.model_copy(update=change(copied)))
        assert read(plain) == EMPTY | result


def test_the_elements_of_a_set_keep_them(plain: Keyspace[Any]) -> None:
    boards = plain.with_model(Board)
    plain.set("k", {"unique": [B, A]})
    board = read(boards)
    board.unique.add(Item(n=3))
    boards.set("k", board)
    assert sorted(read(plain)["unique"], key=lambda item: item["n"]) == [A, B, {"n": 3}]


def test_a_row_does_not_get_those_of_another(plain: Keyspace[Any]) -> None:
    boards = plain.with_model(Board)
    plain.set_many({"k": {"total": 1, "x": 1}, "other": {"total": 2, "x": 2}})
    with pytest.raises(HoldfastError, match="/x"):
        boards.set("other", read(boards).model_copy())


@pytest.mark.parametrize("stored", [{"valid": [A, {"n": "?"}]}, {"valid_by_name": {"a": {"n": "?"}}}])
def test_a_value_with_omitted_elements_is_not_written_back(plain: Keyspace[Any], stored: Any) -> None:
    boards = plain.with_model(Board)
    plain.set("k", stored)
    for board in (read(boards), read(boards).model_copy(deep=True)):
        with pytest.raises(HoldfastError, match="elements of /valid"):
            boards.set("k", board)
    boards.update("k", {"first": None})
    assert read(plain) == stored | {"first": None}


def test_another_name_of_a_field_is_unknown_unless_it_was_read(plain: Keyspace[Any]) -> None:
    boards = plain.with_model(Board)
    stored = EMPTY | {"total": 1, "sum": 7, "by_name": "other"}
    writes: list[Callable[[], object]] = [
        lambda: boards.set("k", read(boards).model_copy(update={"total": 2})),
        lambda: boards.set("k", Board.model_validate({"total": 2})),
        lambda: boards.update("k", {"total": 2, "by_name": {}}),
    ]
    for write in writes:
        plain.set("k", stored)
        write()
        assert read(plain) == stored | {"total": 2}
