import type { AbortSignalLike } from '@holdfast/client';
import { compareBytes, concatBytes, type KeyspaceId, utf8 } from '@holdfast/io';
import {
  HoldfastError,
  OpKind,
  RESTORED_ROWS_BYTES_TARGET,
  RESTORED_ROWS_HEADER_BYTES,
  RestoreFlag,
  StoredRowsBuilder,
  StoredRowsReader,
} from '@holdfast/wire';
import type { BackupWorld } from '../task.ts';
import { execute } from './retry.ts';

/**
 * How rows are sent: bytes of a block, and concurrent blocks. Some are written to the log while others are sent and
 * applied.
 */
interface Blocks {
  readonly bytes: number;
  readonly atOnce: number;
}

/** Size of one write into a cluster in use, in bytes. */
export const BLOCK_BYTES: number = 128 * 1024;

/** Into a cluster in use. Nodes process 512 KiB of requests at a time. */
const BESIDE_OTHERS: Blocks = { bytes: BLOCK_BYTES, atOnce: 8 };
/** Into a new cluster: nodes write each block as a table. */
const AS_TABLES: Blocks = { bytes: RESTORED_ROWS_BYTES_TARGET, atOnce: 5 };

/** Sends rows to their ranges, in blocks for a single range each. */
export class RestoredRows {
  readonly #world: Pick<BackupWorld, 'client' | 'clock'>;
  readonly #keyspace: KeyspaceId;
  readonly #header: Uint8Array;
  readonly #keepsRevisions: boolean;
  /** The bounds between the ranges of the keyspace. */
  readonly #borders: readonly Uint8Array[];
  /** Begins the idempotency keys of the blocks, so that a repeated one is written once. */
  readonly #name: string;
  readonly #signal: AbortSignalLike | undefined;
  readonly #block: Blocks;
  readonly #rows = new StoredRowsBuilder();
  /** Earlier rows of the same request. */
  #gathered: Uint8Array[] = [];
  #gatheredBytes = 0;
  readonly #underWay: Promise<void>[] = [];
  #first: Uint8Array | undefined;
  #border = 0;
  #blocks = 0;
  /** Number of written rows. */
  written = 0;
  /** The highest revision of a write. */
  revision = 0;

  /** @param header of each block, from `encodeRestoredRowsHeader` */
  constructor(
    world: Pick<BackupWorld, 'client' | 'clock' | 'random'>,
    keyspace: KeyspaceId,
    header: Uint8Array,
    signal: AbortSignalLike | undefined,
  ) {
    this.#world = world;
    this.#keyspace = keyspace;
    this.#keepsRevisions = (header[0] & RestoreFlag.keepRevisions) !== 0;
    this.#header = header;
    this.#block = this.#keepsRevisions ? AS_TABLES : BESIDE_OTHERS;
    this.#borders = (world.client.parts(keyspace) ?? []).slice(1).map(({ start }) => start);
    this.#name = uniqueName(world);
    this.#signal = signal;
  }

  /** Adds a row; keys must ascend. Returns a promise when the caller must wait for the cluster. */
  add(key: Uint8Array, value: Uint8Array, revision: number): Promise<void> | undefined {
    const sent = this.#makeRoomFor(key);
    this.#rows.add(key, value, revision);
    return sent;
  }

  /** Adds rows as they are, each with a value. False when they belong to several ranges. */
  addBlock(rows: Uint8Array, first: Uint8Array, last: Uint8Array): Promise<void> | undefined | false {
    const findRange = (key: Uint8Array): number =>
      this.#borders.findLastIndex((border) => compareBytes(border, key) <= 0);
    if (findRange(first) !== findRange(last)) return false;
    return this.#keepsRevisions ? this.#addPiece(rows, first) : this.#addInPieces(rows);
  }

