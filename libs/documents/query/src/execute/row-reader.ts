import type { Expression, FieldList, Row, RowView, Test, Value } from '@holdfast/expression';
import {
  entriesWithPrefix,
  EntryMaker,
  EntryValue,
  findSpelling,
  formatIndexExpression,
  formatPath,
  type IndexEntry,
  intersectSpans,
  OrderedReader,
} from '@holdfast/index';
import {
  compareBytes,
  concatBytes,
  EMPTY_BYTES,
  isWithin,
  type KeyInterval,
  keySuccessor,
  keyText,
} from '@holdfast/io';
import { INTERSECTION_KEYS_MAX } from '../plan/access-path.ts';
import type { AccessPath, IndexPath, KeyPath, UnionPath } from '../plan/path-types.ts';
import { SORTED_ENTRIES_MAX } from '../plan/single-paths.ts';
import { MergedEntries } from './merged-entries.ts';
import { toEntryKey } from './order-keys.ts';
import { OwnEntries } from './own-entries.ts';
import type { RawFilter } from './raw-filter.ts';
import type { SpanRecorder } from './read-spans.ts';
import type { EntryCursor, RowCursor, Source } from './source.ts';

/** The end of a page. The next page continues after it. It has the same meaning in every partition that uses the same path. */
export interface Position {
  /** Number of the branch of a union, or of the pass over an index. */
  readonly branch: number;
  /** Key of the last row or entry that was read. */
  readonly key: Uint8Array;
}

/** The work of one page and its limits. They apply to the rows that are read, not to those that match. */
export class ReadBudget {
  #rowsMax: number;
  #bytesMax: number;
  entries = 0;
  rows = 0;
  bytes = 0;
  /** Of the `WorkBudget` of all rows. */
  steps = 0;
  /** Those of the rows that were only counted, and not visited. */
  tallied = 0;

  constructor(rowsMax: number, bytesMax: number) {
    this.#rowsMax = rowsMax;
    this.#bytesMax = bytesMax;
  }

  get isSpent(): boolean {
    return this.entries + this.rows >= this.#rowsMax || this.bytes >= this.#bytesMax;
  }

  /** Exempts what has been read so far from the limits. That work has a limit of its own, and has yielded no rows yet. */
  renew(): void {
    this.#rowsMax += this.entries + this.rows;
    this.#bytesMax += this.bytes;
  }

  countRow(row: Row): void {
    this.rows++;
    this.bytes += row.end - row.start;
  }

  /** See `RowTally`. The row that spends the budget is visited, because its key becomes the position. */
  tally(bytes: number): boolean {
    if (this.entries + this.rows + 1 >= this.#rowsMax || this.bytes + bytes >= this.#bytesMax) return false;
    this.rows++;
    this.tallied++;
    this.bytes += bytes;
    return true;
  }

  countEntry(key: Uint8Array): void {
    this.entries++;
    this.bytes += key.length;
  }
}

/** Processes the current row of the view. `pause` stops and returns the position; `end` needs no more rows. */
export type Visit = () => 'next' | 'pause' | 'end';

/** A row that may match. */
interface Candidate {
  readonly key: Uint8Array;
  /** The fields of the statement, if a covering index has them. */
  readonly entry: IndexEntry | undefined;
}

/** Maximum size of the entries that one page sorts by the keys of their rows, in bytes. */
const SORTED_BYTES_MAX = 16 * 1024 * 1024;

/** Most entries that one page sorts if the index was chosen without statistics. Every further page reads them again. */
const GUESSED_ENTRIES_MAX = 5000;

/** Reads the rows of an access path into a view, each row once. */
export class RowReader {
  readonly #source: Source;
  readonly #fields: FieldList;
  readonly #view: RowView;
  readonly #budget: ReadBudget;
  readonly #getTest: (condition: Expression) => Test;
  readonly #rawFilter: RawFilter | undefined;
  readonly #keyTests: readonly Test[];
  readonly #parameters: readonly Value[];
  readonly #recorder: SpanRecorder | undefined;
  /** Rows can be tallied instead of visited. */
  readonly #onlyCounts: boolean;
  /** By {@link IndexPath.among} and the id of the index. */
  readonly #ownEntries = new Map<readonly KeyInterval[], Map<number, OwnEntries>>();
  #branch = 0;

