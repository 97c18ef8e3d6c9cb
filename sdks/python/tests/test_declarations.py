"""From pydantic models to migrations, and from a schema back to models."""

import json
import math
import os
import pty
import re
import secrets
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from enum import Enum, IntEnum, IntFlag
from pathlib import Path
from typing import Annotated, Any, Literal, NamedTuple, Self

import pytest
from pydantic import (
    AfterValidator,
    AliasChoices,
    AwareDatetime,
    Base64Str,
    BaseModel,
    BeforeValidator,
    Discriminator,
    Field,
    PlainSerializer,
    SecretStr,
    Tag,
    create_model,
    model_serializer,
    model_validator,
)
from support import PATIENCE_MS, fails

from holdfast_kv import JSON, Client, Declaration

NEW_YEAR = datetime(2026, 1, 2, tzinfo=UTC)


class Address(BaseModel):
    city: str


class Order(BaseModel):
    total: Decimal
    address: Address | None = None


class NextAddress(Address):
    country: Literal["CH", "DE"] = "CH"


class NextOrder(BaseModel):
    total: Decimal
    address: NextAddress | None = None
    fee: Decimal = Decimal("9.90")
    due: AwareDatetime = NEW_YEAR
    tags: list[str] = Field(default_factory=list)


class Tree(BaseModel):
    order: NextOrder
    children: list[Tree]


@pytest.fixture
def db() -> Iterator[Client]:
    with Client(os.environ["GATEWAY_URL"], token=os.environ["TOKEN"], deadline_ms=PATIENCE_MS) as client:
        yield client


@pytest.fixture
def name() -> str:
    return f"test_{secrets.token_hex(6)}"


def create_files(name: str) -> dict[str, str]:
    """A directory without migrations, whose records are in a keyspace of their own."""
    return {"records-keyspace.txt": f"{name}_records"}


def connection() -> dict[str, str]:
    return os.environ | {"HOLDFAST_URL": os.environ["GATEWAY_URL"], "HOLDFAST_TOKEN": os.environ["TOKEN"]}


def generate_change(db: Client, name: str, old: type, new: type) -> str:
    """Creates a keyspace with one model, and returns the first migration to another."""
    files = create_files(name)
    files |= db.migrations.compare({name: {"model": old}}, files).files
    db.migrate(files)
    generated = db.migrations.compare({name: {"model": new}}, files).files
    return generated[f"0002_change_{name}.sql"]


def test_has_the_schema_of_the_codec_and_backfills_defaults_in_its_form(db: Client, name: str) -> None:
    files = create_files(name)

    def change(model: type) -> None:
        declaration: Declaration = {name: {"model": model, "indexes": {"i": {"fields": ["total"]}}}}
        files.update(db.migrations.compare(declaration, files).files)
        db.migrate(files, on_request=True)
        result = db.migrations.compare(declaration, files)
        assert (result.obstacles, result.differences) == ([], [])

    change(Order)
    db.keyspace(name, Order).set("a", Order(total=Decimal(1), address=Address(city="Bern")))
    with fails("HF_SCHEMA_VIOLATION"):
        db.keyspace(name).set("b", {"total": "1"})
    change(NextOrder)
    assert [row.value for row in db.keyspace(name).scan()] == [
        {
            "total": 1,
            "address": {"city": "Bern", "country": "CH"},
            "fee": 9.9,
            "due": "2026-01-02T00:00:00.000000Z",
            "tags": [],
        }
    ]


def test_the_suggested_statements_keep_the_old_defaults(db: Client, name: str) -> None:
    class Options(BaseModel):
        labels: set[str] = set("abcdefgh")

    class Old(BaseModel):
        limit: int | None = None
        tags: list[str] = Field(default_factory=list)
        options: Options = Field(default_factory=Options)

    class New(Old):
        limit: int | None = 10
        tags: list[str] = Field(default=["news"])

    files = create_files(name)
    for model in (Old, New):
        generated = db.migrations.compare({name: {"model": model}}, files).files
        files |= {file: re.sub(r"-- holdfast:todo .*?: ", "", text) for file, text in generated.items()}
        db.migrate(files, on_request=True)
        if model is Old:
            db.keyspace(name).set("a", {})
    assert [row.value for row in db.keyspace(name, New).scan()] == [New(limit=None, tags=[])]
    assert json.loads(files[f"0001_{name}.json"])["properties"]["options"]["default"] == {
        "labels": list("abcdefgh")
    }


