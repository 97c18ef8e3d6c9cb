/** What the clients of the model test requested and observed, in the form that the checker reads. */
import type { Listing } from './reference/listing.ts';
import type { Mutation, Select } from './reference/statement.ts';
import type { StepResult, Transaction } from './reference/transaction.ts';
import type { Interval, KeyspaceName, RowKey, Value } from './schema.ts';

/** The options of a read that select the state which it may show. Without any, the read is strong. */
export interface Freshness {
  readonly consistency?: 'strong' | 'bounded' | 'eventual';
  readonly maxStalenessMs?: number;
  readonly minRevision?: number;
  readonly revision?: number;
}

/** A period of true time, in milliseconds. */
export interface Period {
  readonly startMs: number;
  readonly endMs: number;
}

export type Read =
  | ({ readonly kind: 'get' | 'head' } & RowKey)
  | ({ readonly kind: 'scan' | 'count' } & Listing)
  | ({ readonly kind: 'select' } & Select)
  /** The keys and values of a keyspace that was restored from a backup. */
  | ({ readonly kind: 'restored' } & Interval);

export interface ReadObservation {
  readonly type: 'read';
  readonly read: Read;
  readonly freshness: Freshness;
  /** The revision that the response names, if it names one. */
  readonly revision?: number | undefined;
  readonly answer: unknown;
}

export type WriteOutcome =
  | {
      readonly status: 'decided';
      /** Absent when the response does not name one, as after `db.transaction` or a failed condition. */
      readonly revision?: number | undefined;
      readonly failedCheck?: number | undefined;
      /** Only the members that a response contains are compared. */
      readonly results: readonly Partial<StepResult>[];
    }
  /** An increment or a patch does not fit the value. */
  | { readonly status: 'not-integer' }
  | { readonly status: 'not-unique'; readonly index: string; readonly key: string | undefined }
  | { readonly status: 'unknown' };

/** A write of one key is recorded as a transaction with at most one check and one step. */
export interface WriteObservation {
  readonly type: 'write';
  readonly transaction: Transaction;
  readonly outcome: WriteOutcome;
}

/** UPDATE, DELETE or a range deletion: each row is changed atomically, but not always all of them together. */
export interface BulkObservation {
  readonly type: 'bulk';
  readonly mutation: Mutation;
  /** The bounds of the number of changed rows that follow from the responses. */
  readonly changedMin: number;
  readonly changedMax: number;
  /** The responses claim that no matching row was left out. */
  readonly isComplete: boolean;
  /** Some of its writes may be applied after its end. */
  readonly isUnknown: boolean;
}

/** A change of a row, as a watch reports it. */
export interface Change extends RowKey {
  readonly revision: number;
  readonly type: 'put' | 'delete' | 'expire';
  readonly value?: Value | undefined;
  readonly contentType?: string | undefined;
}

export type WatchEvent = (Change | { readonly type: 'progress'; readonly revision: number }) & {
  readonly atMs: number;
};

export interface WatchObservation {
  readonly type: 'watch';
  readonly interval: Interval;
  /** Absent for a watch from now on. */
  readonly from: number | undefined;
  readonly events: readonly WatchEvent[];
}

export type Observation = ReadObservation | WriteObservation | BulkObservation | WatchObservation;

/** Requests that certainly had no effect and returned nothing are not in the history. */
export type Entry<O extends Observation = Observation> = O &
  Period & {
    readonly process: number;
    /** The name of the request, such as `put` or `paged select`. */
    readonly operation: string;
  };

/**
 * All changes of the strong keyspaces up to a revision, read from the cluster after the run. It tells the checker in which
 * order to replay the requests, and what became of those without a response. The checker trusts none of it: every change
 * must be the predicted effect of a request or an expiry.
 */
export type ChangeLog = Readonly<
  Record<KeyspaceName, { readonly changes: readonly Change[]; readonly through: number }>
>;