  /** @param getTest compiles the condition of a branch of a union @param rawFilter for all rows */
  constructor(
    source: Source,
    fields: FieldList,
    view: RowView,
    budget: ReadBudget,
    getTest: (condition: Expression) => Test,
    {
      rawFilter,
      recorder,
      onlyCounts = false,
      keyTests = [],
      parameters = [],
    }: {
      /** For the view, which other calls can use between two rows. */
      readonly parameters?: readonly Value[];
      readonly onlyCounts?: boolean;
      /** Parts of the condition that are tested on an entry of an index, before its row is read. */
      readonly keyTests?: readonly Test[];
      readonly rawFilter?: RawFilter | undefined;
      readonly recorder?: SpanRecorder | undefined;
    } = {},
  ) {
    this.#recorder = recorder;
    this.#keyTests = keyTests;
    this.#parameters = parameters;
    this.#onlyCounts = onlyCounts;
    this.#source = source;
    this.#fields = fields;
    this.#view = view;
    this.#budget = budget;
    this.#getTest = getTest;
    this.#rawFilter = rawFilter;
  }

  #rows(start: Uint8Array, end: Uint8Array, reverse: boolean): RowCursor {
    const cursor = this.#source.rows(start, end, reverse);
    return this.#recorder?.rows(cursor, { start, end }, reverse) ?? cursor;
  }