def test_has_only_the_defaults_that_the_model_reads(db: Client, name: str) -> None:
    letter = Enum("letter", "a b c d e f g h")

    class Model(BaseModel):
        bound: float = math.inf
        bio: str = Field(default="", min_length=1)
        token: Annotated[str, AfterValidator(lambda own: own or "new")] = Field("", validate_default=True)
        fee: Annotated[int, AfterValidator(lambda fee: fee * 100)] = 5
        secret: SecretStr = SecretStr("secret")
        wait: timedelta = Field(timedelta(seconds=5), json_schema_extra={"default": "PT1S"})
        tree: Tree | None = None
        hidden: int = Field(1, exclude=True)
        letters: set[letter] = set(letter)
        groups: dict[int, set[str]] = {1: set("abcdefgh")}
        path: Path = Path("a")

    schema: Any = db.schemas.set(db.keyspaces.create(name).name, Model).schema
    defaults = {field: rule["default"] for field, rule in schema["properties"].items() if "default" in rule}
    assert defaults == {
        "letters": [*range(1, 9)],
        "groups": {"1": list("abcdefgh")},
        "path": "a",
        "wait": "PT5S",
        "tree": None,
    }
    assert schema["required"] == ["bound", "bio", "token", "fee", "secret"]
    assert "$comment" not in schema


def test_requires_all_elements_of_a_named_tuple(db: Client, name: str) -> None:
    class Size(NamedTuple):
        width: int
        height: int = 1

    db.schemas.set(db.keyspaces.create(name).name, create_model("Box", size=(Size, ...)))
    db.keyspace(name).set("a", {"size": [2, 1]})
    with fails("HF_SCHEMA_VIOLATION"):
        db.keyspace(name).set("a", {"size": [2]})


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (NamedTuple("At", [("lat", int), ("lon", int)]), NamedTuple("At", [("lon", int), ("lat", int)])),
        (Address, NextAddress | Address),
        (dict[str, int], dict[int, int]),
        (Enum("State", "open closed"), Enum("State", "open paid closed")),
        (IntEnum("State", "open closed"), IntEnum("State", "closed open")),
        (IntFlag("Right", "read write"), IntFlag("Right", "list read write")),
        (list[Enum("State", "open closed")], list[Enum("State", "closed open")]),  # type: ignore[misc]
        (dict[Enum("State", "open closed"), int], dict[Enum("State", "closed open"), int]),  # type: ignore[misc]
        (str, timedelta),
        (str, Base64Str),
        (Base64Str, str),
        (Decimal, float),
        (Decimal, Annotated[Decimal, Field(decimal_places=0)]),
        (dict[str, str], create_model("Look", theme=(str, "light"))),
    ],
)
def test_has_a_gap_for_values_that_are_read_differently(db: Client, name: str, old: Any, new: Any) -> None:
    before, after = (create_model("User", a=(kind, ...)) for kind in (old, new))
    assert f"todo Convert the values of {name}.a " in generate_change(db, name, before, after)


def test_has_no_gap_for_an_enum_that_keeps_its_numbers(db: Client, name: str) -> None:
    kinds: list[Any] = [Enum("State", "a b"), Enum("State", "a b c")]
    before, after = (create_model("User", a=(kind, ...)) for kind in kinds)
    assert "todo" not in generate_change(db, name, before, after)


class Home(Address):
    kind: Literal["home"] = "home"


class Office(Address):
    kind: Literal["office"] = "office"


def test_has_a_gap_if_the_running_version_forbids_a_new_field(db: Client, name: str) -> None:
    class Strict(BaseModel, extra="forbid"):
        city: str

    class NextStrict(Strict):
        country: str = "CH"

    class Old(BaseModel):
        address: Strict

    class New(BaseModel):
        address: NextStrict
        fee: int = 1

    _base, *lines = generate_change(db, name, Old, New).splitlines()
    assert lines[0].startswith(
        f"-- holdfast:todo A strict model cannot read rows with {name}.address.country, w"
    )
    assert [line.split()[0] for line in lines[1:]] == ["ALTER", "UPDATE", "UPDATE"]