  #addPiece(rows: Uint8Array, first: Uint8Array): Promise<void> | undefined {
    const sent = this.#makeRoomFor(first);
    this.#gather();
    this.#gathered.push(rows);
    this.#gatheredBytes += rows.length;
    return sent;
  }

  async #addInPieces(rows: Uint8Array): Promise<void> {
    const reader = new StoredRowsReader(rows, true);
    for (let start = 0; start < rows.length; start = reader.valueEnd) {
      reader.next();
      const first = reader.key;
      while (reader.valueEnd - start < this.#block.bytes && reader.next());
      await this.#addPiece(rows.subarray(start, reader.valueEnd), first);
    }
  }

  async finish(): Promise<void> {
    if (this.#first !== undefined) await this.#sendRows();
    await Promise.all(this.#underWay.splice(0));
  }

  /** Sends the block if it is full, or if the next key belongs to another range. */
  #makeRoomFor(key: Uint8Array): Promise<void> | undefined {
    const border = this.#border;
    while (this.#border < this.#borders.length && compareBytes(key, this.#borders[this.#border]) >= 0) {
      this.#border++;
    }
    const isFull = this.#gatheredBytes + this.#rows.byteLength >= this.#block.bytes;
    const isOver = this.#first !== undefined && (isFull || this.#border > border);
    const sent = isOver ? this.#sendRows() : undefined;
    this.#first ??= key.slice();
    return sent;
  }

  #gather(): void {
    if (this.#rows.count === 0) return;
    this.#gathered.push(this.#rows.bytes.slice());
    this.#gatheredBytes += this.#rows.byteLength;
    this.#rows.reset();
  }

  /** Copies the rows before the first await. */
  async #sendRows(): Promise<void> {
    const value = concatBytes([this.#header, ...this.#gathered, this.#rows.bytes]);
    this.#rows.reset();
    this.#gathered = [];
    this.#gatheredBytes = 0;
    this.#first = undefined;
    const written = this.#send(value, String(++this.#blocks));
    // Errors are handled when the block is due.
    written.catch(() => undefined);
    this.#underWay.push(written);
    if (this.#underWay.length >= this.#block.atOnce) await this.#underWay.shift();
  }

  /**
   * @param value header and rows
   * @param block its name: a repeated block is written once
   */
  async #send(value: Uint8Array, block: string): Promise<void> {
    const rows = new StoredRowsReader(value.subarray(RESTORED_ROWS_HEADER_BYTES), true);
    rows.next();
    const operation = {
      kind: OpKind.restoreRows,
      keyspace: this.#keyspace,
      key: rows.key.slice(),
      value,
      // Writing rows with their revisions is idempotent.
      ...(this.#keepsRevisions
        ? {}
        : {
            idempotencyKey: utf8(`${this.#name}/${this.#keyspace}/${block}`),
            idempotencyScope: 'call' as const,
          }),
    };
    try {
      const { count, revision } = await execute(this.#world, operation, this.#signal);
      this.written += count;
      this.revision = Math.max(this.revision, revision);
    } catch (error) {
      const halves = isDivided(error) ? splitInHalves(value.subarray(RESTORED_ROWS_HEADER_BYTES)) : undefined;
      if (halves === undefined) throw error;
      // The range was split, and the new border is in one of the halves, or between them.
      for (const [i, half] of halves.entries()) {
        await this.#send(concatBytes([this.#header, half]), `${block}.${i}`);
      }
    }
  }
}

/** A name for an idempotency key, a hold or the like, which no other task has. */
export function uniqueName({ random }: Pick<BackupWorld, 'random'>): string {
  return `restore-${random.nextU32()}-${random.nextU32()}`;
}

function isDivided(error: unknown): boolean {
  return error instanceof HoldfastError && error.code === 'HF_BATCH_TOO_LARGE';
}

/** Undefined for a single row. */
function splitInHalves(rows: Uint8Array): readonly [Uint8Array, Uint8Array] | undefined {
  const reader = new StoredRowsReader(rows, true);
  let half = 0;
  while (reader.next() && (half === 0 || 2 * reader.valueEnd <= rows.length)) half = reader.valueEnd;
  return half < rows.length ? [rows.subarray(0, half), rows.subarray(half)] : undefined;
}
