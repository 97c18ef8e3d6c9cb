import type { NodeId } from '@holdfast/io';
import type { Claim } from './claim.ts';

/** Times that each member sends a claim, multiplied by the order of magnitude of the cluster. */
const SENDS = 4;

/**
 * Claims that are news. Each is sent O(log n) times, which reaches all members with high probability (SWIM, Das et al.
 * 2002, section 4.1). The least sent ones go first.
 */
export class Broadcasts {
  readonly #news = new Map<NodeId, { readonly claim: Claim; sends: number }>();

  get size(): number {
    return this.#news.size;
  }

  /** Replaces the earlier claim about the same member. */
  add(claim: Claim): void {
    this.#news.set(claim.node, { claim, sends: 0 });
  }

  drop(node: NodeId): void {
    this.#news.delete(node);
  }

  /** The claims for the next message. */
  take(countMax: number, members: number): readonly Claim[] {
    if (this.#news.size === 0) return [];
    const sendsMax = SENDS * Math.ceil(Math.log10(members + 1));
    const due = [...this.#news.values()].sort((a, b) => a.sends - b.sends).slice(0, countMax);
    for (const news of due) if (++news.sends >= sendsMax) this.#news.delete(news.claim.node);
    return due.map(({ claim }) => claim);
  }
}
