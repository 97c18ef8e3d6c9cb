import type { NodeId } from '@holdfast/io';
import { PROBE_MS } from './limits.ts';

/** Accusers besides the first that reduce the time to the minimum. */
const CONFIRMATIONS = 2;
/** The minimum, in probe periods, multiplied by the order of magnitude of the cluster. */
const PERIODS_MIN = 4;
/** The time of a suspicion with a single accuser, as a multiple of the minimum. */
const ALONE = 6;

/**
 * The time that a suspect has to refute. It is long while only one member accuses, because the accuser may be the slow
 * one, and shortens with every independent accuser (Lifeguard, Dadgar et al. 2017, section 4.2).
 */
export class Suspicion {
  sinceMs: number;
  readonly #accusers = new Set<NodeId>();

  /** @param accuser 0 when it is not known */
  constructor(accuser: NodeId | 0, sinceMs: number) {
    this.sinceMs = sinceMs;
    this.confirm(accuser);
  }

  /** Whether this accuser is news that the others should get. */
  confirm(accuser: NodeId | 0): boolean {
    if (accuser === 0 || this.#accusers.size > CONFIRMATIONS || this.#accusers.has(accuser)) return false;
    this.#accusers.add(accuser);
    return true;
  }

  /** @param members that could accuse: alive ones, the suspect not included */
  isOver(nowMs: number, members: number): boolean {
    const minMs = PERIODS_MIN * Math.max(1, Math.log10(members)) * PROBE_MS;
    // In a small cluster, fewer members can confirm.
    const expected = Math.min(CONFIRMATIONS, members - 1);
    const share = expected <= 0 ? 1 : Math.log(Math.max(1, this.#accusers.size)) / Math.log(expected + 1);
    const waitMs = minMs * (ALONE - (ALONE - 1) * Math.min(1, share));
    return nowMs - this.sinceMs >= waitMs;
  }
}
