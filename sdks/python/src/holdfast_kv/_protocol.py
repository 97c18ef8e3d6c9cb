"""The requests and responses of the HTTP API (docs/guide/http.md), without any I/O."""

import re
from base64 import b64encode, urlsafe_b64encode
from binascii import URLSAFE_BASE64_ALPHABET, a2b_base64
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Literal
from urllib.parse import quote
from uuid import UUID

from ._codecs import Codec, encode_json, encode_put, parse_response
from ._errors import HoldfastError, Outcome, bad_request, parse_problem, protocol_error
from ._http import REFUSAL_STATUSES, ExchangeError, HttpResponse
from ._options import Fence, Key
from ._results import Item, Written
from ._shapes import PROBLEM, has_shape
from ._sql_types import encode_parameters
from ._updates import Patch

EXACT_VALUES = {"holdfast-value-encoding": "base64"}
PAGE_ROWS_MAX = 1000
# The attempts of a call with at most this deadline arrive within the five minutes of a brief record.
_BRIEF_CALL_MS_MAX = 120_000

Pool = Literal["calls", "control", "renewals", "releases", "settlements", "polls", "watches"]
# `starts` has the first requests of transactions with a function, and `begun` has their later ones.
Lane = Literal["reads", "writes", "requests", "large", "bulk", "starts", "begun", "changes"]


@dataclass
class Request:
    """What a call sends.

    Attributes:
        kind: Decides whether it is sent again after an unknown outcome. A `read` has no effect, a
            `repeatable` write has the same effect twice, a `recorded` write gets an idempotency key, and
            an `unrepeatable` one is not sent again.
        body: Bytes, or the members of a JSON object.
        wait_ms: How long the gateway may wait in a long poll, in addition to the deadline.
        reads_value: Whether the body of the response is a stored value, and not a JSON object.
        sends_repeated_since: Whether a retry could change a keyspace that has replaced the original one.
        recognizes_copies: Whether it has an idempotency key although it is not `recorded`, because proxies
            repeat requests.
        expects_no_content: Whether a success has no body.
        pool: The connections that it uses. A long poll uses `polls`, of whose slots its caller holds one.
            Of the other `calls`, those for locks, leases, receives and administration use `control`.
        lane: Where it waits for room in the window, unless that follows from its kind and its cost.
        keys: The number of its operations or messages, if its path does not name one key.
        is_change: Whether it belongs to an UPDATE or DELETE, whose idempotency key lasts for a day.
        has_cursor: Whether it is a later batch of such a statement.
        steps: The gateway applies the deadline to each step of its work, so the response can take longer.
        keeps_digits: Whether the fractions in the response remember their text, for a model.
        has_write_window: Whether it can write to a leaderless keyspace; see `WriteWindows`.
        accepts: The statuses besides those of successes whose response is a result.
    """

    method: str
    path: str
    kind: Literal["read", "repeatable", "recorded", "unrepeatable"]
    options: dict[str, Any] = field(default_factory=dict)
    query: dict[str, Any] = field(default_factory=dict)
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes | dict[str, Any] | None = None
    wait_ms: int = 0
    reads_value: bool = False
    sends_repeated_since: bool = False
    recognizes_copies: bool = False
    expects_no_content: bool = False
    pool: Pool = "calls"
    lane: Lane | None = None
    keys: int = 0
    is_change: bool = False
    has_cursor: bool = False
    steps: int = 1
    keeps_digits: bool = False
    has_write_window: bool = False
    accepts: tuple[int, ...] = ()


@dataclass(frozen=True)
class Response:
    """A successful response. `sent_ms` is the monotonic time at which its attempt began,
    and `began_ms` that of the first attempt.

    `has_copy` says that an earlier attempt had an unknown outcome, and so may still arrive.
    """

    headers: dict[str, str]
    content: bytes
    json: dict[str, Any]
    sent_ms: float
    has_copy: bool = False
    began_ms: float = 0
    status: int = 200

    @property
    def replayed(self) -> bool:
        return self.headers.get("idempotent-replayed") == "true"

    @property
    def details(self) -> dict[str, Any]:
        """The header fields of a response for one key, as a batch has them in each result."""
        existed, lease = self.headers.get("holdfast-existed"), self.headers.get("holdfast-lease", "")
        return present(
            revision=self.json.get("revision"),
            replayed=self.replayed,
            existed=existed and existed == "true",
            context=self.headers.get("holdfast-context"),
            consistency=self.headers.get("holdfast-consistency"),
            expires_at=self.headers.get("holdfast-expires-at"),
            lease=int(lease) if lease.isdecimal() else None,
        )


