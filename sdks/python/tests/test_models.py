"""What is stored for a pydantic model is read back as the same model, and fits its schema."""

import secrets
from collections.abc import Iterator
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from os import environ
from typing import Annotated, Any

import pytest
from pydantic import AliasChoices, BaseModel, Field, PlainSerializer, RootModel, SecretStr
from support import PATIENCE_MS

from holdfast_kv import Client, HoldfastError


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


def test_a_secret_is_not_stored_as_asterisks(store: tuple[Client, str]) -> None:
    db, name = store
    with pytest.raises(HoldfastError, match="give its field a serializer"):
        db.keyspace(name, Login).set("ada", Login(password=SecretStr("of ada")))
    assert db.keyspace(name).count() == 0
