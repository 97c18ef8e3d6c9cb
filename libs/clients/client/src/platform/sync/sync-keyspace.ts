import { type Key, keyBytes } from '@holdfast/transport';
import { type Codec, encodeValue } from '../../api/codec.ts';
import { toInterval } from '../../api/interval.ts';
import type { Counted, Item, SwapResult, Written } from '../../api/results.ts';
import type {
  CompareOptions,
  DeleteOptions,
  GetOptions,
  ScanCallOptions,
  SetOptions,
  IncrementOptions,
} from '../../api/options.ts';
import type { Row, ScanRest } from '../../api/scan.ts';
import { fillValue, readValue } from '../../api/unreadable-value.ts';
import { checkMethods } from '../../api/arguments/signature.ts';
import { SCAN_PAGE_ROWS } from '../../base/limits.ts';
import { SYNC_KEYSPACE } from '../../api/arguments/generated/signatures.ts';
import type { SyncThread } from './sync-thread.ts';
import { readRevision } from '../../api/read-revision.ts';

type Sync<O> = O extends unknown ? Omit<O, 'signal'> : never;
type SyncScanCallOptions = Sync<ScanCallOptions>;

/** The rows of a blocking scan. */
interface SyncScan<T> extends Generator<Row<T>, void, undefined> {
  /** The revision that all rows show, once the first page has arrived. See `Scan.revision`. */
  readonly revision: number | undefined;
}

interface Page<T> {
  readonly rows: readonly Row<T | undefined>[];
  readonly revision: number | undefined;
  readonly rest: ScanRest | undefined;
}

/** A keyspace with blocking methods. Errors are those of `Keyspace`. */
export class SyncKeyspace<T> {
  static {
    checkMethods(this.prototype, SYNC_KEYSPACE);
  }

  readonly name: string;
  readonly #thread: SyncThread;
  readonly #codec: Codec<T>;
  readonly #deadlineMs: number;

  constructor(thread: SyncThread, name: string, codec: Codec<T>, deadlineMs: number) {
    this.#thread = thread;
    this.name = name;
    this.#codec = codec;
    this.#deadlineMs = deadlineMs;
  }

  /** The same keyspace with values of another type. */
  with<U>(codec: Codec<U>): SyncKeyspace<U> {
    return new SyncKeyspace(this.#thread, this.name, codec, this.#deadlineMs);
  }

  /** Returns the value, or undefined if the key has none. */
  get(key: Key, options: Sync<GetOptions> = {}): Item<T> | undefined {
    const { deadlineMs } = this.#timed(options);
    const call = { name: 'get', key: keyBytes(key), options: this.#timed(options) } as const;
    const item = this.#thread.call(this.name, call, deadlineMs);
    return item === undefined ? undefined : { ...item, value: readValue(this.#codec, call.key, item.value) };
  }

  set(key: Key, value: T, options: Sync<SetOptions> = {}): Written {
    const timed = this.#written(options);
    const call = {
      name: 'set',
      key: keyBytes(key),
      value: encodeValue(this.#codec, value),
      options: timed,
    } as const;
    return this.#thread.call(this.name, call, timed.deadlineMs);
  }

  /** Removes the key. */
  delete(key: Key, options: Sync<DeleteOptions> = {}): Written {
    const timed = this.#timed(options);
    return this.#thread.call(
      this.name,
      { name: 'delete', key: keyBytes(key), options: timed },
      timed.deadlineMs,
    );
  }

  /** Writes if the key has exactly this revision, or no value. A failed condition is a result, not an error. */
  compareAndSet(key: Key, value: T, options: Sync<CompareOptions>): SwapResult {
    const timed = this.#written(options);
    const call = {
      name: 'compareAndSet',
      key: keyBytes(key),
      value: encodeValue(this.#codec, value),
      options: timed,
    } as const;
    return this.#thread.call(this.name, call, timed.deadlineMs);
  }

  /** Adds to a counter. */
  increment(key: Key, delta = 1, options: Sync<IncrementOptions> = {}): Counted {
    const timed = this.#timed(options);
    const call = { name: 'increment', key: keyBytes(key), delta, options: timed } as const;
    return this.#thread.call(this.name, call, timed.deadlineMs);
  }

  /** The first rows of a scan in key order, at most `limit` (default 1,000), in one call. */
  scanPage(options: SyncScanCallOptions & { readonly keysOnly?: false }): Row<T>[];
  scanPage(options?: SyncScanCallOptions): Row<T | undefined>[];
  scanPage(options: SyncScanCallOptions = {}): Row<T | undefined>[] {
    const whole = { ...toInterval(options), keyspaceId: undefined };
    return [...this.#page(whole, options, options.limit ?? SCAN_PAGE_ROWS).rows];
  }

  /** All rows at one revision, page by page. Each page is a call with its own deadline. The loop can be left early. */
  scan(options?: SyncScanCallOptions & { readonly keysOnly?: false }): SyncScan<T>;
  scan(options?: SyncScanCallOptions): SyncScan<T | undefined>;
  scan(options: SyncScanCallOptions = {}): SyncScan<T | undefined> {
    let revision: number | undefined;
    const rows = this.#rows(options, (shown) => (revision = shown));
    return Object.defineProperty(rows, 'revision', { get: () => revision }) as SyncScan<T | undefined>;
  }

  *#rows(
    options: SyncScanCallOptions,
    onPage: (revision: number | undefined) => void,
  ): Generator<Row<T | undefined>, void, undefined> {
    const { pageSize = SCAN_PAGE_ROWS } = options;
    let rest: ScanRest | undefined = { ...toInterval(options), keyspaceId: undefined };
    let read = { ...options, revision: readRevision(options), at: undefined };
    for (let left = options.limit ?? Number.POSITIVE_INFINITY; left > 0 && rest !== undefined;) {
      const page = this.#page(rest, read, Math.min(left, pageSize));
      // The revision of the first page has satisfied the minimum.
      if (page.revision !== undefined) read = { ...read, revision: page.revision, minRevision: undefined };
      onPage(page.revision);
      yield* page.rows;
      left -= page.rows.length;
      ({ rest } = page);
    }
  }

  #page({ start, end, keyspaceId }: ScanRest, options: SyncScanCallOptions, limit: number): Page<T> {
    const { consistency, maxStalenessMs, minRevision, revision, reverse = false, keysOnly = false } = options;
    const { deadlineMs } = this.#timed(options);
    const asked = {
      start,
      end,
      keyspaceId,
      reverse,
      keysOnly,
      limit,
      revision,
      snapshot: options.snapshot,
      consistency,
      maxStalenessMs,
      minRevision,
    };
    const call = { name: 'scan', options: { ...asked, deadlineMs } } as const;
    const page = this.#thread.call(this.name, call, deadlineMs);
    const rows = page.rows.map((row) =>
      row.value === undefined
        ? { ...row, value: undefined }
        : fillValue({ ...row, value: undefined }, this.#codec, row.keyBytes, row.value),
    );
    return { ...page, rows };
  }

  #timed<O extends { readonly deadlineMs?: number }>(options: O): O & { readonly deadlineMs: number } {
    return { ...options, deadlineMs: options.deadlineMs ?? this.#deadlineMs };
  }

  /** The thread only handles bytes, so the content type of the codec is added here. */
  #written<O extends Sync<SetOptions>>(options: O): O & { readonly deadlineMs: number } {
    return { ...this.#timed(options), contentType: options.contentType ?? this.#codec.contentType };
  }
}
