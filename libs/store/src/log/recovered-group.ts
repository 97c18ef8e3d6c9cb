import { assert } from '@holdfast/io';
import type { Entry, HardState } from '@holdfast/raft';

const TERM_UNKNOWN = -1;

const INITIAL_HARD_STATE: HardState = { term: 0, vote: 0, commit: 0 };

/** The log of one group after reading the records of the node log in order. */
export class RecoveredGroup {
  hardState: HardState = INITIAL_HARD_STATE;
  /** Other records prove that the entries up to this index are committed. */
  committed = 0;
  baseIndex = 0;
  baseTerm = 0;
  entries: Entry[] = [];
  /** The node has never had entries or state of the group, at most a term and vote. */
  isFirstReplica = false;
  /** The last base record, also if a gap begins after it. */
  #recorded = { index: 0, term: 0 };

  get lastIndex(): number {
    return this.baseIndex + this.entries.length;
  }

  /**
   * Replaces existing entries from `entries[0].index` on, and skips those before the base. A gap before them was in a
   * dropped segment; a base record that covers it follows.
   */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    this.isFirstReplica = false;
    if (first.index > this.lastIndex + 1) {
      this.baseIndex = first.index - 1;
      this.baseTerm = TERM_UNKNOWN;
      this.entries = [];
    }
    const keep = Math.max(0, first.index - this.baseIndex - 1);
    this.entries.length = keep;
    for (const entry of entries) if (entry.index > this.baseIndex) this.entries.push(entry);
  }

  /**
   * Adds copies of entries whose first records may have been dropped. A rewrite has several records and can be torn, so they
   * replace nothing. Segments are dropped only after a complete one, which therefore closes every gap.
   */
  fillIn(entries: readonly Entry[]): void {
    if (this.baseTerm === TERM_UNKNOWN && entries[0]?.index === this.#recorded.index + 1) {
      ({ index: this.baseIndex, term: this.baseTerm } = this.#recorded);
      this.entries = [];
    }
    this.append(entries.filter(({ index }) => index > this.lastIndex));
  }

  /** The log now starts after `index`, because of a compaction or a snapshot. */
  rebase(index: number, term: number): void {
    this.#recorded = { index, term };
    const covered = index - this.baseIndex;
    if (covered < 0) return;
    const own = covered === 0 ? this.baseTerm : this.entries[covered - 1]?.term;
    this.entries = own === term || own === TERM_UNKNOWN ? this.entries.slice(covered) : [];
    this.baseIndex = index;
    this.baseTerm = term;
  }

  /** The replica was removed: only its term and vote stay. */
  clear(): void {
    this.#recorded = { index: 0, term: 0 };
    this.baseIndex = 0;
    this.baseTerm = 0;
    this.entries = [];
  }

  /** Term of the entry at `index`; undefined outside of the log. */
  termAt(index: number): number | undefined {
    return index === this.baseIndex ? this.baseTerm : this.entries[index - this.baseIndex - 1]?.term;
  }

  /** Called after the last record. */
  assertWhole(): void {
    assert(this.baseTerm !== TERM_UNKNOWN, 'a gap in the records of a group is covered by a later base');
  }
}
