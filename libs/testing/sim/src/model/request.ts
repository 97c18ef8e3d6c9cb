/** The requests that the generator draws, as plain data. */
import type { Freshness } from './history.ts';
import type { Listing } from './reference/listing.ts';
import type { Mutation, Select } from './reference/statement.ts';
import type { Column, FieldCheck, KeyCheck, Step, Transaction } from './reference/transaction.ts';
import type { Document, Interval, RowKey } from './schema.ts';

export interface GetRequest extends RowKey {
  readonly op: 'get';
  readonly freshness: Freshness;
}

export type KeyWrite = Exclude<Step, { readonly op: 'get' | 'update' }> & {
  readonly condition?: { readonly revision: number } | { readonly exists: boolean } | FieldCheck | undefined;
  readonly returnExisted?: boolean | undefined;
};

/** An idempotency key, and what the client does with it a while after its first request. */
export interface Idempotency {
  readonly key: string;
  /** `reuse` sends another request with the same key, which must be refused. */
  readonly followUp: 'repeat' | 'lookup' | 'reuse';
  readonly afterMs: number;
}

/** Small pages with pauses in between, so that ranges and indexes change under a cursor. */
export interface Paging {
  readonly pageSize: number;
  readonly pauseMs: number;
}

/** A call inside `db.transaction`. `aMin` is the condition `a >= aMin`. */
export type KeyCall = RowKey &
  (
    | { readonly op: 'get' }
    | {
        readonly op: 'select';
        /** Further keys of the same keyspace. */
        readonly others: readonly string[];
        readonly columns: readonly Column[];
        readonly aMin: number | undefined;
      }
    | {
        readonly op: 'update';
        readonly aMin: number;
        readonly shift: number;
        /** Makes it an upsert. */
        readonly inserted: Document | undefined;
        readonly returning: readonly Column[] | undefined;
        /** If it changes the row, a merge patch follows. */
        readonly merges: boolean;
      }
    | { readonly op: 'put'; readonly document: Document }
    | { readonly op: 'patch'; readonly delta: number; readonly returns: boolean }
    | { readonly op: 'increment'; readonly returns: boolean }
  );

export type Request =
  | ({ readonly operation: 'get' | 'head' } & GetRequest)
  | { readonly operation: 'getMany'; readonly keys: readonly RowKey[]; readonly freshness: Freshness }
  | {
      readonly operation: 'put' | 'delete' | 'increment' | 'patch';
      readonly write: KeyWrite;
      readonly idempotency: Idempotency | undefined;
    }
  | {
      readonly operation: 'batch';
      readonly items: readonly (GetRequest | KeyWrite)[];
      readonly idempotencyKey: string | undefined;
    }
  | {
      readonly operation: 'transaction' | 'read-only transaction';
      readonly transaction: Transaction<KeyCheck>;
      readonly idempotency: Idempotency | undefined;
    }
  | {
      readonly operation: 'interactive transaction';
      /** Keys are read and written by statements, and not by `get` and `set`. */
      readonly usesSql: boolean;
      readonly reads: readonly RowKey[];
      /** The function calls `next()` this many times, and never ends the scan. */
      readonly scan: (Interval & { readonly rows: number }) | undefined;
      /** It runs after the writes if it `seesWrites`. The function then waits, so that other writes can change its result. */
      readonly query:
        | { readonly select: Select; readonly seesWrites: boolean; readonly pauseMs: number }
        | undefined;
      /** Each run of the function writes the documents with new ids. */
      readonly writes: readonly (RowKey & { readonly document: Document })[];
      /** The function ends with an exception, so its writes must have no effect, and its reads must still be current. */
      readonly throws: boolean;
    }
  | {
      /** An interactive transaction whose calls all name their keys. */
      readonly operation: 'key transaction';
      readonly calls: readonly KeyCall[];
      /** The function then waits, so that other writes can change its rows. */
      readonly pauseMs: number;
      readonly throws: boolean;
    }
  | {
      readonly operation: 'scan' | 'count';
      readonly listing: Listing;
      readonly freshness: Freshness;
      readonly paging: Paging | undefined;
    }
  | {
      readonly operation: 'select' | 'paged select';
      readonly select: Select;
      readonly freshness: Freshness;
      readonly paging: Paging | undefined;
    }
  | {
      readonly operation: 'update statement' | 'delete statement';
      readonly mutation: Mutation;
      readonly paging: Paging | undefined;
      /** With a key, a batch without a response is sent again. */
      readonly idempotencyKey: string | undefined;
      /** The statement asks for batches, however few rows it has. */
      readonly isBatched?: boolean;
      /** With a key: each batch has a concurrent copy with another limit, whose short deadline interrupts it. */
      readonly copyDeadlineMs?: number | undefined;
    }
  | {
      readonly operation: 'scan without snapshot';
      readonly interval: Interval;
      readonly freshness: Freshness;
    }
  | ({ readonly operation: 'insert statement'; readonly value: Document } & RowKey)
  | { readonly operation: 'range deletion'; readonly interval: Interval; readonly limit: number | undefined }
  | {
      readonly operation: 'watch';
      readonly interval: Interval;
      /** The interval consists of this key alone. */
      readonly key: string | undefined;
      readonly from: number | undefined;
      readonly durationMs: number;
    };

export type OperationName = Request['operation'];
export type RequestFor<Name extends OperationName> = Request extends infer R
  ? R extends { readonly operation: infer Names }
    ? Name extends Names
      ? R
      : never
    : never
  : never;
