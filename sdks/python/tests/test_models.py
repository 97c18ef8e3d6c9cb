"""What is stored for a pydantic model is read back as the same model, and fits its schema."""

import secrets
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from enum import IntFlag
from os import environ
from types import MappingProxyType, SimpleNamespace
from typing import Annotated, Any, Literal, NamedTuple, NotRequired, Self
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

import pytest
from pydantic import (
    AfterValidator,
    AliasChoices,
    BaseModel,
    BeforeValidator,
    ByteSize,
    Field,
    PlainSerializer,
    PrivateAttr,
    RootModel,
    SecretStr,
    ValidationInfo,
    computed_field,
    field_serializer,
    field_validator,
    model_serializer,
    model_validator,
)
from pydantic.alias_generators import to_camel
from pydantic.json_schema import SkipJsonSchema
from support import PATIENCE_MS
from typing_extensions import TypedDict

from holdfast_kv import Client, HoldfastError, SchemaStatementError


class Account(BaseModel):
    credit: int = Field(default=0, serialization_alias="creditCents")
    debit: Decimal = Field(default=Decimal(0), ge=0, validation_alias=AliasChoices("owed", "due"))
    text: Annotated[Decimal, PlainSerializer(str)] = Decimal("1.50")


class Bank(BaseModel):
    accounts: dict[str, list[Account]]
    rates: frozenset[Decimal]
    audits: RootModel[set[datetime]]
    value: Any = None


class Login(BaseModel):
    password: SecretStr


@pytest.fixture
def store() -> Iterator[tuple[Client, str]]:
    with Client(environ["GATEWAY_URL"], token=environ["TOKEN"], deadline_ms=PATIENCE_MS) as db:
        name = f"models_{secrets.token_hex(4)}"
        db.keyspaces.create(name)
        yield db, name


def test_aliases_sets_and_a_field_named_value_survive(store: tuple[Client, str]) -> None:
    db, name = store
    at = datetime(2026, 3, 1, 5, 45, tzinfo=timezone(timedelta(hours=5, minutes=45)))
    accounts = {"a": [Account.model_validate({"credit": 500, "due": "2.5"})]}
    bank = Bank(accounts=accounts, rates=frozenset([Decimal("1.5")]), audits=RootModel({at}), value=7)
    db.schemas.set(name, Bank)
    db.keyspace(name, Bank).set("b", bank)

    assert db.query(f"SELECT * FROM {name}", model=Bank).all() == [bank]
    stored = {
        "accounts": {"a": [{"credit": 500, "owed": 2.5, "text": "1.50"}]},
        "rates": [1.5],
        "audits": ["2026-03-01T00:00:00.000000Z"],
        "value": 7,
    }
    assert [row.value for row in db.keyspace(name).scan()] == [stored]
    with pytest.raises(HoldfastError, match="HF_SCHEMA_VIOLATION"):
        db.keyspace(name).set("b", stored | {"rates": ["1.5"]})


def test_a_field_named_key_gets_the_key_unless_the_document_has_it(store: tuple[Client, str]) -> None:
    class Setting(BaseModel):
        key: str
        value: int

    db, name = store
    db.keyspace(name).set("a", {"key": "theme", "value": 1})
    db.keyspace(name).set("b", {"value": 2})
    rows = db.query(f"SELECT * FROM {name}", model=Setting).all()
    assert rows == [Setting(key="theme", value=1), Setting(key="b", value=2)]


def test_the_schema_allows_what_the_model_hides_from_its_api(store: tuple[Client, str]) -> None:
    class Right(IntFlag):
        READ = 1
        WRITE = 2

    class Member(BaseModel, extra="forbid", json_schema_mode_override="serialization"):
        note: str | SkipJsonSchema[None] = None
        hidden: SkipJsonSchema[str] = ""
        rights: Right = Right.READ | Right.WRITE
        fee: Decimal = Decimal(1)

    db, name = store
    db.schemas.set(name, Member)
    db.keyspace(name, Member).set("a", Member())
    with pytest.raises(HoldfastError, match="HF_SCHEMA_VIOLATION"):
        db.keyspace(name).set("b", {"note": 1})


def test_a_secret_is_not_stored_as_asterisks(store: tuple[Client, str]) -> None:
    db, name = store
    with pytest.raises(HoldfastError, match="give its field a serializer"):
        db.keyspace(name, Login).set("ada", Login(password=SecretStr("of ada")))
    assert db.keyspace(name).count() == 0


class Address(BaseModel):
    city: str
    zip_code: str | None = Field(default="0", alias="zip")


