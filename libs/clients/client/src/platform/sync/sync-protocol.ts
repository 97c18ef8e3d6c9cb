import type { NodeId, Revision, Shareable } from '@holdfast/io';
import { type ErrorCode, HoldfastError, type Outcome } from '@holdfast/wire';
import type { Counted, Item, SwapResult, Written } from '../../api/results.ts';
import type {
  CompareOptions,
  DeleteOptions,
  GetOptions,
  SetOptions,
  IncrementOptions,
} from '../../api/options.ts';
import type { Row, ScanRest } from '../../api/scan.ts';
import type { ConnectOptions } from '../connect-options.ts';

/**
 * Messages between the thread of a script and the thread with the client. Values are bytes, because codecs cannot be
 * transferred.
 */

type Plain<O> = O extends unknown ? Omit<O, 'signal'> : never;

interface SyncScanOptions {
  readonly snapshot: boolean | undefined;
  /** Empty = from the first key. */
  readonly start: Uint8Array;
  /** Empty = to the end of the keyspace. */
  readonly end: Uint8Array;
  /** The id of the keyspace of the earlier pages. */
  readonly keyspaceId: number | undefined;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  readonly revision: number | undefined;
  readonly limit: number;
  readonly consistency: GetOptions['consistency'];
  readonly maxStalenessMs: number | undefined;
  readonly minRevision: number | undefined;
  readonly deadlineMs: number;
}

/** A call with its name and arguments. */
export type SyncCall =
  | { readonly name: 'get'; readonly key: Uint8Array; readonly options: Plain<GetOptions> }
  | {
      readonly name: 'set';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      readonly options: Plain<SetOptions>;
    }
  | { readonly name: 'delete'; readonly key: Uint8Array; readonly options: Plain<DeleteOptions> }
  | {
      readonly name: 'compareAndSet';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      readonly options: Plain<CompareOptions>;
    }
  | {
      readonly name: 'increment';
      readonly key: Uint8Array;
      readonly delta: number;
      readonly options: Plain<IncrementOptions>;
    }
  | { readonly name: 'scan'; readonly options: SyncScanOptions };

/** The result of each call. */
export interface SyncResults {
  readonly get: Item<Uint8Array> | undefined;
  readonly set: Written;
  readonly delete: Written;
  readonly compareAndSet: SwapResult;
  readonly increment: Counted;
  readonly scan: {
    readonly rows: readonly Row<Uint8Array | undefined>[];
    readonly revision: number | undefined;
    readonly rest: ScanRest | undefined;
  };
}

export type SyncRequest =
  | { readonly id: number; readonly keyspace: string; readonly call: SyncCall }
  | { readonly id: number; readonly call: { readonly name: 'close' } };

/** An error without its prototype, which messages cannot transfer. */
export interface SyncFailure {
  readonly code: ErrorCode;
  readonly outcome: Outcome;
  readonly detail: string | undefined;
  readonly retryAfterMs: number | undefined;
  readonly revision: Revision | undefined;
  readonly leaderHint: NodeId | undefined;
}

/** `id` 0 is the response to `connect`. */
export type SyncReply =
  | { readonly id: number; readonly result: unknown }
  | { readonly id: number; readonly failure: SyncFailure };

export interface SyncConnectOptions extends Pick<
  ConnectOptions,
  'clusterId' | 'tls' | 'deadlineMs' | 'agent'
> {
  readonly token?: string | undefined;
}

/** Data for the start of the thread. Its first message is a port for requests and replies. */
export interface SyncWorkerData {
  readonly target: string;
  readonly options: SyncConnectOptions;
  /** Two 32-bit numbers, at the positions below. */
  readonly bell: Shareable<SharedArrayBuffer>;
}

/** Counts replies and the end of the thread. A waiting thread waits for a change. */
export const BELL_NEWS = 0;
/** 1 after the thread has ended. */
export const BELL_ENDED = 1;
export const BELL_BYTES = 8;

export function toFailure(error: unknown): SyncFailure {
  const known =
    error instanceof HoldfastError
      ? error
      : new HoldfastError('HF_INTERNAL', { detail: error instanceof Error ? error.message : String(error) });
  const { code, outcome, detail, retryAfterMs, revision, leaderHint } = known;
  return { code, outcome, detail, retryAfterMs, revision, leaderHint };
}

export function toError(failure: SyncFailure): HoldfastError {
  const { code, outcome, detail, retryAfterMs, revision, leaderHint } = failure;
  return new HoldfastError(code, {
    outcome,
    ...(detail !== undefined && { detail }),
    ...(retryAfterMs !== undefined && { retryAfterMs }),
    ...(revision !== undefined && { revision }),
    ...(leaderHint !== undefined && { leaderHint }),
  });
}
