import { AnswerFlag, Consistency, OpKind } from '@holdfast/wire';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';
import { type ReadFailure, type RangeReadWaiter, READ_FAILURE } from '../../range/reads.ts';
import type { Replica } from '../../range/replica.ts';
import { type DataCall, OpWait } from '../../base/peers/data-call.ts';
import { dataKey } from '../../base/tree-keys.ts';
import type { ReadServer } from './read-view.ts';
import { refusesMoved } from './refuses-moved.ts';

const NO_READS: readonly StrongReadGroup[] = [];

/** The strong reads of one call, by range. */
export class ReadRounds {
  #last: StrongReadGroup | undefined;
  #all: Map<Replica, StrongReadGroup> | undefined;

  get all(): readonly StrongReadGroup[] {
    return this.#all === undefined ? NO_READS : [...this.#all.values()];
  }

  of(executor: ReadServer, call: DataCall, replica: Replica): StrongReadGroup {
    if (this.#last?.replica === replica) return this.#last;
    this.#all ??= new Map();
    let round = this.#all.get(replica);
    if (round === undefined) {
      round = new StrongReadGroup(executor, call, replica);
      this.#all.set(replica, round);
    }
    this.#last = round;
    return round;
  }
}

/** The strong reads of one call in one range, which share a round: see `ReadQuorums`. */
export class StrongReadGroup implements RangeReadWaiter {
  readonly replica: Replica;
  readonly ops: number[] = [];
  readonly #executor: ReadServer;
  readonly #call: DataCall;
  readonly #descriptor: RangeDescriptor;
  #pinned = 0;
  #keys: readonly Uint8Array[] | undefined;
  minIndex = 0;

  constructor(executor: ReadServer, call: DataCall, replica: Replica) {
    this.#executor = executor;
    this.#call = call;
    this.#descriptor = replica.descriptor;
    this.replica = replica;
  }

  /** Reads at a revision up to `revision` see everything that is in the leader's log now, synced or not. */
  pin(revision: number): void {
    this.#pinned = revision;
    this.minIndex = this.replica.raft.last;
  }

  listKeys(): readonly Uint8Array[] | undefined {
    const { reader } = this.#call;
    if (this.#pinned !== 0 || this.ops.some((op) => reader.kind(op) !== OpKind.get)) return undefined;
    return (this.#keys ??= this.ops.map((op) => dataKey(reader.keyspaceId(op), reader.key(op))));
  }

  confirmed(): void {
    for (const op of this.ops) this.#call.awaits(op, OpWait.applied);
  }

  readable(): void {
    const { reader } = this.#call;
    const { isLeader, leader } = this.replica;
    const latest = {
      served: Consistency.strong,
      stalenessMs: 0,
      nowMs: this.#executor.revisionTimeMs(0),
      revision: 0,
      flags: isLeader ? AnswerFlag.leader : 0,
    };
    const monotonicMs = this.#executor.monotonicMs();
    this.#call.readableMs = monotonicMs;
    if (this.#pinned !== 0 && this.replica.descriptor === this.#descriptor)
      this.#executor.closed(this.replica, this.#pinned);
    for (const op of this.ops) {
      // During the round, clients may have stopped waiting.
      if (!this.#call.stillWants(op, monotonicMs)) continue;
      // The range may have been split, and another leader may have accepted writes in the other half.
      const { descriptor } = this.replica;
      if (descriptor !== this.#descriptor && refusesMoved(this.#call, op, this.replica)) continue;
      const requestedRevision = reader.revision(op);
      if (requestedRevision > this.#pinned) {
        this.#executor.readAgain(this.#call, op, this.replica);
        continue;
      }
      const revision = requestedRevision === 0 && reader.pinned(op) ? this.#pinned : requestedRevision;
      const view =
        revision === 0 ? latest : { ...latest, nowMs: this.#executor.revisionTimeMs(revision), revision };
      if (!isLeader && leader !== 0) this.#call.hintLeader(op, leader);
      this.#executor.serve(this.#call, op, this.replica, view);
    }
  }

  failed(failure: ReadFailure): void {
    const code = READ_FAILURE[failure];
    for (const op of this.ops) this.#call.refuse(op, code, { leaderHint: this.replica.leader });
  }
}