class Plan(BaseModel, frozen=True):
    name: str
    limit: int | None = 10
    price: Decimal = Field(default=Decimal(0), ge=0, validation_alias=AliasChoices("cost", "fee"))
    term: timedelta = timedelta(days=400)
    address: Address = Address(city="Bern")
    token: str = Field(default="", exclude=True)

    @field_validator("name")
    @classmethod
    def strip(cls, name: str) -> str:
        return name.strip()


def test_an_update_assigns_fields_as_the_model_reads_them(store: tuple[Client, str]) -> None:
    db, name = store
    plans, plain = db.keyspace(name, Plan), db.keyspace(name)
    plain.set(
        "a", {"name": "a", "limit": 5, "fee": 1, "address": {"city": "Bern", "zip": "3000"}, "other": 1}
    )
    address = {"city": "Bern", "zip": None}
    plans.update("a", {"name": " b ", "limit": None, "price": "2.5", "address": address})
    stored = {"name": "b", "limit": None, "cost": 2.5, "address": {"city": "Bern", "zip": None}, "other": 1}
    assert [row.value for row in plain.scan()] == [stored]

    plans.update(
        "a", Plan.model_validate({"name": "c", "cost": "0.25"}).model_dump(mode="json", by_alias=True)
    )
    text = f"SELECT SUM(cost) AS cost, MAX(term) AS term FROM {name}"
    assert db.query(text).all() == [{"cost": 0.25, "term": "P400D"}]


def test_a_write_that_would_read_back_differently_is_refused(store: tuple[Client, str]) -> None:
    class Span(BaseModel):
        start: int
        end: int

        @model_validator(mode="after")
        def check(self) -> Self:
            assert self.start <= self.end
            return self

    db, name = store
    plans, spans = db.keyspace(name, Plan), db.keyspace(name, Span)
    plans.set("a", Plan(name="a"))
    for write, reason in (
        (lambda: plans.set("a", Plan(name="b", token="t")), "token would be read back as another value"),
        (lambda: plans.queue("q", Plan).enqueue(Plan(name="b", token="t")), "token would be read back"),
        (lambda: plans.update("a", {"token": "t"}), "token would be read back"),
        (lambda: plans.update("a", {"name": None}), "valid string"),
        (lambda: plans.update("a", {"price": -1}), "greater than"),
        (lambda: plans.update("a", {"limt": 1}), "not a field of Plan"),
        (
            lambda: plans.update("a", {"address": {"city": "x", "zp": "1"}}),
            "'zp', but would be stored with city, zip",
        ),
        (lambda: plans.update("a", {"price": 1, "cost": 2}), "two names"),
        (lambda: plans.update("b", {"limit": 1}, create=True), "lacks name, price"),
        (lambda: plans.patch("a", [{"op": "add", "path": "/price", "value": 1}]), "does not read /price"),
        (lambda: spans.update("a", {"end": 0}), "pass all of them"),
        (lambda: db.keyspace(name, dict[str, Any]).set("a", {"at": timedelta()}), "read back as str"),
    ):
        with pytest.raises(HoldfastError, match=reason):
            write()
    assert [row.value for row in plans.scan()] == [Plan(name="a")]


def check_order(high: int, info: ValidationInfo) -> int:
    assert high >= info.data.get("low", 0)
    return high


class Bounds(BaseModel):
    low: int
    high: int


class Decorated(Bounds):
    check = field_validator("high")(check_order)


class Annotation(BaseModel):
    low: int
    high: Annotated[int, AfterValidator(check_order)] | None


class Derived(BaseModel):
    low: int
    high: int = Field(default_factory=lambda data: data["low"])


class Initialized(Bounds):
    _cache: int = PrivateAttr(0)

    def model_post_init(self, context: Any) -> None:
        assert self.low <= self.high


@pytest.mark.parametrize("model", [Decorated, Annotation, Derived, Initialized])
def test_fields_that_depend_on_each_other_are_updated_together(store: tuple[Client, str], model: Any) -> None:
    class Outer(BaseModel):
        bounds: model
        note: str = ""
        _cache: int = PrivateAttr(0)

    db, name = store
    inner, outer = db.keyspace(name, model), db.keyspace(name, Outer)
    inner.set("inner", model(low=1, high=5))
    outer.set("outer", Outer(bounds=model(low=1, high=5)))
    for changes in ({"low": 7}, {"high": 6}):
        with pytest.raises(HoldfastError, match="pass all of them"):
            inner.update("inner", changes)
        with pytest.raises(HoldfastError, match=r"Field required|bounds lacks high"):
            outer.update("outer", {"bounds": changes})
    both = {"low": 7, "high": 8}
    inner.update("inner", both)
    outer.update("outer", {"bounds": both})
    outer.update("outer", {"note": "n"})
    assert [row.value for row in db.keyspace(name).scan()] == [both, {"bounds": both, "note": "n"}]


