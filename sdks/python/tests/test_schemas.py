"""Schemas of real pydantic models, unchanged. What pydantic writes is accepted."""

import os
import secrets
from collections.abc import Iterator
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from enum import StrEnum
from ipaddress import IPv4Address, IPv6Address
from pathlib import Path
from typing import Annotated, Any, Literal
from uuid import UUID, uuid4

import pytest
from pydantic import UUID4, BaseModel, ConfigDict, Field, HttpUrl, Json, SecretStr
from support import PATIENCE_MS, fails

from holdfast_kv import Client, HoldfastError, RowViolation


class Status(StrEnum):
    OPEN = "open"
    CLOSED = "closed"


class Cat(BaseModel):
    lives: int = Field(ge=1, le=9)
    kind: Literal["cat"]


class Dog(BaseModel):
    barks: bool
    kind: Literal["dog"]


class Ticket(BaseModel):
    """A request for help."""

    model_config = ConfigDict(extra="forbid")

    id: UUID = Field(default_factory=uuid4, frozen=True)
    other_id: UUID4 = Field(default_factory=uuid4)
    title: str = Field(default="Élan", min_length=1, max_length=5, pattern=r"^\p{L}+$", examples=["Help"])
    status: Status = Status.OPEN
    due: datetime | None = datetime(2026, 1, 2, 3, 4, 5, 6, tzinfo=UTC)
    naive: datetime = datetime(2026, 1, 2)
    day: date = date(2028, 2, 29)
    at: time = time(3, 4)
    took: timedelta = timedelta(days=-1, seconds=1.5)
    price: Decimal = Field(default=Decimal("19.99"), max_digits=6, decimal_places=2)
    step: float = Field(default=0.3, multiple_of=0.1, gt=0)
    big: int = Field(default=2**70, le=2**70)
    tags: set[str] = {"a", "b"}
    point: tuple[int, str] = (1, "a")
    counts: dict[Status, int] = {Status.OPEN: 1}
    codes: dict[Annotated[str, Field(pattern="^x")], int] = {"x1": 1}
    pet: Annotated[Cat | Dog, Field(discriminator="kind")] = Cat(lives=9, kind="cat")
    children: list[Ticket] = []
    addresses: tuple[IPv4Address, IPv6Address] = (IPv4Address("10.0.0.1"), IPv6Address("::ffff:1.2.3.4"))
    link: HttpUrl = HttpUrl("https://example.com/a")
    file: Path = Path("a/b")
    secret: SecretStr = SecretStr("x")
    data: bytes = b"x"
    embedded: Json[list[int]] | None = None
    anything: Any = None
    old: int = Field(default=0, deprecated=True, description="No longer used.")


@pytest.fixture
def db() -> Iterator[Client]:
    with Client(os.environ["GATEWAY_URL"], token=os.environ["TOKEN"], deadline_ms=PATIENCE_MS) as client:
        yield client


@pytest.mark.parametrize("mode", ["validation", "serialization"])
def test_enforces_a_model(db: Client, mode: Literal["validation", "serialization"]) -> None:
    name = db.keyspaces.create(f"test_{secrets.token_hex(6)}").name
    assert db.schemas.set(name, Ticket.model_json_schema(mode=mode)).state == "valid"
    ticket = Ticket(children=[Ticket()]).model_dump(mode="json")
    db.keyspace(name).set("a", ticket)
    cases: list[tuple[dict[str, Any], str, str]] = [
        ({"status": "clsoed"}, "/status", "enum"),
        ({"due": "tomorrow"}, "/due", "format"),
        ({"title": "a1"}, "/title", "pattern"),
        ({"big": 2**70 + 1}, "/big", "maximum"),
        ({"tags": ["a", "a"]}, "/tags/1", "uniqueItems"),
        ({"pet": {"lives": 10, "kind": "cat"}}, "/pet/lives", "maximum"),
        ({"children": [{"titel": "a"}]}, "/children/0/titel", "additionalProperties"),
    ]
    for change, pointer, rule in cases:
        with pytest.raises(HoldfastError) as caught:
            db.keyspace(name).set("a", ticket | change)
        violation = caught.value.violation
        assert violation is not None
        assert (violation.pointer, violation.rule) == (pointer, rule)


def test_validates_existing_rows(db: Client) -> None:
    name = db.keyspaces.create(f"test_{secrets.token_hex(6)}").name
    db.keyspace(name).set("a", {"kind": "dog"})
    missing = [RowViolation("a", "/barks", "required", "it is missing")]
    assert list(db.schemas.violations(name, Dog.model_json_schema())) == missing
    assert db.schemas.describe(name) is None
    assert db.schemas.set(name, Dog.model_json_schema()).violations == missing
    assert list(db.schemas.violations(name)) == missing
    db.keyspace(name).delete("a")
    assert db.schemas.validate(name).state == "valid"
    db.schemas.delete(name)
    with fails("HF_SCHEMA_NOT_FOUND"):
        db.schemas.validate(name)