def test_refuses_a_model_that_does_not_read_its_aliases(db: Client, name: str) -> None:
    class ByName(BaseModel, validate_by_name=True, validate_by_alias=False):
        first_name: str = Field(alias="firstName")

    with fails("HF_BAD_REQUEST"):
        db.migrations.compare({name: {"model": ByName}}, create_files(name))


def test_requires_the_tags_of_a_union_so_that_rows_without_them_get_a_gap(db: Client, name: str) -> None:
    class Tagged(BaseModel):
        total: Decimal
        address: Annotated[Home | Office, Field(discriminator="kind")] | None = None

    assert f"todo Convert the values of {name}.address " in generate_change(db, name, Order, Tagged)


def test_accepts_the_overlapping_alternatives_between_which_a_function_chooses(db: Client, name: str) -> None:
    class Chosen(BaseModel):
        address: Annotated[
            Annotated[Address, Tag("plain")] | Annotated[Home, Tag("home")], Discriminator(lambda _: "plain")
        ]

    db.schemas.set(db.keyspaces.create(name).name, Chosen)
    db.keyspace(name, Chosen).set("a", Chosen(address=Address(city="Bern")))


def test_asks_before_it_stores_a_none_that_a_new_validator_would_replace(db: Client, name: str) -> None:
    old = create_model("User", nick=(str | None, None))
    new = create_model("User", nick=(Annotated[str | None, BeforeValidator(str)], None))
    lines = generate_change(db, name, old, new).splitlines()[3:]
    assert {line.split()[1] for line in lines} == {"holdfast:todo"}


class Checked(NextAddress):
    @model_validator(mode="after")
    def derive(self) -> Self:
        return self


class Aliased(Address):
    country: str = Field("CH", validation_alias=AliasChoices("country", "city"))


@pytest.mark.parametrize("kind", [Checked, Aliased, Annotated[NextAddress, BeforeValidator(lambda own: own)]])
def test_asks_before_it_stores_a_default_that_code_could_replace(db: Client, name: str, kind: Any) -> None:
    old, new = (create_model("User", address=(address, ...)) for address in (Address, kind))
    [line] = generate_change(db, name, old, new).splitlines()[3:]
    assert line.startswith("-- holdfast:todo ")
    assert "SET address.country = 'CH'" in line


def test_an_unknown_default_is_a_gap_and_a_serializer_decides_the_type(db: Client, name: str) -> None:
    class Paid(Order):
        token: str = Field(default_factory=secrets.token_hex)
        paid: Annotated[AwareDatetime, PlainSerializer(lambda at: int(at.timestamp()))] = NEW_YEAR
        fee: Annotated[Decimal, PlainSerializer(str, return_type=str)] | None = None

    lines = generate_change(db, name, Order, Paid).splitlines()[3:]
    assert [line.split(":")[1] for line in lines] == [
        f"todo Give {name}.{field} a value" for field in ("token", "paid")
    ]
    db.schemas.set(name, Paid)
    db.keyspace(name, Paid).set("a", Paid(total=Decimal(1), fee=Decimal(1)))


@pytest.mark.parametrize("declared", [Order, {"model": dict}, {"model": None}, {"modle": {}}])
def test_refuses_a_malformed_declaration(db: Client, declared: Any) -> None:
    with fails("HF_BAD_REQUEST"):
        db.migrations.compare({"users": declared}, {})


def test_reads_only_a_name_from_the_file_of_the_records(db: Client, name: str) -> None:
    files = {"1.sql": f"CREATE KEYSPACE {name}"}
    db.migrate(files | create_files(name))
    [migration] = db.migrations.status(files | {"records-keyspace.txt": f"\ufeff{name}_records\r\n"})
    assert migration.state == "applied"
    for text in ("", f'"{name}_records"', f"# Records\n{name}_records"):
        with fails("HF_BAD_REQUEST"):
            db.migrations.status(files | {"records-keyspace.txt": text})


def test_names_a_model_that_pydantic_cannot_describe(db: Client, name: str) -> None:
    class Hook(BaseModel):
        call: Callable[[], None]

    with fails("HF_BAD_REQUEST") as caught:
        db.migrations.compare({name: {"model": Hook}}, {})
    assert "Hook has no JSON Schema" in str(caught.value)