class Card(BaseModel):
    kind: Literal["card"] = "card"
    last4: str = ""
    limit: int = 0


class Transfer(BaseModel):
    kind: Literal["transfer"] = "transfer"
    iban: str = ""


@pytest.mark.parametrize(
    "kind",
    [
        Card | None,
        Card | Transfer,
        Transfer | Card,
        Annotated[Card | Transfer, Field(discriminator="kind")],
        Annotated[Card, AfterValidator(lambda card: card)],
    ],
)
def test_a_nested_model_is_replaced_as_a_whole(store: tuple[Client, str], kind: Any) -> None:
    class User(BaseModel):
        pay: kind
        others: dict[str, list[kind]] = {}

    db, name = store
    users, user = db.keyspace(name, User), User(pay=Card(last4="4242", limit=1))
    users.set("a", user)
    for part in ({"limit": 5}, {"kind": "card", "limit": 5}):
        for changes in ({"pay": part}, {"others": {"b": [part]}}):
            with pytest.raises(
                HoldfastError,
                match=r"lacks (kind, )?last4.*an instance or all its fields|using discriminator",
            ):
                users.update("a", changes)
    assert [row.value for row in users.scan()] == [user]
    stored: dict[str, Any]
    for stored in ({}, {"pay": None}, {"pay": {"kind": "transfer", "iban": "CH"}}):
        for card in (Card(limit=5), Card(limit=5).model_dump()):
            db.keyspace(name).set("a", stored)
            assert users.update("a", {"pay": card}, returning="new").value == User(pay=Card(limit=5))


def test_a_nested_typed_dict_or_named_tuple_is_replaced_as_a_whole(store: tuple[Client, str]) -> None:
    class Label(TypedDict):
        size: int
        text: NotRequired[str]

    class Point(NamedTuple):
        x: int
        y: int = 0

    class Mark(BaseModel):
        label: Label
        at: Point

    db, name = store
    marks, mark = db.keyspace(name, Mark), Mark(label={"size": 1, "text": "keep"}, at=Point(1, 5))
    marks.set("a", mark)
    refused: list[dict[str, Any]] = [
        {"at": [2]},
        {"label": {"size": 2, "text": "", "txet": "new"}},
        {"at": {"x": 2}},
    ]
    for changes in refused:
        with pytest.raises(HoldfastError, match=r"all its fields"):
            marks.update("a", changes)
    assert [row.value for row in marks.scan()] == [mark]
    changed = marks.update("a", {"label": {"size": 2, "text": "new"}, "at": Point(2, 3)}, returning="new")
    assert changed.value == Mark(label={"size": 2, "text": "new"}, at=Point(2, 3))
    changed = marks.update("a", {"label": {"size": 3}}, returning="new")
    assert changed.value == Mark(label={"size": 3}, at=Point(2, 3))


def test_the_members_and_the_class_of_a_named_tuple_are_checked(store: tuple[Client, str]) -> None:
    class Payment(NamedTuple):
        card: Card
        amount: int

    class Refund(NamedTuple):
        card: Card
        amount: int

    class Entry(BaseModel):
        pay: Payment | Refund

    db, name = store
    entries, entry = db.keyspace(name, Entry), Entry(pay=Payment(Card(limit=5), 1))
    entries.set("a", entry)
    part: Any = {"limit": 6}
    for pay in ({"card": part, "amount": 2}, [part, 2], Payment(part, 2), Refund(Card(limit=6), 2)):
        with pytest.raises(HoldfastError, match=r"all its fields|read back as Payment"):
            entries.update("a", {"pay": pay})
    with pytest.raises(HoldfastError, match="read back as Payment"):
        entries.set("a", Entry(pay=Refund(Card(limit=6), 2)))
    assert [row.value for row in entries.scan()] == [entry]


def test_a_dict_needs_the_fields_of_the_variant_that_validation_chooses(store: tuple[Client, str]) -> None:
    class Limit(BaseModel):
        limit: int

    class User(BaseModel):
        pay: dict[int, Annotated[Card | Limit, Field(union_mode="left_to_right")]]

    db, name = store
    with pytest.raises(HoldfastError, match=r"pay\.1 lacks kind, last4"):
        db.keyspace(name, User).update("a", {"pay": {"1": {"limit": 5}}})


