import type { NodeId } from '@holdfast/io';

/** A probe whose answer can still arrive. */
export interface Probe {
  readonly target: NodeId;
  startedMs: number;
  /** The member that has requested it; undefined: this member itself. */
  readonly relayedFor: { readonly node: NodeId; readonly sequence: number } | undefined;
  /** Members that were asked to probe the target too. */
  relays: number;
  /** How many of them have reported that the target is silent. */
  nacks: number;
  /** The target counts as silent. A late answer still improves the time-outs. */
  isOver: boolean;
}

/** Answers that take longer are ignored, in milliseconds. */
const LATE_MS = 10_000;
const SEQUENCES = 2 ** 32;

/** The probes in progress, by sequence. */
export class Probes {
  readonly #probes = new Map<number, Probe>();
  #sequence: number;

  /** @param first random, so that answers to an earlier process are not mistaken */
  constructor(first: number) {
    this.#sequence = first;
  }

  /** @returns its sequence */
  begin(target: NodeId, startedMs: number, relayedFor?: Probe['relayedFor']): number {
    this.#sequence = (this.#sequence + 1) % SEQUENCES;
    this.#probes.set(this.#sequence, { target, startedMs, relayedFor, relays: 0, nacks: 0, isOver: false });
    return this.#sequence;
  }

  get(sequence: number): Probe | undefined {
    return this.#probes.get(sequence);
  }

  /** The probe that `target` answers. */
  end(sequence: number, target: NodeId): Probe | undefined {
    const probe = this.#probes.get(sequence);
    if (probe?.target !== target) return undefined;
    this.#probes.delete(sequence);
    return probe;
  }

  /** Those that wait for an answer, with the time so far. */
  *waiting(nowMs: number): Generator<readonly [sequence: number, probe: Probe, elapsedMs: number]> {
    for (const [sequence, probe] of this.#probes) {
      const elapsedMs = nowMs - probe.startedMs;
      if (elapsedMs > LATE_MS) this.#probes.delete(sequence);
      else if (!probe.isOver) yield [sequence, probe, elapsedMs];
    }
  }

  /** This process was paused, so answers could not arrive. */
  postpone(pauseMs: number): void {
    for (const probe of this.#probes.values()) probe.startedMs += pauseMs;
  }
}
