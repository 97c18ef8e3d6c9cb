import { assert } from '@holdfast/io';
import { CorruptionError } from '../errors.ts';
import { compareRanges } from '../read/compare.ts';
import { BLOCKED, END, ENTRY, Source, type Status } from '../read/source.ts';
import { BlockCursor } from './block-cursor.ts';
import { hashKey } from './bloom.ts';
import type { TableReader } from './table-reader.ts';
import { Merge } from '../read/merge.ts';
import { choosePart, countEntries, type Part, PARTS } from './table-part.ts';

/** Reads one part of a table from its first entry to its last, without a cache. */
class PartSource extends Source {
  readonly part: Part;
  /** The block with the current entry. */
  block: number;
  readonly #reader: TableReader;
  readonly #cursor = new BlockCursor(this);

  constructor(reader: TableReader, part: Part) {
    super();
    this.#reader = reader;
    this.part = part;
    this.block = reader.index.partStart(part) - 1;
  }

  override seek(): Status {
    return this.#unused();
  }
  override seekBefore(): Status {
    return this.#unused();
  }
  override seekFirst(): Status {
    return this.next();
  }
  override seekLast(): Status {
    return this.#unused();
  }
  override next(): Status {
    if (this.#cursor.next()) return ENTRY;
    return ++this.block < this.#reader.index.partEnd(this.part) ? BLOCKED : END;
  }
  override previous(): Status {
    return this.#unused();
  }
  override async load(): Promise<void> {
    const bytes = await this.#reader.loadAside(this.block);
    this.#cursor.open(bytes, 0, bytes.length);
  }
  override resume(): Status {
    return this.#cursor.seekFirst() ? ENTRY : END;
  }
  override close(): void {}

  #unused(): never {
    assert(false, 'a table is verified from front to back');
  }
}

/**
 * Reads a whole table without caches and calls `visit` for every entry in order. Verifies all checksums, the order of
 * entries, their parts, the filter and the properties.
 *
 * @throws CorruptionError, DiskError.
 */
export async function verifyTable(
  reader: TableReader,
  visit: (entry: Source) => void = () => undefined,
): Promise<void> {
  const { index, info, path } = reader;
  const damage = (block: number, detail: string): CorruptionError =>
    new CorruptionError('table', path, index.blockOffset(block), detail);
  const merge = new Merge(PARTS.map((part) => new PartSource(reader, part)));
  const counts = PARTS.map(() => 0);
  let last: Uint8Array | undefined;
  let lastRevision = 0;
  let entries = 0;
  for (let status = merge.seekFirst(); status !== END;) {
    if (status === BLOCKED) {
      await merge.load();
      status = merge.resume();
      continue;
    }
    const source = merge.current as PartSource;
    const { key, keyStart, keyEnd, revision, kind, part, block } = source;
    const order = last === undefined ? 1 : compareRanges(key, keyStart, keyEnd, last, 0, last.length);
    if (order < 0 || (order === 0 && revision >= lastRevision)) throw damage(block, 'entries out of order');
    if (part !== choosePart(kind, order === 0)) throw damage(block, 'an entry is in the wrong part');
    if (order === 0 && index.skipHistory(block, 1, lastRevision - 1) !== block)
      throw damage(block, 'the index hides a version too early');
    if (order > 0) {
      last = key.slice(keyStart, keyEnd);
      if (!reader.mayHold(hashKey(key, keyStart, keyEnd))) throw damage(block, 'a key is not in the filter');
    }
    if (entries === 0 && compareSourceKey(source, info.smallestKey) !== 0)
      throw damage(block, 'smallest key');
    if (revision < info.revisionMin || revision > info.revisionMax)
      throw damage(block, 'revision out of bounds');
    lastRevision = revision;
    entries++;
    counts[part]++;
    visit(source);
    status = merge.next();
  }
  const end = index.blocks - 1;
  if (entries !== info.entries) throw damage(end, `${entries} entries instead of ${info.entries}`);
  if (PARTS.some((part) => counts[part] !== countEntries(info, part)))
    throw damage(end, 'sizes of the parts');
  if (
    last === undefined ||
    compareRanges(last, 0, last.length, info.largestKey, 0, info.largestKey.length) !== 0
  ) {
    throw damage(end, 'largest key');
  }
}

function compareSourceKey(source: Source, key: Uint8Array): number {
  return compareRanges(source.key, source.keyStart, source.keyEnd, key, 0, key.length);
}