  #entries(path: IndexPath, start: Uint8Array, end: Uint8Array, reverse: boolean): EntryCursor {
    const cursor = this.#visibleEntries(path, start, end, reverse);
    return this.#recorder?.entries(cursor, { index: path.index.id, start, end }, reverse) ?? cursor;
  }

  #visibleEntries(
    { index, among }: IndexPath,
    start: Uint8Array,
    end: Uint8Array,
    reverse: boolean,
  ): EntryCursor {
    if (among === undefined) return this.#source.entries(index.id, start, end, reverse);
    const byIndex = this.#ownEntries.get(among) ?? new Map<number, OwnEntries>();
    const own = byIndex.get(index.id) ?? new OwnEntries(this.#source, index, among);
    this.#ownEntries.set(among, byIndex.set(index.id, own));
    return own.open(start, end, reverse);
  }

  #behind(key: Uint8Array): Position {
    return { branch: this.#branch, key: key.slice() };
  }

  /** Processes a row, or the fields that the view has, and reports the work to the source, also if it exceeds its limit. */
  #process(row: Row | undefined, visit: Visit): ReturnType<Visit> {
    try {
      this.#view.parameters = this.#parameters;
      if (row !== undefined) this.#view.load(row);
      return visit();
    } finally {
      const steps = this.#view.budget.take();
      this.#budget.steps += steps;
      this.#source.charge?.(steps);
    }
  }

  #passesKeyTests(key: Uint8Array): boolean {
    if (this.#keyTests.length === 0) return true;
    this.#view.loadFields(key, []);
    const visit: Visit = () => (this.#keyTests.every((test) => test(this.#view) === true) ? 'next' : 'end');
    return this.#process(undefined, visit) === 'next';
  }

  #pausesAfter(then: ReturnType<Visit>): boolean {
    return then === 'pause' || this.#budget.isSpent || this.#source.isTired === true;
  }

  /**
   * Reads the rows in the order of their keys, whatever the path is. Entries in another order are first sorted by the keys of
   * their rows, as in a bitmap scan of PostgreSQL.
   *
   * @param after only rows with greater keys
   * @param scan the path without an index, for when there are too many entries to sort
   * @returns as {@link read}, but the key is always that of a row
   */
  async readInKeyOrder(
    path: AccessPath,
    after: Uint8Array | undefined,
    visit: Visit,
    scan: () => KeyPath,
  ): Promise<Position | undefined> {
    const from = after && { branch: 0, key: after };
    if (path.kind === 'keys') return this.#readKeys(path, from, visit);
    if (path.kind === 'index' && path.isSortedByKey) {
      const order = { ...path.order, reverse: path.index.fields[path.index.fields.length - 1].descending };
      const entry = after && { branch: 0, key: toEntryKey(path, path.prefixes[0], after) };
      const position = await this.#readIndex({ ...path, order }, entry, visit, () => true, true);
      if (position === undefined) return undefined;
      const reader = new EntryReader(path, this.#fields);
      reader.begin(position.key);
      return this.#behind(reader.rowKey());
    }
    const candidates = await this.#candidates(path, after);
    this.#budget.renew();
    if (candidates === undefined) return this.#readKeys(scan(), from, visit);
    const reader = path.kind === 'index' ? new EntryReader(path, this.#fields) : undefined;
    const names = [...candidates.keys()].sort();
    for (const name of names) {
      const turn = this.#source.yieldTurn?.();
      if (turn !== undefined) await turn;
      const { key, entry } = candidates.get(name) as Candidate;
      let row: Row | undefined;
      if (reader !== undefined && entry !== undefined) {
        reader.begin(entry.key);
        this.#view.loadFields(key, reader.texts(entry.value));
      } else {
        const found = this.#source.row(key);
        row = found instanceof Promise ? await found : found;
        if (row === undefined) continue;
        this.#budget.countRow(row);
      }
      const then = this.#process(row, visit);
      if (then === 'end' || name === names.at(-1)) break;
      if (this.#pausesAfter(then)) return this.#behind(key);
    }
    return undefined;
  }

  /** The rows after a key that a path leads to, by `keyText`; undefined when there is too much to read. */
  async #candidates(
    path: AccessPath,
    after: Uint8Array | undefined,
  ): Promise<ReadonlyMap<string, Candidate> | undefined> {
    const found = new Map<string, Candidate>();
    const among = path.kind === 'intersection' ? await this.#rowKeys(path.parts[0]) : undefined;
    const isCovering = path.kind === 'index' && path.covering;
    const budget = this.#budget;
    const isGuessed = listBranches(path).some((part) => part.kind === 'index' && part.among !== undefined);
    const readsMax = isGuessed ? GUESSED_ENTRIES_MAX : SORTED_ENTRIES_MAX;
    /** Returns whether more may be read. */
    const add = (key: Uint8Array, entry?: IndexEntry): boolean => {
      if (after === undefined || compareBytes(key, after) > 0) {
        const name = keyText(key);
        if (among?.has(name) !== false)
          found.set(name, {
            key: key.slice(),
            entry: entry && { key: entry.key.slice(), value: entry.value.slice() },
          });
      }
      return budget.entries + budget.rows <= readsMax && budget.bytes <= SORTED_BYTES_MAX;
    };
    for (const part of listBranches(path)) {
      const reader = part.kind === 'index' ? new EntryReader(part, this.#fields) : undefined;
      for (const { start, end } of part.spans) {
        const cursor =
          part.kind === 'index' ? this.#entries(part, start, end, false) : this.#rows(start, end, false);
        try {
          while (cursor.next() || (await cursor.load())) {
            if ('row' in cursor) {
              budget.countRow(cursor.row);
              if (!add(cursor.row.key)) return undefined;
            } else if (reader !== undefined) {
              const { key } = cursor;
              budget.countEntry(key);
              reader.begin(key);
              const isComplete = isCovering && cursor.value[0] === EntryValue.complete;
              if (!add(reader.rowKey(), isComplete ? cursor : undefined)) return undefined;
            }
          }
        } finally {
          cursor.close();
        }
      }
    }
    return found;
  }

  /** @returns the position to continue from; undefined after the last row, or when `visit` returned `end` */
  async read(path: AccessPath, from: Position | undefined, visit: Visit): Promise<Position | undefined> {
    switch (path.kind) {
      case 'keys':
        return this.#readKeys(path, from, visit);
      case 'index':
        if (path.passes === undefined) return this.#readIndex(path, from, visit, () => true);
        return this.#readInTurn(
          path.passes.map((spans) => ({ ...path, spans, passes: undefined })),
          from,
          () => visit,
        );
      case 'intersection': {
        const keys = await this.#rowKeys(path.parts[0]);
        const isWanted = (key: Uint8Array): boolean => keys === undefined || keys.has(keyText(key));
        return this.#readIndex(path.parts[1], from, visit, isWanted);
      }
      case 'union':
        return this.#readUnion(path.branches, from, visit);
    }
  }

  #readUnion(
    branches: UnionPath['branches'],
    from: Position | undefined,
    visit: Visit,
  ): Promise<Position | undefined> {
    const tests = branches.map(({ condition }) => this.#getTest(condition));
    // A row belongs to the first branch whose condition it satisfies. Other branches can read it too. One that satisfies none cannot
    // match, but the whole condition has to see it, because it can have a value of the wrong type.
    const visitOnce =
      (branch: number): Visit =>
      () => {
        const first = tests.findIndex((test) => test(this.#view) === true);
        return first === branch || first === -1 ? visit() : 'next';
      };
    return this.#readInTurn(
      branches.map(({ path }) => path),
      from,
      visitOnce,
    );
  }

  /** Reads one path after the other. The position has the number of its path. */
  async #readInTurn(
    paths: readonly (KeyPath | IndexPath)[],
    from: Position | undefined,
    getVisit: (branch: number) => Visit,
  ): Promise<Position | undefined> {
    let hasEnded = false;
    for (let branch = from?.branch ?? 0; branch < paths.length && !hasEnded; branch++) {
      this.#branch = branch;
      const visit = getVisit(branch);
      const position = await this.read(paths[branch], branch === from?.branch ? from : undefined, () => {
        const then = visit();
        hasEnded = then === 'end';
        return then;
      });
      if (position !== undefined) return position;
    }
    return undefined;
  }

  async #readKeys(path: KeyPath, from: Position | undefined, visit: Visit): Promise<Position | undefined> {
    const { reverse } = path.order;
    for (const { start, end } of spansAfter(path.spans, from?.key, reverse)) {
      const cursor = this.#rows(start, end, reverse);
      try {
        for (let isFound = cursor.next(); isFound || (await cursor.load()); isFound = false) {
          const then = this.#visitBatch(cursor, visit);
          if (then === 'end') return undefined;
          if (then === 'pause') return this.#behind(cursor.row.key);
        }
      } finally {
        cursor.close();
      }
    }
    return undefined;
  }

  /** Visits the current row, and those that follow it without a wait. */
  #visitBatch(cursor: RowCursor, visit: Visit): ReturnType<Visit> {
    const budget = this.#budget;
    const rawFilter = this.#rawFilter;
    do {
      const { row } = cursor;
      budget.countRow(row);
      const then = rawFilter === undefined || rawFilter.mayMatch(row) ? this.#process(row, visit) : 'next';
      if (then === 'end') return then;
      if (this.#pausesAfter(then)) return 'pause';
    } while (
      this.#onlyCounts && cursor.nextAfterBatch !== undefined ? cursor.nextAfterBatch(budget) : cursor.next()
    );
    return 'next';
  }

  async #readIndex(
    path: IndexPath,
    from: Position | undefined,
    visit: Visit,
    isWanted: (key: Uint8Array) => boolean,
    isInOrder = path.order.sortedItems > 0,
  ): Promise<Position | undefined> {
    const { covering } = path;
    const reader = new EntryReader(path, this.#fields);
    const isMerged = isInOrder && path.prefixes.length > 1;
    for (const open of isMerged
      ? [() => this.#merge(path, from?.key)]
      : this.#listParts(path, path.spans, from?.key)) {
      const cursor = open();
      try {
        while (cursor.next() || (await cursor.load())) {
          let { key } = cursor;
          this.#budget.countEntry(key);
          reader.begin(key);
          const rowKey = reader.rowKey();
          let then: ReturnType<Visit> = 'next';
          if (isWanted(rowKey)) {
            if (covering && cursor.value[0] === EntryValue.complete) {
              this.#view.loadFields(rowKey, reader.texts(cursor.value));
              then = this.#process(undefined, visit);
            } else if (this.#passesKeyTests(rowKey)) {
              // The bytes of the cursor are valid only until the next await.
              key = key.slice();
              const found = this.#source.row(rowKey.slice());
              const row = found instanceof Promise ? await found : found;
              if (row !== undefined && this.#takes(row, reader, key)) then = this.#process(row, visit);
            }
          }
          if (then === 'end') return undefined;
          if (this.#pausesAfter(then)) return this.#behind(key);
        }
      } finally {
        cursor.close();
      }
    }
    return undefined;
  }

  #listParts(
    path: IndexPath,
    spans: readonly KeyInterval[],
    after: Uint8Array | undefined,
  ): readonly (() => EntryCursor)[] {
    const { reverse } = path.order;
    return spansAfter(spans, after, reverse).map(
      ({ start, end }) =>
        () =>
          this.#entries(path, start, end, reverse),
    );
  }

  /** @param after an entry with any of the prefixes. It stands for the same position after each of them. */
  #merge(path: IndexPath, after: Uint8Array | undefined): EntryCursor {
    const own = after && path.prefixes.find((prefix) => isWithin(entriesWithPrefix(prefix), after));
    const rest = own && after.subarray(own.length);
    const stretches = path.prefixes.map((prefix) => {
      const all = entriesWithPrefix(prefix);
      const spans = path.spans.flatMap((span) => intersectSpans(span, all) ?? []);
      return {
        prefixBytes: prefix.length,
        parts: this.#listParts(path, spans, rest && concatBytes([prefix, rest])),
      };
    });
    return new MergedEntries(stretches, path.order.reverse);
  }

  #takes(row: Row, reader: EntryReader, entryKey: Uint8Array): boolean {
    this.#budget.countRow(row);
    return reader.isFirstEntry(row, entryKey);
  }

  /** Undefined when there are too many keys for memory. Then only the other index is used. */
  async #rowKeys(path: IndexPath): Promise<ReadonlySet<string> | undefined> {
    const keys = new Set<string>();
    const reader = new EntryReader(path, this.#fields);
    for (const { start, end } of path.spans) {
      const cursor = this.#entries(path, start, end, false);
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

/** The paths whose rows together contain those of `path`. */
function listBranches(path: AccessPath): readonly (KeyPath | IndexPath)[] {
  if (path.kind === 'union') return path.branches.map((branch) => branch.path);
  return [path.kind === 'intersection' ? path.parts[1] : path];
}

/** The parts of the spans that follow a key, in reading order. The key comes from a cursor, so it can be anywhere. */
function spansAfter(
  spans: readonly KeyInterval[],
  key: Uint8Array | undefined,
  reverse: boolean,
): readonly KeyInterval[] {
  const ordered = reverse ? spans.toReversed() : spans;
  if (key === undefined) return ordered;
  const next = keySuccessor(key);
  return ordered.flatMap(({ start, end }) => {
    const isBeforeEnd = compareBytes(key, end) < 0;
    if (reverse) return compareBytes(start, key) < 0 ? [{ start, end: isBeforeEnd ? key : end }] : [];
    return isBeforeEnd ? [{ start: compareBytes(start, next) < 0 ? next : start, end }] : [];
  });
}

/** Reads the entries of an index path. */
class EntryReader {
  readonly #path: IndexPath;
  readonly #reader = new OrderedReader();
  readonly #fields: FieldList;
  #maker: EntryMaker | undefined;
  /** For each field of the index, its number in the statement; -1 = not used. */
  #fieldNumbers: readonly number[] | undefined;
  readonly #texts: (string | undefined)[];
  #entry: Uint8Array = EMPTY_BYTES;

  constructor(path: IndexPath, fields: FieldList) {
    this.#path = path;
    this.#fields = fields;
    this.#texts = fields.paths.map(() => undefined);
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

  /** JSON of the fields, by their numbers. @param value of the entry */
  texts(value: Uint8Array): readonly (string | undefined)[] {
    this.#fieldNumbers ??= this.#findFieldNumbers();
    this.#reader.begin(this.#entry, 1);
    for (const [i, { descending }] of this.#path.index.fields.entries()) {
      const number = this.#fieldNumbers[i];
      const spelling = findSpelling(value, i);
      if (number === -1 || spelling !== undefined) this.#reader.skip(descending);
      if (number !== -1) this.#texts[number] = spelling ?? this.#reader.value(descending);
    }
    return this.#texts;
  }

  #findFieldNumbers(): readonly number[] {
    const names = this.#fields.paths.map(formatPath);
    return this.#path.index.fields.map((field) => names.indexOf(formatIndexExpression(field)));
  }

  /** A row with several entries in the spans is processed at its first one only. */
  isFirstEntry(row: Row, entryKey: Uint8Array): boolean {
    const { repeats, spans } = this.#path;
    if (!repeats) return true;
    this.#maker ??= new EntryMaker(this.#path.index);
    return !this.#maker
      .buildEntries(row.key, row.bytes.subarray(row.start, row.end), false)
      .some(
        ({ key }) =>
          compareBytes(key, entryKey) < 0 &&
          spans.some(({ start, end }) => compareBytes(key, start) >= 0 && compareBytes(key, end) < 0),
      );
  }
}
