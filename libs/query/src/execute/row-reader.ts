import { compareBytes, concatBytes, EMPTY_BYTES, type KeyInterval, keyText } from '@holdfast/io';
import { EntryMaker, EntryValue, formatPath, intersectSpans, OrderedReader } from '@holdfast/index';
import type { Test } from '../evaluate/compiler.ts';
import type { RawFilter } from '../evaluate/raw-filter.ts';
import type { FieldList, Row, RowView } from '../evaluate/row-view.ts';
import { type AccessPath, type IndexPath, INTERSECTION_KEYS_MAX, type KeyPath } from '../plan/access-path.ts';
import type { Source } from './source.ts';

/** The end of a page. The next page continues after it. */
export interface Position {
  /** Number of the branch of a union. */
  readonly branch: number;
  /** Number of the span in the access path, in reading order. */
  readonly span: number;
  /** Key of the last row or entry that was read. */
  readonly key: Uint8Array;
}

/** The work of one page and its limits. They apply to the rows that are read, not to those that match. */
export class ReadBudget {
  readonly #rowsMax: number;
  readonly #bytesMax: number;
  entries = 0;
  rows = 0;
  bytes = 0;

  constructor(rowsMax: number, bytesMax: number) {
    this.#rowsMax = rowsMax;
    this.#bytesMax = bytesMax;
  }

  get isSpent(): boolean {
    return this.entries + this.rows >= this.#rowsMax || this.bytes >= this.#bytesMax;
  }

  countRow(row: Row): void {
    this.rows++;
    this.bytes += row.end - row.start;
  }

  countEntry(key: Uint8Array): void {
    this.entries++;
    this.bytes += key.length;
  }
}

/** Processes the current row of the view. `pause` stops and returns the position; `end` needs no more rows. */
export type Visit = () => 'next' | 'pause' | 'end';

/** Reads the rows of an access path into a view, each row once. */
export class RowReader {
  readonly #source: Source;
  readonly #fields: FieldList;
  readonly #view: RowView;
  readonly #budget: ReadBudget;
  readonly #testOf: (branch: number) => Test;
  readonly #rawFilter: RawFilter | undefined;
  #branch = 0;

  /** @param testOf the condition of a branch of a union @param rawFilter for all rows */
  constructor(
    source: Source,
    fields: FieldList,
    view: RowView,
    budget: ReadBudget,
    testOf: (branch: number) => Test,
    rawFilter?: RawFilter,
  ) {
    this.#source = source;
    this.#fields = fields;
    this.#view = view;
    this.#budget = budget;
    this.#testOf = testOf;
    this.#rawFilter = rawFilter;
  }

  #behind(span: number, key: Uint8Array): Position {
    return { branch: this.#branch, span, key: key.slice() };
  }

  /** @returns the position to continue from; undefined after the last row, or when `visit` returned `end` */
  async read(path: AccessPath, from: Position | undefined, visit: Visit): Promise<Position | undefined> {
    switch (path.kind) {
      case 'keys':
        return this.#readKeys(path, from, visit);
      case 'index':
        return this.#readIndex(path, from, visit, () => true);
      case 'intersection': {
        const keys = await this.#rowKeys(path.parts[0]);
        const isWanted = (key: Uint8Array): boolean => keys === undefined || keys.has(keyText(key));
        return this.#readIndex(path.parts[1], from, visit, isWanted);
      }
      case 'union':
        return this.#readUnion(path.branches, from, visit);
    }
  }

