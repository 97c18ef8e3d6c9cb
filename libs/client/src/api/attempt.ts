import { compareBytes, EMPTY_BYTES, equalBytes, type Revision } from '@holdfast/io';
import {
  type CallOptions,
  execute,
  type RequestedCheck,
  type RequestedStep,
  type Transport,
} from '@holdfast/transport';
import { badRequest, Consistency, HoldfastError, keyBehind, OpKind } from '@holdfast/wire';
import { CoordinatedParts } from './coordination/coordinated-parts.ts';
import type { CreateLocalRunner, TransactionStatements } from './query/transaction-statements.ts';
import { UnreadableValueError } from './unreadable-value.ts';

/** A key that an attempt has read, with its revision; 0 = it had no value. */
export type Read = Pick<RequestedCheck, 'keyspace' | 'key' | 'revision'>;

export interface ReadInterval {
  readonly keyspace: string;
  readonly start: Uint8Array;
  /** Grows while the scan is read. Empty: the end of the keyspace. */
  end: Uint8Array;
  readonly rows: { readonly key: Uint8Array; readonly revision: number }[];
}

/** The reads and the pending writes of one run of the function of a transaction. */
export class Attempt {
  readonly transport: Transport;
  readonly endsAtMs: number;
  readonly createLocalRunner: CreateLocalRunner;
  readonly signal: CallOptions['signal'];
  /** All reads see the state at this revision. */
  revision: Promise<Revision> | undefined;
  readonly reads = new Map<string, Read>();
  readonly intervals: ReadInterval[] = [];
  readonly writes = new Map<string, RequestedStep>();
  readonly coordinated = new CoordinatedParts();
  /** The first error of a read. What the function has concluded from it cannot be checked, so the attempt must not commit. */
  failure: HoldfastError | undefined;
  isOver = false;
  /** Created by the first statement. */
  statements: TransactionStatements | undefined;
  readonly #operationMs: number;
  /** The key whose leader has determined the revision. */
  #pinnedBy: Read | undefined;

  constructor(
    transport: Transport,
    endsAtMs: number,
    { deadlineMs, signal }: CallOptions,
    createLocalRunner: CreateLocalRunner,
  ) {
    this.createLocalRunner = createLocalRunner;
    this.#operationMs = deadlineMs ?? transport.deadlineMs;
    this.transport = transport;
    this.endsAtMs = endsAtMs;
    this.signal = signal;
  }

  /** The deadline of the next operation. @throws HoldfastError `HF_DEADLINE_EXCEEDED` when no time is left */
  get deadlineMs(): number {
    const leftMs = this.endsAtMs - this.transport.clock.monotonicMs();
    if (leftMs > 0) return Math.max(1, Math.min(leftMs, this.#operationMs));
    throw new HoldfastError('HF_DEADLINE_EXCEEDED', { detail: 'the transaction has not ended in time' });
  }

  /** @throws HoldfastError `HF_BAD_REQUEST` when the function has ended */
  open(): this {
    if (this.isOver) throw badRequest('a transaction is used inside its function only');
    return this;
  }

  /** Records the error of a read, and throws it. A value that cannot be decoded has been read, and is checked like any other. */
  readonly abort = (error: unknown): never => {
    if (error instanceof HoldfastError && !(error instanceof UnreadableValueError)) this.failure ??= error;
    throw error;
  };

  /** Whether this attempt has read nothing but what an earlier one has read. */
  readsWithin(earlier: Attempt): boolean {
    const covers = (outer: ReadInterval, inner: ReadInterval): boolean =>
      outer.keyspace === inner.keyspace &&
      compareBytes(outer.start, inner.start) <= 0 &&
      (outer.end.length === 0 || (inner.end.length > 0 && compareBytes(inner.end, outer.end) <= 0));
    return (
      [...this.reads.keys()].every((name) => earlier.reads.has(name)) &&
      this.intervals.every((inner) => earlier.intervals.some((outer) => covers(outer, inner)))
    );
  }

  /** Whether the leader of this key has determined the snapshot. Other ranges can have acknowledged writes above it. */
  isPinnedBy({ keyspace, key }: Read): boolean {
    const pinned = this.#pinnedBy;
    return pinned !== undefined && pinned.keyspace === keyspace && equalBytes(pinned.key, key);
  }

  /** The revision of the snapshot, determined by the leader of the first key that is read. */
  snapshot(keyspace: string, key: Uint8Array): Promise<Revision> {
    if (this.revision === undefined) this.#pinnedBy = { keyspace, key };
    this.revision ??= execute(
      this.transport,
      {
        kind: OpKind.scan,
        keyspace,
        key,
        endKey: keyBehind(key) ?? EMPTY_BYTES,
        limit: 1,
        keysOnly: true,
        pinned: true,
        // Named, so that a leaderless keyspace refuses it. Its default level has no snapshots.
        consistency: Consistency.strong,
        deadlineMs: this.deadlineMs,
      },
      ({ revision }) => revision,
      this.signal,
    ).catch(this.abort);
    return this.revision;
  }
}
