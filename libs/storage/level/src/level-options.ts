import type { Disk, Kernels } from '@holdfast/io';
import type { Compactor, TreeListener, TreeOptions } from '@holdfast/lsm';
import type {
  AbstractBatchOptions,
  AbstractDatabaseOptions,
  AbstractDelOptions,
  AbstractPutOptions,
  AbstractSnapshot,
} from 'abstract-level';
import type { Encoded, Format } from './format.ts';
import type { RangeOptions } from './key-range.ts';

export interface HoldfastLevelOptions<K, V> extends AbstractDatabaseOptions<K, V> {
  /**
   * Complete writes only when they are durable (one sync for all writes of a turn), unless a write has its own option.
   * Default false: writes complete when the operating system has them, and become durable soon afterwards.
   */
  readonly sync?: boolean;
  /** Default: the file system, with threads for merges. */
  readonly disk?: Disk;
  /** For a custom disk. */
  readonly kernels?: Kernels;
  /** Options of the engine. */
  readonly tree?: TreeOptions;
  /** Where merges run. Default: on a thread, or on this one with a custom disk. */
  readonly compactor?: Compactor;
  /** Receives events of flushes, compactions, stalls and damage. */
  readonly onEvent?: TreeListener;
}

/** Options of a write. */
export interface WriteOptions {
  /** Complete the write only when it is durable. Default: that of the database. */
  readonly sync?: boolean | undefined;
}

export interface PutOptions<K, V> extends AbstractPutOptions<K, V>, WriteOptions {}
export interface DelOptions<K> extends AbstractDelOptions<K>, WriteOptions {}
export interface BatchOptions<K, V> extends AbstractBatchOptions<K, V>, WriteOptions {}

/** Options of private read methods. */
export interface ReadOptions {
  readonly valueEncoding: Format;
  readonly snapshot?: AbstractSnapshot | undefined;
}

export interface ClearOptions extends RangeOptions, WriteOptions {
  readonly reverse: boolean;
  /** -1: none. */
  readonly limit: number;
  readonly snapshot?: AbstractSnapshot | undefined;
}

export interface IteratorOptions extends RangeOptions {
  /** `nextv` returns fewer entries after this many bytes. Default 64 KiB. */
  readonly highWaterMarkBytes?: number | undefined;
  readonly reverse: boolean;
  readonly limit: number;
  readonly keyEncoding: Format;
  readonly valueEncoding: Format;
  readonly keys?: boolean;
  readonly values?: boolean;
  readonly signal?: AbortSignal | null | undefined;
  readonly snapshot?: AbstractSnapshot | undefined;
}

export interface BatchOperation {
  readonly type: 'put' | 'del';
  readonly key: Encoded;
  readonly value?: Encoded;
}

export interface OpenOptions {
  readonly createIfMissing: boolean;
  readonly errorIfExists: boolean;
}
