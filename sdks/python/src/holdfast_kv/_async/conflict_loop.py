"""Runs the function of an interactive transaction until one of its attempts commits."""

from collections.abc import Callable
from collections.abc import Set as AbstractSet

from .._asyncio_runtime import Returns, checked
from .._errors import HoldfastError, bad_request
from .._protocol import (
    positive,
)
from .._retries import backoff_ms, now_ms
from .attempt import AsyncAttempt, Read
from .transaction import AsyncTransaction
from .transport import AsyncTransport

# After these errors, nothing was applied, and the function can run again on a newer state.
_CONFLICTS = ("HF_CONFLICT", "HF_COMPACTED")
# When one of these attempts fails, the leaders reserve what it has read for the next one, for so long.
_RESERVING_ATTEMPTS = range(3, 19)
_RESERVATION_MS = 2000
_BACKOFF_MS_MAX = 2000
# The attempts of a transaction together get this many deadlines of the client.
_DEADLINES_DEFAULT = 6


async def run_transaction[R](
    transport: AsyncTransport, function: Callable[[AsyncTransaction], Returns[R]], deadline_ms: int | None
) -> R:
    ends_ms = None if deadline_ms is None else now_ms() + positive("deadline_ms", deadline_ms)
    # A read-only run has been checked at this revision, which was the present for the keys that it read.
    # The next run can read them there without a check, however often they change.
    checked_revision: int | None = None
    checked_keys: AbstractSet[Read] = set()
    attempts = 0
    is_checked = False
    first_failed_at: int | None = None
    while True:
        attempt = AsyncAttempt(transport, checked_revision, checked_keys, not attempts, is_checked)
        tx = AsyncTransaction(attempt)
        cause = None
        raised: Exception | None = None
        is_validated = is_reserved = False
        try:
            try:
                result = await checked(function(tx))
            except Exception as error:
                # Like a result, it follows from the reads, so it is passed on only if they were current.
                raised = error
            finally:
                attempt.is_over = True
            attempt.check_process()
            if attempt.failure is not None:
                raise attempt.failure
            if attempt.running_statements and raised is None:
                raise bad_request("the function of a transaction has ended before one of its statements")
            if tx._unawaited_calls and raised is None:  # async only
                raise bad_request("the function of a transaction has not awaited one of its changes")
            raised = attempt.change_error if raised is None else raised
            is_read_only = raised is not None or (attempt.writes.is_empty and not attempt.atomic._parts)
            is_current = is_read_only and attempt.list_reads() <= attempt.current_keys
            # A slower function would only delay others, and then find its reservation expired.
            reserves = attempts + 1 in _RESERVING_ATTEMPTS and now_ms() - attempt.began_ms < _RESERVATION_MS
            retry_of = first_failed_at if reserves else None
            if is_current or (commit := await attempt.commit(not is_read_only, retry_of)):
                is_validated = True
                if raised is not None:
                    raise raised
                return result
            first_failed_at = first_failed_at or commit.revision
            is_reserved = bool(retry_of) and not is_read_only
            checked_revision = commit.revision if is_read_only and commit.revision else None
            checked_keys = attempt.list_reads() if checked_revision else set()
        except HoldfastError as error:
            # A commit fails like this if a range was split after a statement has read it.
            is_split = error.code == "HF_PRECONDITION_FAILED" and error is not raised
            needs_checks = not is_validated and attempt.needs_checks(error)
            if not (error.code in _CONFLICTS or is_split or needs_checks) or error.outcome != "not_applied":
                raise
            is_checked |= needs_checks
            cause, checked_revision, checked_keys = error, None, set()
        # Transactions that have failed together must not retry together, unless reservations order them.
        delay_ms = 0 if is_reserved else backoff_ms(attempts, now_ms() - attempt.began_ms, _BACKOFF_MS_MAX)
        ends_ms = ends_ms or attempt.began_ms + _DEADLINES_DEFAULT * transport.deadline_ms
        attempts += 1
        if now_ms() + delay_ms >= ends_ms:
            detail = f"{attempts} attempts conflicted with other writes; nothing was applied"
            raise HoldfastError("HF_CONFLICT", detail, retryable=True) from cause
        await transport.closed.wait(delay_ms)
