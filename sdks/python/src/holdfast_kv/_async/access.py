"""API keys and the usage of tenants. docs/guide/auth.md describes roles and limits."""

from collections.abc import Sequence
from datetime import date
from typing import Any, Unpack

from .._arguments import checks_arguments
from .._generated import responses
from .._generated.results import RewrappedSecrets
from .._options import CallOptions, Grant, given
from .._protocol import Request, present, segment
from .._results import ApiKey, DynamoDbCredential, Usage, from_json
from .pagination import list_all
from .transport import AsyncTransport

_KEYS = "/v1/api-keys"
_CREDENTIALS = "/v1/dynamodb-credentials"
_LIMITS = {"requestsPerSecond": "requests_per_second", "bytesPerSecond": "bytes_per_second"}


def _api_key(members: dict[str, Any]) -> ApiKey:
    limits = {_LIMITS.get(name, name): limit for name, limit in members["limits"].items()}
    return from_json(ApiKey, members | {"limits": limits})


@checks_arguments
class AsyncAccess:
    """API keys, for administrators of the cluster, DynamoDB credentials, and the usage of tenants."""

    def __init__(self, transport: AsyncTransport) -> None:
        self._transport = transport

    async def create_key(
        self,
        *,
        tenant: str,
        grants: Sequence[Grant],
        name: str | None = None,
        expires_in_seconds: int | None = None,
        requests_per_second: float | None = None,
        bytes_per_second: float | None = None,
        watchers: int | None = None,
        **options: Unpack[CallOptions],
    ) -> ApiKey:
        """Creates a key. The `key` of the result is its secret, which no other call returns."""
        limits = present(
            requestsPerSecond=requests_per_second, bytesPerSecond=bytes_per_second, watchers=watchers
        )
        body = present(
            tenant=tenant, grants=grants, name=name, expiresInSeconds=expires_in_seconds, limits=limits
        )
        request = Request("POST", _KEYS, "unrepeatable", given(options, CallOptions), body=body)
        return _api_key((await self._transport.send(request, responses.GET_API_KEY)).json)

    async def list_keys(self, **options: Unpack[CallOptions]) -> list[ApiKey]:
        """All keys, including expired and revoked ones."""
        keys = await list_all(
            self._transport, _KEYS, "keys", responses.GET_API_KEY, given(options, CallOptions)
        )
        return [_api_key(key) for key in keys]

    async def rotate_key(
        self,
        id: str,
        *,
        overlap_seconds: int | None = None,
        expires_in_seconds: int | None = None,
        **options: Unpack[CallOptions],
    ) -> ApiKey:
        """Gives a key a new secret. The earlier ones stay valid for the overlap, by default a day.

        Without `expires_in_seconds`, the lifetime of a key that expires begins anew.
        """
        path = f"{_KEYS}/{segment(id)}/rotations"
        body = present(overlapSeconds=overlap_seconds, expiresInSeconds=expires_in_seconds)
        request = Request("POST", path, "unrepeatable", given(options, CallOptions), body=body)
        return _api_key((await self._transport.send(request, responses.GET_API_KEY)).json)

    async def revoke_key(self, id: str, **options: Unpack[CallOptions]) -> ApiKey:
        """Every gateway rejects the key within seconds. Raises `HF_NOT_FOUND` for an unknown id."""
        request = Request("DELETE", f"{_KEYS}/{segment(id)}", "repeatable", given(options, CallOptions))
        return _api_key((await self._transport.send(request, responses.GET_API_KEY)).json)

    async def resume_keys(self, **options: Unpack[CallOptions]) -> bool:
        """Accepts the stored credentials again, which a recovery has suspended. False if it has not."""
        request = Request("POST", f"{_KEYS}/resume", "repeatable", given(options, CallOptions))
        return bool((await self._transport.send(request, responses.RESUME_API_KEYS)).json["resumed"])

    async def usage(
        self,
        *,
        tenant: str | None = None,
        from_day: date | None = None,
        to_day: date | None = None,
        **options: Unpack[CallOptions],
    ) -> Usage:
        """The usage of a tenant, by default that of the token. Days are in UTC, and both are included."""
        query = present(**{"tenant": tenant, "from": from_day, "to": to_day})
        request = Request("GET", "/v1/usage", "read", given(options, CallOptions), query)
        usage = (await self._transport.send(request, responses.GET_USAGE)).json
        days = date.fromisoformat(usage["from"]), date.fromisoformat(usage["to"])
        return Usage(usage["tenant"], *days, usage["total"], usage["days"])

    async def issue_dynamodb_credential(
        self, *, name: str | None = None, **options: Unpack[CallOptions]
    ) -> DynamoDbCredential:
        """It has the rights of this client's token. The same token and name get the same credential."""
        request = Request(
            "POST", _CREDENTIALS, "repeatable", given(options, CallOptions), body=present(name=name)
        )
        return from_json(
            DynamoDbCredential,
            (await self._transport.send(request, responses.REVOKE_DYNAMO_DB_CREDENTIAL)).json,
        )

    async def list_dynamodb_credentials(self, **options: Unpack[CallOptions]) -> list[DynamoDbCredential]:
        """Those of this client's token, or all for an administrator of the cluster."""
        found = await list_all(
            self._transport,
            _CREDENTIALS,
            "credentials",
            responses.REVOKE_DYNAMO_DB_CREDENTIAL,
            given(options, CallOptions),
        )
        return [from_json(DynamoDbCredential, each) for each in found]

    async def revoke_dynamodb_credential(self, id: str, **options: Unpack[CallOptions]) -> DynamoDbCredential:
        """Every gateway rejects it within seconds. Raises `HF_NOT_FOUND` for an unknown access key id."""
        request = Request(
            "DELETE", f"{_CREDENTIALS}/{segment(id)}", "repeatable", given(options, CallOptions)
        )
        return from_json(
            DynamoDbCredential,
            (await self._transport.send(request, responses.REVOKE_DYNAMO_DB_CREDENTIAL)).json,
        )

    async def rewrap_secrets(self, **options: Unpack[CallOptions]) -> RewrappedSecrets:
        """Encrypts all stored secrets with the active wrapping key, so that the others can be retired."""
        request = Request("POST", "/v1/secrets/rewrap", "repeatable", given(options, CallOptions))
        return from_json(
            RewrappedSecrets, (await self._transport.send(request, responses.REWRAP_SECRETS)).json
        )
