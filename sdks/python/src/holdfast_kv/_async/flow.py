"""Holds the backlog of a client, so that no deadline passes in a queue of the cluster (ADR 0172)."""

import asyncio  # async only
import threading
from collections import OrderedDict, defaultdict
from collections.abc import Callable
from typing import TypeVar

from .._asyncio_runtime import Returns
from .._errors import HoldfastError
from .._protocol import Lane
from .._retries import is_answer, is_rate_limit, is_refusal, now_ms
from .._window import LANE_RESERVE, WINDOW_INITIAL, WINDOW_MIN, Window
from .call import AsyncCall

T = TypeVar("T")

_IDLE_MS = 1000
# A call is sent again for this many deadlines after its first attempt, or after a wait for a rate limit.
_RESEND_DEADLINES_MAX = 6


class _Lane:
    def __init__(self) -> None:
        self.waiting: OrderedDict[AsyncCall, None] = OrderedDict()
        # The calls in flight.
        self.costs: dict[AsyncCall, int] = {}
        self.since_ms = self.served_ms = 0.0


class AsyncFlowControl:
    """Limits the calls in flight by their number, and by a window for their cost. The others wait in lanes.

    A signal handler can raise an exception at any point, or make a call of its own. So the lock is
    reentrant, the room in use is derived from the calls and never counted, and a release can be repeated.
    """

    def __init__(self, calls_max: int, deadline_ms: int) -> None:
        self._calls_max = calls_max
        self._window = Window(deadline_ms)
        self._lanes: defaultdict[tuple[Lane, bool], _Lane] = defaultdict(_Lane)
        self._lock = threading.RLock()
        self._answered_ms = self._released_ms = 0.0
        # The end of the latest wait that a rate limit has asked for. Until then, nothing counts as stalled.
        self._limited_until_ms = 0.0

    @property
    def in_flight(self) -> int:
        return sum(len(lane.costs) for lane in list(self._lanes.values()))

    def group_cost(self) -> float:
        """The share of the window for the next request of a bulk call."""
        with self._lock:
            self._reset_if_idle()
            lanes = [self._lanes["bulk", is_explicit] for is_explicit in (False, True)]
            others = sum(len(lane.waiting) + len(lane.costs) for lane in lanes)
            return max(WINDOW_MIN, self._window.size / (1 + others))

    async def run(self, call: AsyncCall, send: Callable[[], Returns[T]]) -> T:
        """Calls `send` when there is room. It must report to `observe`, and must not wait for other calls."""
        try:
            try:
                await self._acquire(call)
                return await send()
            finally:
                self._release(call)
        except BaseException:
            # The exception may have interrupted the release.
            self._release(call)
            raise

    def observe(self, call: AsyncCall, error: HoldfastError | None) -> None:
        """Takes note of how an attempt has ended."""
        with self._lock:
            if error is None or is_answer(error):
                self._answered_ms = now_ms()
                if call.is_sample:
                    self._window.note_answer(call.cost, call.sent_ms, self._answered_ms)
            elif is_refusal(error):
                self._window.note_refusal(call.attempt_ms, now_ms())
            call.is_sample = False

    def allows_retry(self, call: AsyncCall, error: HoldfastError, delay_ms: float) -> bool:
        """Whether there is time for an attempt after this delay.

        A refused call keeps its room. Like a waiting one, it lasts while others are answered or a rate limit
        holds them up, and its default deadline begins when it is sent again.
        """
        request, retry_ms, deadline_ms = call.request, now_ms() + delay_ms, call.deadline_ms
        # An UPDATE or DELETE must not stay half applied.
        has_begun = request.has_cursor or call.maybe_applied or error.outcome != "not_applied"
        # While the window is reduced, the other calls of this client are the likely cause of a timeout.
        is_late = error.code in ("HF_TIMEOUT", "HF_DEADLINE_EXCEEDED")
        continues = has_begun or (is_late and self._window.size < WINDOW_INITIAL)
        if call.is_explicit or not call.cost or not (is_refusal(error) or (request.is_change and continues)):
            # The last tenth is too short for an attempt, whose timeout would make the outcome unknown.
            return retry_ms < call.ends_ms - deadline_ms / 10
        if retry_ms >= call.sent_ms + call.resend_ms_max:
            return False
        if is_rate_limit(error):
            self._limited_until_ms = max(self._limited_until_ms, retry_ms)
        call.ends_ms = retry_ms + deadline_ms
        limit_ms = max(call.sent_ms, self._limited_until_ms) + _RESEND_DEADLINES_MAX * deadline_ms
        return retry_ms < min(limit_ms, self._stalls_at_ms(call, call.sent_ms))

    def _stalls_at_ms(self, call: AsyncCall, since_ms: float) -> float:
        """When a call with the default deadline gives up waiting, unless an answer arrives first."""
        moved_ms = max(since_ms, self._answered_ms)
        limited_until_ms = min(self._limited_until_ms, moved_ms + call.resend_ms_max)
        deadlines = _RESEND_DEADLINES_MAX if call.request.is_change else 1
        return max(moved_ms, limited_until_ms) + deadlines * call.deadline_ms

    async def _acquire(self, call: AsyncCall) -> None:
        with self._lock:
            self._reset_if_idle()
            lane = self._lanes[call.lane]
            lane.waiting[call] = None
            self._dispatch()
        if not call.is_explicit and (call in lane.costs or call.has_timer):  # async only
            # A large `gather` starts all its calls in one long turn, in which nothing is sent or answered.
            await asyncio.sleep(0)
            lane.since_ms = now_ms()
        while call not in lane.costs:
            if call.is_explicit:
                ends_ms = call.called_ms + 0.9 * call.deadline_ms
            else:
                ends_ms = self._stalls_at_ms(call, max(call.called_ms, lane.since_ms))
            if (left_ms := ends_ms - now_ms()) <= 0:
                raise _expired(call)
            await call.turn.wait(left_ms if call.has_timer else None)
            call.turn.clear()
        call.begin(now_ms())

    def _release(self, call: AsyncCall) -> None:
        with self._lock:
            lane = self._lanes[call.lane]
            lane.waiting.pop(call, None)
            lane.costs.pop(call, None)
            self._released_ms = now_ms()
            self._dispatch()

    def _reset_if_idle(self) -> None:
        if now_ms() - self._released_ms > _IDLE_MS and not self.in_flight:
            self._window.reset()

    def _dispatch(self) -> None:
        """Gives room to the lane with the least cost in flight, and among equal ones to each in turn."""
        while heads := self._heads():
            used = {key: sum(lane.costs.values()) for key, lane in list(self._lanes.items())}
            # Transactions that have begun go before new ones, because waiting makes them conflict.
            keys = [key for key in heads if key[0] != "starts" or ("begun", False) not in heads]
            key = min(keys, key=lambda key: (used[key], self._lanes[key].served_ms))
            total, size = sum(used.values()), self._window.size
            if self.in_flight >= self._calls_max or (total >= size and used[key] >= LANE_RESERVE):
                break
            lane, call = self._lanes[key], heads[key]
            call.is_sample = total + call.cost >= size / 2
            lane.costs[call], lane.served_ms = call.cost, now_ms()
            call.turn.set()
            lane.waiting.pop(call, None)
        for head in heads.values():
            if not head.has_timer:
                head.has_timer = True
                head.turn.set()

    def _heads(self) -> dict[tuple[Lane, bool], AsyncCall]:
        lanes = list(self._lanes.items())
        return {key: head for key, lane in lanes if (head := next(iter(lane.waiting), None))}


def _expired(call: AsyncCall) -> HoldfastError:
    if call.is_explicit:
        detail = "the deadline has passed while the call was waiting behind others of its client"
    else:
        detail = f"the call was not sent, because no earlier one has been answered for {call.deadline_ms} ms"
    return call.conclude(HoldfastError("HF_DEADLINE_EXCEEDED", detail, retryable=True))