def test_no_container_hides_an_incomplete_model(store: tuple[Client, str]) -> None:
    class Read(Card, from_attributes=True):
        pass

    class Wallet(BaseModel):
        cards: list[Read] = []
        named: dict[str, Read] = {}

    db, name = store
    wallets, part = db.keyspace(name, Wallet), {"limit": 5}
    wallets.set("a", Wallet(cards=[Read(last4="4242")]))
    hidden: list[dict[str, Any]] = [
        {"cards": deque([part])},
        {"cards": iter([part])},
        {"cards": {"a": part}.values()},
        {"cards": [MappingProxyType(part)]},
        {"cards": [SimpleNamespace(limit=5)]},
        {"named": MappingProxyType({"a": part})},
    ]
    for changes in hidden:
        with pytest.raises(HoldfastError, match="HF_BAD_REQUEST"):
            wallets.update("a", changes)
    assert [row.value for row in wallets.scan()] == [Wallet(cards=[Read(last4="4242")])]


def test_an_update_is_refused_if_the_model_converts_the_document(store: tuple[Client, str]) -> None:
    class Packed(Bounds):
        @model_serializer
        def pack(self) -> dict[str, list[int]]:
            return {"span": [self.low, self.high]}

        @model_validator(mode="before")
        @classmethod
        def unpack(cls, data: Any) -> Any:
            return dict(zip(("low", "high"), data["span"], strict=True)) if "span" in data else data

    db, name = store
    rows = db.keyspace(name, Packed)
    rows.set("a", Packed(low=1, high=2))
    with pytest.raises(HoldfastError, match="prefer other stored members to those of its fields; use set"):
        rows.update("a", {"low": 3, "high": 4})


def test_a_nested_value_that_validation_ignores_is_refused(store: tuple[Client, str]) -> None:
    class Limits(BaseModel, alias_generator=to_camel):
        per_day: int = 0

    @dataclass
    class Usage:
        used: int = field(default=0, init=False)

    def complete(members: dict[str, int]) -> dict[str, int]:
        members.setdefault("daily", 10)
        return members

    class User(BaseModel):
        quotas: Annotated[dict[str, int], BeforeValidator(complete)] = {"daily": 500}
        limits: Limits = Limits()
        usage: Usage | None = None

    db, name = store
    users = db.keyspace(name, User)
    users.set("a", User())
    for changes, reason in (
        ({"limits": {"per_day": 5}}, "has 'per_day', but would be stored with perDay"),
        ({"quotas": {"weekly": 5}}, "quotas lacks daily"),
        ({"usage": {"used": 5}}, "usage.used would be stored as 0"),
    ):
        with pytest.raises(HoldfastError, match=reason):
            users.update("a", changes)
    users.update("a", {"limits": {"perDay": 5}})
    assert [row.value.limits.per_day for row in users.scan()] == [5]


def test_sql_finds_the_numbers_and_times_of_dataclasses_and_serializers(store: tuple[Client, str]) -> None:
    @dataclass
    class Price:
        net_amount: Decimal
        valid_from: datetime

    class Offer(BaseModel, alias_generator=to_camel, populate_by_name=True):
        price: Price
        rounded: Annotated[Decimal, PlainSerializer(lambda amount: round(amount, 2))]
        rates: Annotated[set[Decimal], PlainSerializer(sorted)]
        text: Annotated[Decimal | None, PlainSerializer(lambda amount: f"{amount:.2f}", when_used="json")]

    db, name = store
    amount, at = Decimal("9.90"), datetime(2026, 3, 1, 12, tzinfo=timezone(timedelta(hours=2)))
    db.keyspace(name, Offer).set(
        "a", Offer(price=Price(amount, at), rounded=amount, rates={amount}, text=amount)
    )
    price = {"netAmount": 9.9, "validFrom": "2026-03-01T10:00:00.000000Z"}
    stored = {"price": price, "rounded": 9.9, "rates": [9.9], "text": 9.9}
    assert [row.value for row in db.keyspace(name).scan()] == [stored]


