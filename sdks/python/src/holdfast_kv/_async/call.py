"""One call of a client: its deadline, its outcome and its place under the window (ADR 0172)."""

import re
import secrets

from .._asyncio_runtime import Flag
from .._codecs import encode_json
from .._errors import HoldfastError, bad_request
from .._protocol import Lane, Request, Response, idempotency_window, positive, printable
from .._retries import final_outcome, now_ms
from .._shapes import Shape
from .._window import BATCH_COST, KEY_COST, LANE_RESERVE, REQUEST_COST

# No attempt begins later than this, which is within the lifetime of the idempotency key of the first one.
_RESEND_MS_MAX, _CHANGE_RESEND_MS_MAX = 180_000, 3_600_000
# The requests that take room in the window.
_ORDINARY_ROUTE = re.compile(
    r"/v1/(batch|transactions|query|operations/.+|keyspaces/[^/]+/(keys|queues|rate-limits)(/.+)?(?<!:receive))"
)


class AsyncCall:
    """One request, from its call to the end of its last attempt. Only ordinary calls have a cost.

    A response that does not have the `shape` fails it with `HF_PROTOCOL`.
    """

    def __init__(self, request: Request, shape: Shape, default_deadline_ms: int) -> None:
        self.deadline_ms = positive("deadline_ms", request.options.get("deadline_ms", default_deadline_ms))
        self.is_explicit = "deadline_ms" in request.options
        self.request = _prepare(request)
        self.shape = shape
        self.headers = request.headers | _idempotency_headers(request, self.deadline_ms)
        keys = request.keys or int("/keys/" in request.path)
        size = len(request.body) if isinstance(request.body, bytes) else 0
        fixed = BATCH_COST if request.is_change and request.has_cursor else REQUEST_COST
        self.cost = size + (keys * KEY_COST or fixed) if request.pool == "calls" else 0
        self.lane = (_choose_lane(request, self.cost, keys), self.is_explicit)
        self.resend_ms_max = _CHANGE_RESEND_MS_MAX if request.is_change else _RESEND_MS_MAX
        self.turn = Flag()
        # Default deadlines end in the order of a lane, so only its first call needs a timer.
        self.has_timer = self.is_explicit
        # Whether the latency of its answer says something about the window.
        self.is_sample = False
        # Whether an attempt has had an unknown outcome: for any of its parts, and for the whole request.
        self.maybe_applied = self.has_copy = False
        # A revision from before its first attempt, and the state of its `WriteWindows`.
        self.since_revision = self.before_revision = self.after_revision = self.expirations = 0
        self.called_ms = self.attempt_ms = now_ms()
        self.begin(self.called_ms)

    def begin(self, sent_ms: float) -> None:
        """Starts the default deadline, when the call has got room."""
        self.sent_ms = sent_ms
        starts_ms = self.called_ms if self.is_explicit else sent_ms
        self.ends_ms = starts_ms + self.request.wait_ms + self.request.steps * self.deadline_ms

    def take(self, response: Response) -> list[HoldfastError]:
        """Returns the errors of the parts of a response that need another attempt. Only a batch has parts."""
        return []

    def conclude(self, error: HoldfastError) -> HoldfastError:
        """Gives the error that ends the call the outcome of all its attempts."""
        error.outcome = final_outcome(self.request.kind, error, self.maybe_applied)
        return error


def _prepare(request: Request) -> Request:
    """Checks the header fields, chooses the pool, and encodes a body whose size counts."""
    for name, value in request.headers.items():
        if not (value.isascii() and value.isprintable()) or value != value.strip():
            raise bad_request(f"{name} must be printable ASCII without outer spaces, not {value!r:.80}")
    if request.wait_ms:
        request.pool = "polls"
    elif request.pool == "calls" and not _ORDINARY_ROUTE.fullmatch(request.path):
        request.pool = "control"
    elif isinstance(request.body, dict):
        request.body = encode_json(request.body)
        request.headers["content-type"] = "application/json"
    return request


def _choose_lane(request: Request, cost: int, keys: int) -> Lane:
    # A change waits longer than other calls, whose timers it would delay in their lane.
    if request.is_change:
        return "changes"
    if request.lane is not None:
        return request.lane
    # A large call that gets no answer fills the window, but not the reserve of the small ones.
    if cost > LANE_RESERVE:
        return "large"
    return "requests" if not keys else "reads" if request.kind == "read" else "writes"


def _idempotency_headers(request: Request, deadline_ms: int) -> dict[str, str]:
    if request.kind != "recorded" and not request.recognizes_copies:
        return {}
    if "idempotency_key" in request.options:
        return {"idempotency-key": printable("idempotency_key", request.options["idempotency_key"])}
    window = "call" if request.is_change else idempotency_window(deadline_ms)
    return {"idempotency-key": secrets.token_hex(16), "holdfast-idempotency-window": window}
