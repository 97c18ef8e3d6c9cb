"""The JSON Schemas of keyspaces."""

from collections.abc import AsyncIterator
from typing import Any, Unpack

from .. import _shapes as shapes
from .._arguments import checks_arguments
from .._errors import HoldfastError, bad_request
from .._generated import responses
from .._model_schema import to_json_schema
from .._models import is_pydantic
from .._options import CallOptions, DefinitionOptions, given
from .._protocol import Request, present, resource_path, with_fence
from .._results import RowViolation, SchemaInfo, from_json
from .transport import AsyncTransport


def _schema_info(members: dict[str, Any]) -> SchemaInfo:
    violations = [from_json(RowViolation, violation) for violation in members["violations"]]
    return from_json(SchemaInfo, {**members, "violations": violations})


def _to_schema(schema: Any) -> Any:
    if is_pydantic(schema):
        return to_json_schema(schema)
    if isinstance(schema, type):
        raise bad_request(f"{schema.__name__} is not a pydantic model; pass a JSON Schema")
    return schema


@checks_arguments
class AsyncSchemas:
    """The JSON Schemas of keyspaces."""

    def __init__(self, transport: AsyncTransport) -> None:
        self._transport = transport

    async def set(
        self, keyspace: str, schema: dict[str, Any] | type, **options: Unpack[DefinitionOptions]
    ) -> SchemaInfo:
        """Sets a JSON Schema, or that of a pydantic model. Raises `HF_SCHEMA_INVALID` if it cannot.

        From then on, a write that violates it raises `HF_SCHEMA_VIOLATION`. Up to 10,000 existing rows are
        checked at once, and the others in the background.
        """
        path, checked = resource_path(keyspace, "schema"), given(options, DefinitionOptions)
        request = Request("PUT", path, "repeatable", checked, body=_to_schema(schema), recognizes_copies=True)
        return _schema_info((await self._transport.send(with_fence(request), responses.GET_SCHEMA)).json)

    async def describe(self, keyspace: str, **options: Unpack[CallOptions]) -> SchemaInfo | None:
        """Returns None if the keyspace has no schema."""
        request = Request("GET", resource_path(keyspace, "schema"), "read", given(options, CallOptions))
        try:
            return _schema_info((await self._transport.send(request, responses.GET_SCHEMA)).json)
        except HoldfastError as error:
            if error.code == "HF_SCHEMA_NOT_FOUND":
                return None
            raise

    async def validate(self, keyspace: str, **options: Unpack[CallOptions]) -> SchemaInfo:
        """Validates the rows again after invalid ones have been repaired."""
        path, checked = resource_path(keyspace, "schema", "validation"), given(options, CallOptions)
        request = Request("POST", path, "repeatable", checked, recognizes_copies=True)
        return _schema_info((await self._transport.send(request, responses.GET_SCHEMA)).json)

    async def violations(
        self, keyspace: str, schema: dict[str, Any] | type | None = None, **options: Unpack[CallOptions]
    ) -> AsyncIterator[RowViolation]:
        """Lists the rows that violate the schema of the keyspace, or the given one. It changes nothing."""
        checked, after = given(options, CallOptions), None
        while True:
            if schema is None:
                path = resource_path(keyspace, "schema", "violations")
                request = Request("GET", path, "read", checked, present(after=after))
            else:
                query = present(dry_run=True, after=after)
                request = Request(
                    "PUT", resource_path(keyspace, "schema"), "read", checked, query, body=_to_schema(schema)
                )
            page = (await self._transport.send(request, responses.LIST_VIOLATIONS)).json
            for violation in page["violations"]:
                yield from_json(RowViolation, violation)
            if (after := page.get("next")) is None:
                return

    async def delete(self, keyspace: str, **options: Unpack[DefinitionOptions]) -> None:
        """Removes the schema, if there is one."""
        path, checked = resource_path(keyspace, "schema"), given(options, DefinitionOptions)
        request = Request(
            "DELETE",
            path,
            "repeatable",
            checked,
            {"confirm": keyspace},
            recognizes_copies=True,
            expects_no_content=True,
        )
        await self._transport.send(with_fence(request), shapes.EMPTY)
