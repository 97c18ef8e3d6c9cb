/** Remembered entries. At 50,000 entries a second, these are the last 300 ms; usually, they are minutes. */
const SLOTS = 16_384;

const FIELD = { range: 0, index: 1, written: 2, durable: 3, committed: 4, applied: 5 } as const;
type Step = 'written' | 'durable' | 'committed' | 'applied';
const FIELDS = 6;

/** When an entry of a Raft log reached each step on this node. Monotonic milliseconds; 0 = not yet, or unknown. */
export interface EntryTimes {
  readonly range: number;
  readonly index: number;
  /** It was passed to the log. */
  readonly writtenMs: number;
  readonly durableMs: number;
  /** The commit index of this node had reached it. */
  readonly committedMs: number;
  readonly appliedMs: number;
}

/** The steps of recent entries, in fixed memory. A newer entry replaces an older one with the same slot. */
export class EntryHistory {
  readonly #fields = new Float64Array(SLOTS * FIELDS);

  begin(range: number, index: number, nowMs: number): void {
    const at = findSlot(range, index);
    const fields = this.#fields;
    fields[at + FIELD.range] = range;
    fields[at + FIELD.index] = index;
    fields[at + FIELD.written] = nowMs;
    fields[at + FIELD.durable] = 0;
    fields[at + FIELD.committed] = 0;
    fields[at + FIELD.applied] = 0;
  }

  /** The entry reached a step. Ignored for an entry that is no longer remembered. */
  reached(step: Step, range: number, index: number, nowMs: number): void {
    const at = findSlot(range, index);
    if (this.#has(at, range, index)) this.#fields[at + FIELD[step]] = nowMs;
  }

  find(range: number, index: number): EntryTimes | undefined {
    const at = findSlot(range, index);
    if (!this.#has(at, range, index)) return undefined;
    const [, , writtenMs, durableMs, committedMs, appliedMs] = this.#fields.subarray(at, at + FIELDS);
    return { range, index, writtenMs, durableMs, committedMs, appliedMs };
  }

  #has(at: number, range: number, index: number): boolean {
    return this.#fields[at + FIELD.index] === index && this.#fields[at + FIELD.range] === range;
  }
}

/** Consecutive entries of a range have different slots, and those of another range begin elsewhere. */
function findSlot(range: number, index: number): number {
  return ((range * 7919 + index) % SLOTS) * FIELDS;
}