def idempotency_window(deadline_ms: int) -> str:
    return "5m" if deadline_ms <= _BRIEF_CALL_MS_MAX else "call"


def present(**members: Any) -> dict[str, Any]:
    return {name: value for name, value in members.items() if value is not None}


def printable(name: str, text: str) -> str:
    if not isinstance(text, str) or not re.fullmatch(r"[!-~]+", text):
        raise bad_request(f"{name} must be printable ASCII without spaces, and not empty")
    return text


def segment(name: str) -> str:
    """Percent-encodes a name, including its dots, which httpx would resolve as `.` and `..`."""
    if not isinstance(name, str) or not name:
        raise bad_request(f"a name must be a string that is not empty, not {name!r}")
    return quote(to_bytes(name), safe="").replace(".", "%2E")


def resource_path(keyspace: str, *names: str) -> str:
    return "/v1/keyspaces/" + "/".join(map(segment, (keyspace, *names)))


def to_bytes(key: Key) -> bytes:
    if isinstance(key, bytes):
        return key
    if isinstance(key, UUID):
        return str(key).encode()
    if not isinstance(key, str):
        raise HoldfastError("HF_KEY_INVALID", f"a key is str, bytes or a UUID, not {type(key).__name__}")
    try:
        return key.encode()
    except UnicodeEncodeError as error:
        raise HoldfastError("HF_KEY_INVALID", f"{key!r} has a lone surrogate") from error


def encode_key(key: Key) -> str:
    """Keys are sent as base64url, because httpx and many proxies change `..` and `//` in a path."""
    return urlsafe_b64encode(to_bytes(key)).rstrip(b"=").decode()


def key_request(method: str, keyspace: str, key: Key, options: dict[str, Any], action: str = "") -> Request:
    if not to_bytes(key):
        raise HoldfastError("HF_KEY_INVALID", "the key is empty")
    path = f"{resource_path(keyspace, 'keys')}/{encode_key(key)}{action}"
    request = Request(method, path, "read", options, {"key_encoding": "base64url"})
    if method == "GET":
        request.reads_value = True
        return with_read_options(request)
    request.kind = "recorded"
    request.sends_repeated_since = True
    request.has_write_window = method != "PATCH"
    request.headers |= condition_headers(options) | present(**{"holdfast-context": options.get("context")})
    if options.get("return_existed"):
        request.headers["holdfast-return-existed"] = "true"
    request.query |= present(where=options.get("where"))
    if "parameters" in options:
        members = encode_parameters(options["parameters"])
        request.query["parameters"] = encode_json(members["parameters"]).decode()
        if "parameter_types" in members:
            request.query["parameter_types"] = ",".join(members["parameter_types"])
    request.headers |= expiry_headers(options)
    return with_read_options(with_fence(request))


def expiry_headers(options: dict[str, Any]) -> dict[str, str]:
    expiry = expiry_members(options)
    if "keep_ttl" in expiry:
        return {"holdfast-ttl": "keep"}
    if "ttl_ms" in expiry:
        return {"holdfast-ttl": f"{expiry['ttl_ms']}ms" if expiry["ttl_ms"] else "never"}
    return {"holdfast-lease": str(expiry["lease"])} if "lease" in expiry else {}


def with_fence(request: Request) -> Request:
    if "fence" in request.options:
        fence = fence_members(request.options["fence"])
        names = f"keyspace={segment(fence['keyspace'])}, name={segment(fence['name'])}"
        election = ", is_election=true" if "is_election" in fence else ""
        request.headers["holdfast-fence"] = f"{names}, token={fence['token']:d}{election}"
    return request


def fence_members(fence: Fence) -> dict[str, Any]:
    is_election = getattr(fence, "is_election", False) or None
    return present(keyspace=fence.keyspace, name=fence.name, token=fence.token, is_election=is_election)


