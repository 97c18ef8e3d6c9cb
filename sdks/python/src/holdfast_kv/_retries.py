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


def final_outcome(request: Request, error: HoldfastError, maybe_applied: bool) -> Outcome:
    """The outcome of a call that ends with `error`, if an earlier attempt has `maybe_applied` it."""
    if request.kind == "read":
        return "not_applied"
    if not maybe_applied or error.outcome != "not_applied":
        return error.outcome
    return "not_applied" if request.kind == "recorded" and error.code in _VERDICTS else "unknown"
