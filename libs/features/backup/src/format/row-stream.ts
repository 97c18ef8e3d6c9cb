import type { AbortSignalLike } from '@holdfast/client';
import { compareBytes } from '@holdfast/io';
import { STORED_ROWS_BYTES_TARGET, StoredRowsBuilder, StoredRowsReader } from '@holdfast/wire';
import { ahead } from '../ahead.ts';
import type { ObjectStore } from '../objects/object-store.ts';
import { DamagedObjectError } from '../objects/damaged-object-error.ts';
import type { Manifest, PartRecord } from './manifest.ts';
import { type PartCodec, readBlocks } from './part.ts';

/** Blocks that are decompressed at the same time. */
const BLOCKS_AT_ONCE = 3;

export interface PartSource extends PartCodec {
  readonly objects: ObjectStore;
}

/**
 * Yields the blocks of a part and compares them with the manifest.
 *
 * @throws DamagedObjectError, possibly only after the last block
 */
export async function* rowsOfPart(
  source: PartSource,
  part: PartRecord,
  signal: AbortSignalLike | undefined,
): AsyncGenerator<Uint8Array> {
  const hash = source.codec.hash();
  const blocks = readBlocks(source, part.name, source.objects.get(part.name, undefined, signal), hash);
  let rows = 0;
  const opened = ahead(blocks, BLOCKS_AT_ONCE, async (block) => {
    rows += block.count;
    return block.rows;
  });
  yield* opened;
  if (rows !== part.rows || hash.digest() !== part.sha256) {
    throw new DamagedObjectError(part.name, 'its checksum is not that of the manifest');
  }
}

/** Views of a row, valid until the stream moves. */
export interface StreamedRow {
  readonly key: Uint8Array;
  readonly isValue: boolean;
  readonly value: Uint8Array;
  readonly revision: number;
}

/** A cursor over blocks of stored rows, which are sorted by key and then from new to old. */
export class VersionStream {
  readonly #blocks: AsyncIterator<Uint8Array>;
  #reader = new StoredRowsReader(new Uint8Array(0));
  isOver = false;

  constructor(blocks: AsyncIterator<Uint8Array>) {
    this.#blocks = blocks;
  }

  get row(): StreamedRow {
    return this.#reader;
  }

  /** Moves to the next row. Returns a promise only when a block must be read. */
  next(): Promise<void> | undefined {
    return this.#reader.next() ? undefined : this.#load();
  }

  /** Moves forward to the first row at or after `key`. @returns that row if it has this key */
  async seek(key: Uint8Array): Promise<StreamedRow | undefined> {
    while (!this.isOver && compareBytes(this.#reader.key, key) < 0) await this.next();
    return !this.isOver && compareBytes(this.#reader.key, key) === 0 ? this.#reader : undefined;
  }

  async #load(): Promise<void> {
    do {
      const block = await this.#blocks.next();
      if (block.done === true) {
        this.isOver = true;
        return;
      }
      this.#reader = new StoredRowsReader(block.value);
    } while (!this.#reader.next());
  }

  close(): void {
    this.#blocks.return?.().catch(() => undefined);
  }
}

/**
 * The state of a keyspace at a revision: the latest version of each key in a chain of backups.
 *
 * @param chain manifests, the complete backup first
 * @param keyspace undefined = records of idempotency keys
 * @param use called for each row with a value at that revision, in key order; for records in any order
 */
export async function rowsAt(
  source: PartSource,
  chain: readonly Manifest[],
  keyspace: number | undefined,
  revision: number,
  use: (row: StreamedRow) => Promise<void> | undefined,
  signal: AbortSignalLike | undefined,
): Promise<void> {
  if (keyspace !== undefined) {
    for await (const block of blocksAt(source, chain, keyspace, revision, signal)) {
      for (const rows = new StoredRowsReader(block, true); rows.next();) await use(rows);
    }
    return;
  }
  // Sections with records of different ranges overlap, and a record is never changed.
  for (const manifest of chain.toReversed().filter(({ after }) => after < revision)) {
    for await (const block of iterateBlocks(source, manifest, undefined, signal)) {
      for (const rows = new StoredRowsReader(block); rows.next();) {
        if (rows.isValue && rows.revision <= revision) await use(rows);
      }
    }
  }
}

/** The rows of {@link rowsAt} of a keyspace, in blocks. */
export async function* blocksAt(
  source: PartSource,
  chain: readonly Manifest[],
  keyspace: number,
  revision: number,
  signal: AbortSignalLike | undefined,
): AsyncGenerator<Uint8Array> {
  const [whole, ...increments] = chain.filter(({ after }) => after < revision);
  if (!increments.some(({ parts }) => parts.some((part) => part.keyspace === keyspace))) {
    yield* iterateBlocks(source, whole, keyspace, signal);
    return;
  }
  const sources = [whole, ...increments]
    .toReversed()
    .map((manifest) => iterateBlocks(source, manifest, keyspace, signal));
  let last: Uint8Array | undefined;
  yield* mergeVersions(sources, (row) => {
    const isNewKey = last === undefined || compareBytes(row.key, last) !== 0;
    if (!isNewKey || row.revision > revision) return false;
    last = row.key;
    return row.isValue;
  });
}

/**
 * Merges sorted blocks of stored rows into new blocks.
 *
 * @param sources the latest first, so that the versions of a key stay in the order from new to old
 * @param isKept called for each version in that order. Default: all are kept
 */
export async function* mergeVersions(
  sources: readonly AsyncIterator<Uint8Array>[],
  isKept: (row: StreamedRow) => boolean = () => true,
): AsyncGenerator<Uint8Array> {
  const streams = sources.map((source) => new VersionStream(source));
  try {
    await Promise.all(streams.map(async (stream) => stream.next()));
    const live = streams.filter(({ isOver }) => !isOver);
    const rows = new StoredRowsBuilder();
    for (let stream = pickFirst(live); stream !== undefined; stream = pickFirst(live)) {
      const { row } = stream;
      if (isKept(row)) rows.add(row.key, row.isValue ? row.value : undefined, row.revision);
      if (rows.byteLength >= STORED_ROWS_BYTES_TARGET) {
        yield rows.bytes.slice();
        rows.reset();
      }
      // An unnecessary await would cost a turn of the microtask queue per row.
      const moved = stream.next();
      if (moved !== undefined) await moved;
    }
    if (rows.count > 0) yield rows.bytes;
  } finally {
    for (const stream of streams) stream.close();
  }
}

/** The blocks of stored rows in one backup. */
export async function* iterateBlocks(
  source: PartSource,
  { parts }: Manifest,
  keyspace: number | undefined,
  signal: AbortSignalLike | undefined,
): AsyncGenerator<Uint8Array> {
  for (const part of parts) if (part.keyspace === keyspace) yield* rowsOfPart(source, part, signal);
}

/** The stream with the smallest key; of equal keys, that of the latest backup. */
function pickFirst(streams: readonly VersionStream[]): VersionStream | undefined {
  let first: VersionStream | undefined;
  for (const stream of streams) {
    if (stream.isOver) continue;
    if (first === undefined || compareBytes(stream.row.key, first.row.key) < 0) first = stream;
  }
  return first;
}
