"""When a request is sent again, and what its attempts together have done (ADR 0007)."""

import random
import time

from ._errors import HoldfastError, Outcome
from ._protocol import Request

# Results that are stored under the idempotency key of a write, and so hold for all its attempts.
_VERDICTS = frozenset(
    {
        "HF_PRECONDITION_FAILED",
        "HF_VALUE_NOT_INTEGER",
        "HF_PATCH_FAILED",
        "HF_PATCH_TEST_FAILED",
        "HF_SCHEMA_VIOLATION",
    }
)
REVISIONS_PER_MS = 4096
_WINDOW_MS = 1024
_WINDOW_STEP = 2**21
_ROUND_TRIP_MS_MAX = 2000
# The estimate stops this long after the last response, because the local clock drifts.
_EXTRAPOLATED_MS_MAX = 60_000
# It has no state that forked processes, or those with the same seed, would share.
_random = random.SystemRandom()


def now_ms() -> float:
    return time.monotonic() * 1000


def backoff_ms(failures: int, base_ms: float = 10, cap_ms: float = 500) -> float:
    """Exponential backoff with full jitter."""
    return _random.uniform(0, min(cap_ms, base_ms * 2 ** min(failures, 16)))


def may_retry(request: Request, error: HoldfastError) -> bool:
    # A busy lock is the result of a wait that has ended.
    if not error.retryable or error.code == "HF_LOCK_BUSY":
        return False
    return request.kind != "unrepeatable" or error.outcome == "not_applied"


def is_answer(error: HoldfastError) -> bool:
    """Whether the error is the result of a request, and not a sign that the cluster could not process it."""
    return error.code in ("HF_CONFLICT", "HF_LOCK_BUSY") if error.retryable else error.code != "HF_CANCELLED"


def is_refusal(error: HoldfastError) -> bool:
    """Whether the request has only come too early."""
    return error.code == "HF_OVERLOADED" or is_rate_limit(error)


def is_rate_limit(error: HoldfastError) -> bool:
    """Unlike a rate limit, a full quota has no `Retry-After`."""
    return error.code == "HF_QUOTA_EXCEEDED" and error.retry_after_ms > 0


def rank_failure(error: HoldfastError) -> tuple[bool, float]:
    """Of the errors in a batch, the greatest one determines its pause."""
    return is_refusal(error), error.retry_after_ms


def final_outcome(kind: str, error: HoldfastError, maybe_applied: bool) -> Outcome:
    """The outcome of a call that ends with `error`, if an earlier attempt has `maybe_applied` it."""
    if kind == "read":
        return "not_applied"
    if not maybe_applied or error.outcome != "not_applied":
        return error.outcome
    return "not_applied" if kind == "recorded" and error.code in _VERDICTS else "unknown"


class WriteWindows:
    """Bounds the revision of each attempt, so that a late one cannot overtake later leaderless writes.

    A wrong estimate cannot reorder writes: if it is too low, the attempt expires and corrects it, and if it
    is too high, a retry waits longer. See docs/guide/leaderless.md.
    """

    def __init__(self) -> None:
        # A revision, and the monotonic time of the attempt that was executed at it.
        self._known = (0, 0.0)

    def bound(self, after_revision: int, expirations: int) -> int:
        revision, at_ms = self._known
        elapsed_ms = min(now_ms() - at_ms, _EXTRAPOLATED_MS_MAX) if revision else 0
        expected = max(after_revision, revision + int(elapsed_ms * REVISIONS_PER_MS))
        # The first expiry usually means that there was no estimate, not that the path is slow.
        window_ms: int = _WINDOW_MS * 2 ** min(max(0, expirations - 1), 6)
        return (expected + window_ms * REVISIONS_PER_MS) // _WINDOW_STEP * _WINDOW_STEP

    def executed(self, revision: int, sent_ms: float, after_revision: int) -> None:
        if revision:
            # A retry may have waited for its window to begin, which says nothing about the path.
            earliest_ms = now_ms() - (0 if after_revision else _ROUND_TRIP_MS_MAX)
            self._known = (revision, max(sent_ms, earliest_ms))