def require_condition(options: dict[str, Any]) -> dict[str, Any]:
    if not condition_headers(options):
        raise bad_request("compare_and_set needs if_revision, if_absent or if_exists")
    return options


def condition_headers(options: dict[str, Any]) -> dict[str, str]:
    match {name: value for name, value in options.items() if name.startswith("if_")}:
        case conditions if not conditions:
            return {}
        case {"if_revision": int(revision), **others} if not others:
            return {"if-match": f'"{revision}"'}
        case {"if_absent": True, **others} if not others:
            return {"if-none-match": "*"}
        case {"if_exists": True, **others} if not others:
            return {"if-match": "*"}
    raise bad_request("the condition must be one of if_revision=<int>, if_absent=True and if_exists=True")


def expiry_members(options: dict[str, Any]) -> dict[str, Any]:
    ttl_ms = options.get("ttl_ms")
    if "lease" in options:
        if ttl_ms is not None or options.get("keep_ttl"):
            raise bad_request("lease excludes ttl_ms and keep_ttl")
        return {"lease": positive("lease", getattr(options["lease"], "id", options["lease"]))}
    if options.get("keep_ttl"):
        if ttl_ms is not None:
            raise bad_request("keep_ttl and ttl_ms exclude each other")
        return {"keep_ttl": True}
    if ttl_ms is None:
        return {}
    # The API takes 0 for "never", which a computed time to live must not turn into.
    return {"ttl_ms": 0 if ttl_ms == "never" else positive("ttl_ms", ttl_ms)}


def positive(name: str, value: Any) -> int:
    if type(value) is not int or value < 1:
        raise bad_request(f"{name} must be a positive integer, not {value!r}")
    return value


def with_read_options(request: Request) -> Request:
    """Writes have two of these options, `consistency` and `min_revision`."""
    options = request.options
    request.query |= present(consistency=options.get("consistency"), revision=options.get("revision"))
    if "at" in options:
        if not isinstance(options["at"], datetime) or options["at"].utcoffset() is None:
            raise bad_request("at must be a datetime with a time zone")
        request.query["at"] = options["at"].isoformat(timespec="milliseconds")
    if "max_staleness_ms" in options:
        request.query["max_staleness"] = f"{options['max_staleness_ms']}ms"
    if "min_revision" in options:
        request.headers["holdfast-min-revision"] = str(options["min_revision"])
    return request


def bounds_query(options: dict[str, Any]) -> dict[str, Any]:
    bounds: dict[str, str] = {
        name: encode_key(options[name]) for name in ("key", "prefix", "start", "end") if name in options
    }
    return {"key_encoding": "base64url", **(bounds or {"prefix": ""})}


def listing_request(keyspace: str, options: dict[str, Any], **query: Any) -> Request:
    flags = {name: options.get(name) for name in ("reverse", "keys_only", "snapshot")}
    query = bounds_query(options) | present(**flags | query)
    path = resource_path(keyspace, "keys")
    return with_read_options(Request("GET", path, "read", options, query, dict(EXACT_VALUES)))


def snapshot_request(keyspace: str, options: dict[str, Any]) -> Request:
    """Asks for a revision that includes every completed write within the bounds."""
    options = {"prefix": options["key"]} if "key" in options else options
    return listing_request(keyspace, options | {"consistency": "strong"}, limit=1, keys_only=True)


def step(op: str | None, keyspace: str, key: Key, **members: Any) -> dict[str, Any]:
    """A step of a transaction, or a check if `op` is None."""
    return present(op=op, keyspace=keyspace, key_base64url=encode_key(key), **members)


def put_step[T](
    keyspace: str, key: Key, codec: Codec[T], value: T, options: dict[str, Any]
) -> dict[str, Any]:
    return encoded_put_step(keyspace, key, codec, encode_put(codec, value, keyspace, options), options)


def encoded_put_step(
    keyspace: str, key: Key, codec: Codec[Any], encoded: tuple[bytes, bool], options: dict[str, Any]
) -> dict[str, Any]:
    """Like `put_step`, for the result of `encode_put`."""
    data, is_patch = encoded
    content = {
        "base64": b64encode(data).decode(),
        "content_type": options.get("content_type", codec.content_type),
    }
    return step("put", keyspace, key, **content, patch=is_patch or None, **expiry_members(options))


