"""How much a client may have in flight (ADR 0172). A cost is in bytes, with a surcharge for each key."""

KEY_COST = 1024
# A page, or a request for a queue or a rate limit.
REQUEST_COST = 4096
# A further batch of a large change. Four fit into the smallest window.
BATCH_COST = 16 * 1024
WINDOW_MIN = 64 * 1024
WINDOW_INITIAL = 256 * 1024
WINDOW_MAX = 8 * 1024 * 1024
# A lane with less than this in flight ignores the window.
LANE_RESERVE = 16 * 1024
# Twice that of the TypeScript client: a bulk call has one request in flight, so small ones slow it down.
_TARGET_MS_MIN = 200


class Window:
    """Grows while answers arrive within a target latency, and shrinks otherwise, as in LEDBAT (RFC 6817)."""

    def __init__(self, deadline_ms: int) -> None:
        self.size: float = WINDOW_INITIAL
        self._target_ms_max = deadline_ms / 5
        # The latency that a smaller window would not reduce, such as that of the network.
        self._base_ms = 0.0
        self._decreased_ms = 0.0

    def note_answer(self, cost: int, sent_ms: float, now_ms: float) -> None:
        latency_ms = now_ms - sent_ms
        self._base_ms = min(self._base_ms, latency_ms)
        target_ms = min(max(_TARGET_MS_MIN, 2 * self._base_ms), self._target_ms_max)
        if latency_ms <= target_ms:
            self.size = min(WINDOW_MAX, self.size + cost * (1 - latency_ms / target_ms))
        elif self.size == WINDOW_MIN and sent_ms >= self._decreased_ms:
            self._base_ms = latency_ms
        else:
            self._decrease(max(0.5, target_ms / latency_ms), sent_ms, now_ms)

    def note_refusal(self, sent_ms: float, now_ms: float) -> None:
        self._decrease(0.5, sent_ms, now_ms)

    def reset(self) -> None:
        """Forgets what was learned from earlier calls, which may have been cheaper than the next ones."""
        self.size, self._base_ms = WINDOW_INITIAL, 0.0

    def _decrease(self, factor: float, sent_ms: float, now_ms: float) -> None:
        # A call from before the last decrease says nothing about the present size.
        if sent_ms >= self._decreased_ms:
            self.size, self._decreased_ms = max(WINDOW_MIN, self.size * factor), now_ms
