"""The keyspaces that an application declares, and the result of comparing them with its migrations."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NotRequired, TypedDict

from ._codecs import encode_json
from ._errors import bad_request
from ._model_schema import to_json_schema
from ._models import is_pydantic

# A class could not have the member `global`.
DeclaredIndex = TypedDict(
    "DeclaredIndex",
    {
        "fields": Sequence[str | Mapping[str, str]],
        "unique": NotRequired[bool],
        "global": NotRequired[bool],
        "where": NotRequired[str],
    },
)
"""An index. A field is a path, or `{"path": ..., "order": "desc"}`."""


class DeclaredKeyspace(TypedDict, total=False):
    """A keyspace as an application wants it.

    Attributes:
        model: A pydantic model. Its schema is that of the documents which the client writes through it.
        schema: A JSON Schema, in place of a model.
        indexes: By their names.
        settings: Such as `default_ttl_ms`. `replication` is "raft" or "leaderless".
    """

    model: type
    schema: dict[str, Any]
    indexes: Mapping[str, DeclaredIndex]
    settings: Mapping[str, int | str]


Declaration = Mapping[str, DeclaredKeyspace]
"""All keyspaces of an application, by their names."""


@dataclass(frozen=True)
class Question:
    """Something that is no longer declared, with the new fields to which it may have been renamed."""

    subject: str
    candidates: list[str]


@dataclass(frozen=True)
class ViolationCount:
    """The rows of a keyspace that its declared schema does not allow. `complete`: all were checked."""

    keyspace: str
    rows: int
    invalid_rows: int
    complete: bool


@dataclass(frozen=True)
class Comparison:
    """A declaration, the migration files and the cluster agree if it has no obstacles and no differences.

    Attributes:
        obstacles: How the files and the cluster differ. With any of them, all other members are empty.
        differences: How the declaration differs from both.
        questions: Each needs an entry in `drop` or `rename`.
        files: The texts of the next migrations and their schemas by their names, once no question is open.
    """

    obstacles: list[str]
    differences: list[str]
    violations: list[ViolationCount]
    questions: list[Question]
    files: dict[str, str]


def to_sent_keyspaces(declaration: Mapping[str, Any]) -> list[dict[str, Any]]:
    """The form in which a gateway takes a declaration. The gateway refuses unknown members."""
    sent = []
    for name, declared in declaration.items():
        if not isinstance(declared, Mapping):
            raise bad_request(f'{name}: declare a keyspace with a dict such as {{"model": User}}')
        members = dict(declared)
        if "model" in members:
            if "schema" in members or not is_pydantic(members["model"]):
                raise bad_request(f"{name}: declare either a pydantic model or a schema")
            members["schema"] = to_json_schema(members.pop("model"))
        if "schema" in members:
            members["schema"] = encode_json(members["schema"]).decode()
        indexes = [{**index, "name": own} for own, index in members.get("indexes", {}).items()]
        sent.append(members | {"name": name, "indexes": indexes})
    return sent