def patch_step(keyspace: str, key: Key, patch: Patch, options: dict[str, Any]) -> dict[str, Any]:
    members = expiry_members(options) | {"create": options.get("create"), "return": options.get("returning")}
    return step(patch[0], keyspace, key, base64=b64encode(patch[1]).decode(), **members)


def parse_written(result: dict[str, Any]) -> Written:
    return Written(
        result["revision"], result.get("replayed", False), result.get("existed"), result.get("context")
    )


def parse_key(row: dict[str, Any]) -> bytes:
    try:
        return a2b_base64((row.get("key_base64url") or row["key"]) + "==", alphabet=URLSAFE_BASE64_ALPHABET)
    except (KeyError, TypeError, ValueError) as error:
        raise protocol_error("a row of the response has no valid key", "not_applied") from error


def parse_item[T](
    key: bytes,
    row: dict[str, Any],
    codec: Codec[T],
    data: bytes | None = None,
    *,
    outcome: Outcome = "not_applied",
) -> Item[T]:
    """`outcome` is that of the error for a malformed row. It is `unknown` if the request has written."""
    expires_at, consistency = row.get("expires_at"), row.get("consistency")
    level = consistency and re.search(r"\bserved=(\w+)", consistency)
    staleness = consistency and re.search(r"\bstaleness-ms=(\d{1,10})\b", consistency)
    try:
        return Item(
            key,
            int(row["revision"]),
            a2b_base64(row.get("base64", ""), strict_mode=True) if data is None else data,
            row.get("content_type") or "application/octet-stream",
            datetime.fromisoformat(expires_at) if expires_at else None,
            codec,
            row.get("lease"),
            level[1] if level else None,
            int(staleness[1]) if staleness else None,
            "applied" if outcome == "unknown" else outcome,
        )
    except ValueError as error:
        raise protocol_error(f"the response has a malformed row for {key!r}: {error}", outcome) from error


def parse_object(content: bytes | str, keeps_digits: bool = False) -> dict[str, Any] | None:
    try:
        members = parse_response(content, keeps_digits)
    except ValueError, RecursionError:
        return None
    return members if isinstance(members, dict) else None


_CODE_OF_STATUS = {
    401: "HF_UNAUTHENTICATED",
    403: "HF_FORBIDDEN",
    404: "HF_NOT_FOUND",
    429: "HF_OVERLOADED",
    502: "HF_UNAVAILABLE",
    503: "HF_UNAVAILABLE",
    504: "HF_UNAVAILABLE",
}


def response_error(response: HttpResponse) -> HoldfastError:
    """The error of a response that is no success. Without a problem document, it comes from a proxy."""
    seconds = response.headers.get("retry-after", "")
    problem = parse_object(response.content)
    if problem is not None and has_shape(problem, PROBLEM) and problem["code"].startswith("HF_"):
        return parse_problem(problem, 1000 * int(seconds) if seconds.isdecimal() else 0)
    status = response.status
    if status == 300 and has_shape(problem, {"values": list}):
        detail = "the key has concurrent values, which get_concurrent returns"
        return HoldfastError("HF_CONCURRENT_VALUES", detail)
    return HoldfastError(
        _CODE_OF_STATUS.get(status, "HF_BAD_REQUEST" if 400 <= status < 500 else "HF_PROTOCOL"),
        f"HTTP {status} with a body that is not from a gateway",
        outcome="not_applied" if status in REFUSAL_STATUSES else "unknown",
        retryable=status in (429, 502, 503, 504),
    )


def network_error(gateway: str, error: ExchangeError) -> HoldfastError:
    """Only a request for which no connection was established has certainly had no effect."""
    if error.kind == "unsent":
        failure = HoldfastError("HF_UNAVAILABLE", f"{gateway} cannot be reached: {error}")
        # A certificate that is not trusted stays so.
        failure.retryable = "CERTIFICATE_VERIFY_FAILED" not in str(error)
    elif error.kind == "timeout":
        detail = f"no response from {gateway} in time"
        failure = HoldfastError("HF_TIMEOUT", detail, outcome="unknown", retryable=True)
    else:
        detail = f"the connection to {gateway} ended: {error}"
        failure = HoldfastError("HF_CONNECTION_LOST", detail, outcome="unknown", retryable=True)
    failure.__cause__ = error
    return failure
