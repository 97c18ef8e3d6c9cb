import type { Revision } from '@holdfast/io';
import type { ConsistencyName } from './options.ts';

/** A value and its metadata. */
export interface StoredItem<T> {
  readonly value: T;
  /** Revision of this value: for a `compareAndSet`, or as the lower bound of a later weak read. */
  readonly revision: Revision;
  readonly contentType: string;
  /** Expiry in milliseconds since 1970; absent if there is none. */
  readonly expiresAtMs?: number;
  /** The id of the lease that the key is attached to, in place of an expiry; absent if there is none. */
  readonly lease?: number;
}

/** A value and the consistency of the read. */
export interface Item<T> extends StoredItem<T> {
  /** The consistency of the response. */
  readonly servedLevel: ConsistencyName;
  /** The response is at most this old, in milliseconds: 0 for strong reads, and 2^32 - 1 if its age is unknown, as for eventual reads. */
  readonly stalenessMs: number;
}

/** A write that is durable on a majority. */
export interface Written {
  readonly revision: Revision;
  /** The key had a value before; absent when this was not requested: see {@link SetOptions.returnExisted}. */
  readonly existed?: boolean;
  /** This is the stored result of an earlier request with the same idempotency key. */
  readonly replayed: boolean;
  /** Where concurrent values are kept: for a write that replaces this one. Absent when the key has other values beside it. */
  readonly context?: Uint8Array;
}

/** The values of a key that were written at the same time, as `Keyspace.getConcurrent` returns them. */
export interface ConcurrentValues<T> {
  /** From the first written to the last. Empty: the key has none. */
  readonly values: readonly StoredItem<T>[];
  /** For the write that replaces all of them. */
  readonly context: Uint8Array;
}

/** The result of a patch. */
export interface Patched<T> {
  readonly revision: Revision;
  /** The key had a value before. */
  readonly existed: boolean;
  /** This is the stored result of an earlier request with the same idempotency key. */
  readonly replayed: boolean;
  /**
   * The document that `returning` has asked for; undefined without that option, and for the old document of a new key. If the
   * codec rejects it, the access throws an error with the outcome `applied`.
   */
  readonly value: T | undefined;
}

/** The result of an increment. */
export interface Counted {
  /** The new value. */
  readonly value: number;
  readonly revision: Revision;
  /** This is the stored result of an earlier request with the same idempotency key. */
  readonly replayed: boolean;
}

export type SwapResult =
  | { readonly swapped: true; readonly revision: Revision }
  /** `revision` is the current one, 0 if the key has no value. */
  | { readonly swapped: false; readonly revision: Revision };