def test_keeps_the_order_that_a_serializer_gives_to_a_set(db: Client, name: str) -> None:
    class Sizes(BaseModel):
        sizes: Annotated[set[int], PlainSerializer(lambda own: sorted(own), when_used="json")]

    db.keyspace(db.keyspaces.create(name).name, Sizes).set("a", Sizes(sizes={10, 2}))
    assert [row.value for row in db.keyspace(name).scan()] == [{"sizes": [2, 10]}]


def test_refuses_a_model_whose_serializer_hides_its_fields(db: Client, name: str) -> None:
    class Compact(Address):
        @model_serializer(mode="wrap")
        def omit_nothing(self, handler: Any) -> Any:
            return handler(self)

    with fails("HF_BAD_REQUEST"):
        db.migrations.compare({name: {"model": Compact}}, create_files(name))


def test_the_commands_write_check_and_ask(db: Client, name: str, tmp_path: Path) -> None:
    def run(*args: str, field: str, **streams: Any) -> subprocess.CompletedProcess[str]:
        (tmp_path / f"{field}.py").write_text(
            f"from pydantic import BaseModel\nclass User(BaseModel):\n    {field}: str\n"
            f"keyspaces = {{'{name}': {{'model': User}}}}"
        )
        options = ("--declaration", field)
        command = [sys.executable, "-m", "holdfast_kv", "migrate", *args, *options]
        streams = {
            "stdin": subprocess.DEVNULL,
            "stdout": subprocess.PIPE,
            "stderr": subprocess.PIPE,
        } | streams
        return subprocess.run(command, cwd=tmp_path, env=connection(), text=True, check=False, **streams)

    (tmp_path / "migrations").mkdir()
    (tmp_path / "migrations" / "records-keyspace.txt").write_text(f"{name}_records")
    assert run("check", field="nick").returncode == 1
    assert run("new", "--name", "users", field="nick").stdout.startswith("migrations/0001_users.sql\n")
    pending = run("new", field="nick")
    assert (pending.returncode, pending.stdout) == (1, "The migration 0001_users.sql is not applied.\n")
    db.migrate(tmp_path / "migrations")
    db.keyspace(name).set("a", {"nick": "ada"})

    unasked = run("new", field="handle")
    assert unasked.stdout == f"{name}: 1 of 1 row violates the new schema\n"
    assert f"--drop {name}.nick, or --rename {name}.nick=handle" in unasked.stderr
    assert unasked.returncode != 0
    user, terminal = pty.openpty()
    os.write(user, b"handle\n")
    assert run("new", field="handle", stdin=terminal, stderr=terminal).returncode == 0
    for descriptor in (user, terminal):
        os.close(descriptor)
    db.migrate(tmp_path / "migrations", on_request=True)
    assert [row.value for row in db.keyspace(name).scan()] == [{"handle": "ada"}]
    assert run("check", field="handle").returncode == 0


def test_schema_types_prints_models_that_keep_the_documents(db: Client, name: str, tmp_path: Path) -> None:
    schema = db.schemas.set(db.keyspaces.create(name).name, Tree).schema
    assert isinstance(schema, dict)
    schema["$defs"]["Tree"]["properties"] |= {"from": {"type": "string"}, "date": {"type": "string"}}
    db.schemas.set(name, schema)
    command = [
        *shlex.split(os.environ["HOLDFAST_TEST_COMMAND"]),
        "schema",
        "types",
        name,
        "--language=python",
    ]
    (tmp_path / "printed.py").write_bytes(subprocess.check_output(command, env=connection()))

    order: dict[str, Any] = {"address": None, "fee": 9.9, "due": "2026-01-02T00:00:00.000000Z"}
    order |= {"total": Decimal("12345678901234567.89"), "tags": []}
    document = {"order": order, "children": [{"order": order, "children": [], "from": "a"}]}
    db.keyspace(name).set("a", document)
    copy = (
        "import os, printed; from holdfast_kv import Client\n"
        f"db = Client(os.environ['HOLDFAST_URL'], token=os.environ['TOKEN'], deadline_ms={PATIENCE_MS})\n"
        f"rows = db.keyspace('{name}', printed.Tree); rows.set('b', rows.get('a').value)"
    )
    subprocess.run([sys.executable, "-c", copy], cwd=tmp_path, env=connection(), check=True)
    first, second = (JSON.encode(row.value) for row in db.keyspace(name).scan())
    assert first.count(b"12345678901234567.89") == second.count(b"12345678901234567.89") == 2
    assert JSON.decode(first) == JSON.decode(second)
