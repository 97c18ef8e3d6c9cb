"""API keys and the usage of tenants. docs/guide/auth.md describes roles and limits."""

from collections.abc import Sequence
from datetime import date
from typing import Any, Unpack

from .._options import CallOptions, Grant, given
from .._protocol import Request, present, segment
from .._results import ApiKey, Usage, from_json
from .._shapes import API_KEY, USAGE
from .pagination import list_all
from .transport import AsyncTransport

_KEYS = "/v1/api-keys"
_LIMITS = {"requestsPerSecond": "requests_per_second", "bytesPerSecond": "bytes_per_second"}


def _api_key(members: dict[str, Any]) -> ApiKey:
    limits = {_LIMITS.get(name, name): limit for name, limit in members["limits"].items()}
    return from_json(ApiKey, members | {"limits": limits})


class AsyncAccess:
    """API keys, for administrators of the cluster, and the usage of tenants."""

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
        return _api_key((await self._transport.send(request, API_KEY)).json)

    async def list_keys(self, **options: Unpack[CallOptions]) -> list[ApiKey]:
        """All keys, including expired and revoked ones."""
        keys = await list_all(self._transport, _KEYS, "keys", API_KEY, given(options, CallOptions))
        return [_api_key(key) for key in keys]

    async def rotate_key(
        self, id: str, *, overlap_seconds: int | None = None, **options: Unpack[CallOptions]
    ) -> ApiKey:
        """Gives a key a new secret. The earlier ones stay valid for the overlap, by default a day."""
        path, body = f"{_KEYS}/{segment(id)}/rotations", present(overlapSeconds=overlap_seconds)
        request = Request("POST", path, "unrepeatable", given(options, CallOptions), body=body)
        return _api_key((await self._transport.send(request, API_KEY)).json)

    async def revoke_key(self, id: str, **options: Unpack[CallOptions]) -> ApiKey:
        """Every gateway rejects the key within seconds. Raises `HF_NOT_FOUND` for an unknown id."""
        request = Request("DELETE", f"{_KEYS}/{segment(id)}", "repeatable", given(options, CallOptions))
        return _api_key((await self._transport.send(request, API_KEY)).json)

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
        usage = (await self._transport.send(request, USAGE)).json
        days = date.fromisoformat(usage["from"]), date.fromisoformat(usage["to"])
        return Usage(usage["tenant"], *days, usage["total"], usage["days"])
