import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { Blocks, readBlocks, type Unreadable } from '@holdfast/import';
import { countWhile } from '@holdfast/io';
import type { Numbered } from './import-rows.ts';

/** About how much memory the rows take that are sorted at once, and those that are read back at once from each such run. Bytes. */
const SIZES = { runBytes: 96 * 1024 * 1024, pageBytes: 256 * 1024 };
/** The memory of an item besides its key and its value, in bytes. */
const ITEM_BYTES = 128;

/** A record with its bytes as Latin-1, which compares like them. An unreadable one has no type, and its reason as its value. */
type Item = readonly [key: string, line: number, value: string, contentType?: string, expiresAtMs?: number];

/** Sorted items, in pages. */
interface Run {
  items: readonly Item[];
  readonly pages: (() => readonly Item[])[];
}

/**
 * An external merge sort of the rows of an import, by their keys. Unreadable records come first. The same input always gives the same
 * order. Its temporary file has no name, so it disappears with the process.
 */
export class SortedRows implements Disposable {
  /** Of the records. */
  count = 0;
  readonly #sizes: typeof SIZES;
  readonly #runs: Run[] = [];
  #file: number | undefined;
  #fileBytes = 0;

  constructor(sizes = SIZES) {
    this.#sizes = sizes;
  }

  /** Reads the whole input. @throws the error of the input; {@link SortSpaceError} */
  async addAll(records: AsyncIterable<Numbered | Unreadable>, onProgress: () => void): Promise<void> {
    let items: Item[] = [];
    let bytes = 0;
    for await (const block of readBlocks(records)) {
      for (const record of block) {
        const item = toItem(record);
        items.push(item);
        bytes += measure(item);
        if (bytes < this.#sizes.runBytes) continue;
        this.#addRun(items, (page) => this.#spill(page));
        [items, bytes] = [[], 0];
      }
      this.count += block.length;
      onProgress();
    }
    this.#addRun(items, (page) => () => page);
  }

  /** Can be iterated once. */
  read(): AsyncIterable<Numbered | Unreadable> {
    return new Blocks(this.#merge());
  }

  [Symbol.dispose](): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  #addRun(items: Item[], store: (page: readonly Item[]) => Run['pages'][number]): void {
    const pages: Run['pages'] = [];
    let [start, bytes] = [0, 0];
    for (const [i, item] of items.sort(compare).entries()) {
      bytes += measure(item);
      if (bytes < this.#sizes.pageBytes && i < items.length - 1) continue;
      pages.push(store(items.slice(start, i + 1)));
      [start, bytes] = [i + 1, 0];
    }
    this.#runs.push({ items: [], pages });
  }

  #spill(page: readonly Item[]): () => readonly Item[] {
    const bytes = serialize(page);
    const [position, length] = [this.#fileBytes, bytes.length];
    try {
      this.#file ??= openUnnamed();
      writeFileSync(this.#file, bytes);
    } catch (cause) {
      throw new SortSpaceError(`${tmpdir()} cannot hold the sorted rows (${(cause as Error).message})`);
    }
    this.#fileBytes += length;
    return readPage.bind(undefined, this.#file, position, length);
  }

  /** No later page has an item before the end of the current page that ends first. */
  async *#merge(): AsyncGenerator<readonly (Numbered | Unreadable)[]> {
    for (;;) {
      for (const run of this.#runs) if (run.items.length === 0) run.items = run.pages.shift()?.() ?? [];
      const ends = this.#runs.flatMap(({ items }) => items.slice(-1));
      if (ends.length === 0) return;
      const bound = ends.reduce((a, b) => (compare(a, b) <= 0 ? a : b));
      const due = this.#runs.flatMap((run) => {
        const count = countWhile(run.items, (item) => compare(item, bound) <= 0);
        const taken = run.items.slice(0, count);
        if (count > 0) run.items = run.items.slice(count);
        return taken;
      });
      yield due.sort(compare).map(toRecord);
    }
  }
}

/** The temporary file cannot be written. */
export class SortSpaceError extends Error {}

function openUnnamed(): number {
  const path = join(tmpdir(), `holdfast-import-${randomUUID()}`);
  const file = openSync(path, 'wx+', 0o600);
  unlinkSync(path);
  return file;
}

function readPage(file: number, position: number, length: number): readonly Item[] {
  const bytes = Buffer.allocUnsafe(length);
  return deserialize(bytes.subarray(0, readSync(file, bytes, 0, length, position))) as readonly Item[];
}

function compare(a: Item, b: Item): number {
  if (a[0] === b[0]) return a[1] - b[1];
  return a[0] < b[0] ? -1 : 1;
}

function measure(item: Item): number {
  return ITEM_BYTES + item[0].length + item[2].length;
}

function toItem(record: Numbered | Unreadable): Item {
  if ('reason' in record) return ['', record.line, record.reason];
  const { key, bytes, contentType, expiresAtMs } = record.entry;
  return [key.toString('latin1'), record.line, bytes.toString('latin1'), contentType, expiresAtMs];
}

function toRecord([key, line, value, contentType, expiresAtMs]: Item): Numbered | Unreadable {
  if (contentType === undefined) return { line, reason: value };
  const bytes = Buffer.from(value, 'latin1');
  return { line, entry: { key: Buffer.from(key, 'latin1'), bytes, contentType, expiresAtMs } };
}