def test_an_update_needs_only_the_fields_that_its_code_reads(store: tuple[Client, str]) -> None:
    class Secret(BaseModel):
        number: str
        is_masked: bool
        size: ByteSize | None = None

        @field_serializer("number")
        def mask(self, number: str) -> str:
            return number[-4:] if self.is_masked else number

    db, name = store
    rows = db.keyspace(name, Secret)
    rows.set("a", Secret(number="4242", is_masked=True))
    with pytest.raises(HoldfastError, match="reads is_masked, so pass that field too"):
        rows.update("a", {"number": "12345678"})
    rows.update("a", {"number": "5678", "is_masked": True})
    changed = rows.update("a", {"size": "1KB"}, returning="new")
    assert changed.value == Secret(number="5678", is_masked=True, size=ByteSize(1000))


def test_a_generated_default_is_stored_or_the_write_is_refused(store: tuple[Client, str]) -> None:
    class Line(BaseModel):
        id: UUID = Field(default_factory=uuid4)
        tags: list[str] = Field(default_factory=list)

    class Order(BaseModel):
        first: Line = Field(default_factory=Line)
        lines: list[Line] = Field(default_factory=list)

    @dataclass
    class Ticket:
        id: UUID = field(default_factory=uuid4)

    class Validated(BaseModel):
        id: Annotated[str, AfterValidator(lambda id: id or uuid4().hex)] = Field("", validate_default=True)

    db, name = store
    orders = db.keyspace(name, Order)
    orders.update("a", {"first": Line(), "lines": [Line()]}, create=True)
    for write in (
        lambda: db.keyspace(name, Line).update("b", {"tags": []}, create=True),
        lambda: db.keyspace(name, Ticket).update("b", {}, create=True),
        lambda: orders.update("b", {"lines": []}, create=True),
        lambda: db.keyspace(name, Validated).update("b", {}, create=True),
    ):
        with pytest.raises(HoldfastError, match="with create, it needs all the fields"):
            write()
    for write in (
        lambda: orders.patch("a", [{"op": "remove", "path": "/lines/0/id"}]),
        lambda: orders.patch("a", [{"op": "move", "from": "/first", "path": "/lines/0"}]),
    ):
        with pytest.raises(HoldfastError, match="each read would generate"):
            write()
    orders.patch("a", [{"op": "remove", "path": "/first/tags"}])
    first, second = ([row.value for row in orders.scan()] for _ in range(2))
    assert len(first) == 1 and first == second


def test_an_update_names_a_computed_field(store: tuple[Client, str]) -> None:
    class Sized(Bounds):
        @computed_field
        def size(self) -> int:
            return self.high - self.low

    db, name = store
    rows, value = db.keyspace(name, Sized), Sized(low=1, high=3)
    with pytest.raises(HoldfastError, match=r"computed field 'size'.*round_trip=True"):
        rows.update("a", value.model_dump(), create=True)
    rows.update("a", value.model_dump(round_trip=True), create=True)
    assert [row.value for row in rows.scan()] == [value]


def test_the_error_of_a_statement_has_a_public_class(store: tuple[Client, str]) -> None:
    db, name = store
    db.keyspace(name, Bounds).set("a", Bounds(low=1, high=2))
    db.schemas.set(name, Bounds)
    with pytest.raises(SchemaStatementError):
        db.execute(f"UPDATE {name} SET low = 1.5 WHERE TRUE")


def test_an_update_converts_the_fields_of_a_dataclass(store: tuple[Client, str]) -> None:
    @dataclass
    class Booking:
        at: datetime
        price: Decimal
        seats: int | None = 1

    db, name = store
    bookings = db.keyspace(name, Booking)
    # This time occurs twice, and Python lets it equal none in UTC.
    at = datetime(2026, 10, 25, 2, 30, tzinfo=ZoneInfo("Europe/Zurich"), fold=1)
    bookings.set("a", Booking(at, Decimal(1)))
    bookings.update("a", {"price": "2.5", "seats": None})
    with pytest.raises(HoldfastError, match="at would be stored as"):
        bookings.update("a", {"at": "2026-03-01T12:00:00"})
    stored = {"at": "2026-10-25T01:30:00.000000Z", "price": 2.5, "seats": None}
    assert [row.value for row in db.keyspace(name).scan()] == [stored]


def test_a_row_has_its_key_and_further_columns(store: tuple[Client, str]) -> None:
    class Aliased(BaseModel, extra="forbid"):
        id: str = Field(alias="_key")
        n: int

    @dataclass
    class Named:
        id: str
        n: int

    db, name = store
    db.keyspace(name).set("a", {"n": 1})
    for columns in ("*", "_key, *"):
        assert db.query(f"SELECT {columns} FROM {name}", model=Aliased).all() == [Aliased(_key="a", n=1)]
    assert db.query(f"SELECT _key AS id, * FROM {name}", model=Named).all() == [Named("a", 1)]
