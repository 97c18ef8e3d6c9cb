import type { KeyspaceId } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import type { DataRequestReader, ErrorCode, Transaction } from '@holdfast/wire';
import type { CommandBuilder } from '../../log/commands/command-builder.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { WriteWaiter } from '../../range/proposals.ts';
import type { Replica } from '../../range/replica.ts';
import type { Catalog } from '../../control/membership/catalog.ts';
import type { Merges } from '../../control/merge/merges.ts';
import type { DecisionLog } from '../../control/placement/decision-log.ts';
import type { Splits } from '../../control/split/splits.ts';
import type { DataCall } from '../../base/peers/data-call.ts';

/** A write of a call on its way into the log of its range. */
export interface PendingWrite {
  readonly call: DataCall;
  /** Its index in the call. */
  readonly op: number;
  readonly replica: Replica;
  /** Receives the outcome once the entry has been applied. */
  readonly waiter: WriteWaiter;
  /** The log has refused it so often because of index entries that it waits for all their rows: see `INDEX_REFUSALS_MAX`. */
  readonly isWide?: boolean;
  /** The revision of the clock when it has first met a reservation. Later transactions do not delay it. */
  readonly beganAt?: number;
}

/** A deletion whose end must still be determined. */
export interface Deletion {
  /** The first tree key after the requested interval. */
  readonly last: Uint8Array;
  readonly keysMax: number;
  /** @param end tree key: `last`, or the start of the next deletion */
  readonly propose: (end: Uint8Array) => void;
}

/** What each kind of write needs to become a command in the log of its range. */
export interface WriteProposer {
  readonly splits: Pick<Splits, 'request'>;
  readonly merges: Pick<Merges, 'request'>;
  readonly decisions: Pick<DecisionLog, 'recordSplit' | 'recordMerge'>;
  readonly keyspaces: Pick<Catalog, 'getLimits' | 'getDefaultTtl' | 'hasIndex' | 'current'>;
  readonly buggify: NodeContext['buggify'];
  /** Whether a keyspace exists and is not being deleted. Undefined when this node takes it for one and cannot confirm that. */
  isInUse(keyspace: KeyspaceId): Promise<boolean | undefined>;
  /** Resolves in a later turn of the event loop. */
  pause(): Promise<void>;
  /** Executes a transaction over several ranges, or with reservations. This node leads the range with the greatest key. */
  coordinate(write: PendingWrite, transaction: Transaction): void;
  /**
   * Rejects a write because of the settings or the indexes of its keyspace. They can have changed since an earlier request with
   * the same idempotency key was applied: then the write gets the recorded response instead.
   */
  refuseByLimit(write: PendingWrite, details: { readonly code: ErrorCode; readonly detail: string }): void;
  wake(replica: Replica): void;
  /** The time of expiry; 0 = never. At or after the requested one, because the log entry has this time or a later one. */
  computeExpiry(ttlMs: number): number;
  /** As {@link computeExpiry}, unless the put names its time of expiry. */
  expiryOfPut(reader: DataRequestReader, op: number): number;
  /** At or above every revision that this node has assigned or received. */
  clockMark(): number;
  /** Makes all later revisions of this node higher than this one, which comes from a backup. */
  observe(revision: number): void;
  readonly tree: Tree;
  /** The command for the operation. If it has an idempotency key, its record comes first. */
  command(write: PendingWrite, ops: number, alone?: boolean): CommandBuilder;
  /** Determines how many keys one command can delete, then proposes it. */
  proposeBounded(write: PendingWrite, deletion: Deletion): void;
  /** Proposes when `found` is there, if the client still waits and this node still leads. */
  proposeAfter<T>(found: Promise<T>, write: PendingWrite, propose: (found: T) => void): void;
}