  async #readUnion(
    branches: readonly { readonly path: KeyPath | IndexPath }[],
    from: Position | undefined,
    visit: Visit,
  ): Promise<Position | undefined> {
    let hasEnded = false;
    for (let branch = from?.branch ?? 0; branch < branches.length; branch++) {
      this.#branch = branch;
      const earlier = branches.slice(0, branch).map((_, i) => this.#testOf(i));
      const visitOnce: Visit = () => {
        if (earlier.some((test) => test(this.#view) === true)) return 'next';
        const then = visit();
        hasEnded = then === 'end';
        return then;
      };
      const start = branch === from?.branch ? from : undefined;
      const position = await this.read(branches[branch].path, start, visitOnce);
      if (hasEnded) return undefined;
      if (position !== undefined) return position;
    }
    return undefined;
  }

  async #readKeys(path: KeyPath, from: Position | undefined, visit: Visit): Promise<Position | undefined> {
    const spans = path.order.reverse ? path.spans.toReversed() : path.spans;
    for (let span = from?.span ?? 0; span < spans.length; span++) {
      const { start, end } = rest(
        spans[span],
        span === from?.span ? from.key : undefined,
        path.order.reverse,
      );
      const cursor = this.#source.rows(start, end, path.order.reverse);
      try {
        while (cursor.next() || (await cursor.load())) {
          const { row } = cursor;
          this.#budget.countRow(row);
          let then: ReturnType<Visit> = 'next';
          if (this.#rawFilter === undefined || this.#rawFilter.mayMatch(row)) {
            this.#view.load(row);
            then = visit();
          }
          if (then === 'end') return undefined;
          if (then === 'pause' || this.#budget.isSpent || this.#source.isTired === true)
            return this.#behind(span, row.key);
        }
      } finally {
        cursor.close();
      }
    }
    return undefined;
  }

  async #readIndex(
    path: IndexPath,
    from: Position | undefined,
    visit: Visit,
    isWanted: (key: Uint8Array) => boolean,
  ): Promise<Position | undefined> {
    const { index, covering } = path;
    const { reverse } = path.order;
    const spans = reverse ? path.spans.toReversed() : path.spans;
    const reader = new EntryReader(path, this.#fields);
    for (let span = from?.span ?? 0; span < spans.length; span++) {
      const { start, end } = rest(spans[span], span === from?.span ? from.key : undefined, reverse);
      const cursor = this.#source.entries(index.id, start, end, reverse);
      try {
        while (cursor.next() || (await cursor.load())) {
          let { key } = cursor;
          this.#budget.countEntry(key);
          reader.begin(key);
          const rowKey = reader.rowKey();
          let then: ReturnType<Visit> = 'next';
          if (isWanted(rowKey)) {
            if (covering && cursor.value[0] === EntryValue.complete) {
              this.#view.loadFields(rowKey, reader.texts());
              then = visit();
            } else {
              // The bytes of the cursor are valid only until the next await.
              key = key.slice();
              const found = this.#source.row(rowKey.slice());
              const row = found instanceof Promise ? await found : found;
              if (row !== undefined && this.#takes(row, reader, key)) then = visit();
            }
          }
          if (then === 'end') return undefined;
          if (then === 'pause' || this.#budget.isSpent || this.#source.isTired === true)
            return this.#behind(span, key);
        }
      } finally {
        cursor.close();
      }
    }
    return undefined;
  }

  #takes(row: Row, reader: EntryReader, entryKey: Uint8Array): boolean {
    this.#budget.countRow(row);
    if (!reader.isFirstOf(row, entryKey)) return false;
    this.#view.load(row);
    return true;
  }

  /** Undefined when there are too many keys for memory. Then only the other index is used. */
  async #rowKeys(path: IndexPath): Promise<ReadonlySet<string> | undefined> {
    const keys = new Set<string>();
    const reader = new EntryReader(path, this.#fields);
    for (const { start, end } of path.spans) {
      const cursor = this.#source.entries(path.index.id, start, end, false);
      try {
        while (cursor.next() || (await cursor.load())) {
          this.#budget.countEntry(cursor.key);
          reader.begin(cursor.key);
          keys.add(keyText(reader.rowKey()));
          if (keys.size > INTERSECTION_KEYS_MAX) return undefined;
        }
      } finally {
        cursor.close();
      }
    }
    return keys;
  }
}

/** The part of a span after a key. The key comes from a cursor, so it can be outside of the span. */
function rest(span: KeyInterval, key: Uint8Array | undefined, reverse: boolean): KeyInterval {
  if (key === undefined) return span;
  const behind = reverse
    ? { start: EMPTY_BYTES, end: key }
    : { start: concatBytes([key, Uint8Array.of(0)]), end: span.end };
  return intersectSpans(span, behind) ?? { start: span.start, end: span.start };
}

/** Reads the entries of an index path. */
class EntryReader {
  readonly #path: IndexPath;
  readonly #reader = new OrderedReader();
  readonly #maker: EntryMaker;
  /** For each field of the index, its number in the statement; -1 = not used. */
  readonly #fieldNumbers: readonly number[];
  readonly #texts: (string | undefined)[];
  #entry: Uint8Array = EMPTY_BYTES;

  constructor(path: IndexPath, fields: FieldList) {
    this.#path = path;
    this.#maker = new EntryMaker(path.index.fields);
    const names = fields.paths.map(formatPath);
    this.#fieldNumbers = path.index.fields.map((field) => names.indexOf(formatPath(field.path)));
    this.#texts = names.map(() => undefined);
  }

  begin(entry: Uint8Array): void {
    this.#entry = entry;
  }

  rowKey(): Uint8Array {
    const { fields } = this.#path.index;
    this.#reader.begin(this.#entry, 1);
    for (const { descending } of fields) this.#reader.skip(descending);
    return this.#reader.rowKey(fields[fields.length - 1].descending);
  }

  /** JSON of the fields, by their numbers. */
  texts(): readonly (string | undefined)[] {
    this.#reader.begin(this.#entry, 1);
    for (const [i, { descending }] of this.#path.index.fields.entries()) {
      const number = this.#fieldNumbers[i];
      if (number === -1) this.#reader.skip(descending);
      else this.#texts[number] = this.#reader.value(descending);
    }
    return this.#texts;
  }

  /** A row with several entries in the spans is processed at its first one only. */
  isFirstOf(row: Row, entryKey: Uint8Array): boolean {
    const { repeats, spans } = this.#path;
    if (!repeats) return true;
    return !this.#maker
      .entriesOf(row.key, row.bytes.subarray(row.start, row.end), false)
      .some(
        ({ key }) =>
          compareBytes(key, entryKey) < 0 &&
          spans.some(({ start, end }) => compareBytes(key, start) >= 0 && compareBytes(key, end) < 0),
      );
  }
}
