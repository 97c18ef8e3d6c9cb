/** Fewest ticks for which a range stays awake after a message. */
const WAKE_TICKS = 4;

/**
 * Decides when a range without work may sleep, so that it costs no heartbeats. Raft has the last word: it refuses while a
 * member lags.
 */
export class SleepPolicy {
  /** Ticks since the last work, and since the range was last told to watch its members. */
  #idleTicks = 0;
  #watchedTicks = Number.POSITIVE_INFINITY;
  /** Ticks on a crowded node since the last work or message. In the first one, the range sends its heartbeat. */
  #awakeTicks = 0;
  #asleep = false;

  /** The range has work. */
  worked(): void {
    this.#awakeTicks = 0;
    this.#idleTicks = 0;
  }

  /** The range must stay awake for the whole time, even on a crowded node, to notice members that do not respond. */
  watchMembers(): void {
    this.#idleTicks = 0;
    this.#watchedTicks = 0;
  }

  /** A tick of a sleeping range. */
  tickAsleep(): void {
    this.#asleep = true;
  }

  /** A tick of a range that is awake. Returns whether it has had no work for long enough. @param isCrowded see `Ranges.isCrowded` */
  tickAwake(quiesceTicks: number, isCrowded: boolean): boolean {
    if (this.#asleep) {
      // Woken by a message: stay awake for a heartbeat and its responses.
      this.#asleep = false;
      this.#awakeTicks = 0;
      this.#idleTicks = Math.min(this.#idleTicks, quiesceTicks - WAKE_TICKS);
    }
    const isWatching = ++this.#watchedTicks < quiesceTicks;
    return ++this.#idleTicks >= quiesceTicks || (isCrowded && !isWatching && this.#awakeTicks++ > 0);
  }
}
