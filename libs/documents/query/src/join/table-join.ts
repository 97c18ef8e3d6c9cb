import {
  type Compiler,
  CostError,
  type Evaluate,
  GroupKeyMap,
  isArray,
  isNull,
  type Pacing,
  type Test,
  toGroupKey,
  toJsonText,
  visitElements,
} from '@holdfast/expression';
import { decodeUtf8 } from '@holdfast/io';
import type { GroupMemory } from '../execute/group-memory.ts';
import { type CheckedSide, findMismatch } from '../plan/join-mismatch.ts';
import type { JoinStep, KeyspaceStep } from '../plan/join-plan.ts';
import { extendRow, type JoinedRow, JoinedView, type Origin } from './joined-row.ts';

/** Most rows whose matches are looked up together. An index is searched for up to 1,000 values. */
export const JOIN_BATCH_ROWS_MAX = 250;
/**
 * Most characters of the values by which one row is joined.
 *
 * The same limit applies to all values that are looked up together.
 */
const LOOKUP_CHARS_MAX = 128 * 1024;
/**
 * Most characters of the matches of one row in a join.
 *
 * The same limit applies to all matches that are in memory for one joined keyspace.
 */
const MATCHES_CHARS_MAX = 16 * 1024 * 1024;
/** The memory of a match besides its text, in characters. */
const MATCH_CHARS = 64;

/** The matches of earlier batches are kept up to this many characters, so that a frequent value is looked up once. */
const KNOWN_CHARS_MAX = 1024 * 1024;

export interface JoinContext {
  readonly pacing: Pacing;
  readonly memory: GroupMemory;
  /**
   * The rows of a joined keyspace whose searched fields have some of these values, in key order.
   *
   * @param values for each equality, a JSON array
   * @param mismatchOf see `TableBindings`
   */
  lookUp(table: number, values: readonly string[], mismatchOf?: number): AsyncIterable<readonly string[]>;
  /** The most values that an index of the keyspace is searched for at once. */
  valuesMax(table: number): number;
}

/** The values of the equalities of a join in one row. */
interface Probe {
  /** Equal for rows that satisfy the equalities. */
  readonly key: string;
  readonly values: readonly string[];
}

interface Expressions {
  readonly on: Test | undefined;
  /** The outer sides of the equalities, or the array of UNNEST. */
  readonly outer: readonly Evaluate[];
  readonly inner: readonly Evaluate[];
  /** By equality. Each throws `MismatchError` for a row in which the inner side has a value of the wrong type. */
  readonly innerChecks: readonly (Evaluate | undefined)[];
}

/** Joins one further table to rows, and keeps their order. */
export class TableJoin {
  readonly #step: JoinStep;
  readonly #table: number;
  readonly #context: JoinContext;
  readonly #view: JoinedView<Expressions>;
  /** Halved whenever a lookup is too large. */
  #lookupRows: number;
  /** The matches of earlier probes, by their keys. */

  #known = new GroupKeyMap<readonly string[]>();
  #knownChars = 0;
  #isInnerChecked = false;

  constructor(step: JoinStep, table: number, context: JoinContext) {
    this.#step = step;
    this.#table = table;
    this.#context = context;
    const isUnnest = step.kind === 'unnest';

    this.#lookupRows = isUnnest
      ? JOIN_BATCH_ROWS_MAX
      : Math.min(JOIN_BATCH_ROWS_MAX, context.valuesMax(table));
    this.#view = new JoinedView(context.pacing, (compiler) => ({
      on: step.on && compiler.test(step.on),
      outer: isUnnest
        ? [compiler.value(step.array)]
        : step.equalities.map((equality) => compileOuter(compiler, equality)),
      innerChecks: isUnnest
        ? []
        : step.equalities.map(({ checkedInner }) => checkedInner && compileCheck(compiler, checkedInner)),
      inner: isUnnest ? [] : step.equalities.map(({ inner }) => compiler.operand(inner)),
    }));
  }

  /** Yields the joined rows in batches. @throws CostError, and errors of the context */
  async *join(rows: readonly JoinedRow[]): AsyncGenerator<readonly JoinedRow[], void, undefined> {
    const step = this.#step;
    const { pacing } = this.#context;
    const { on } = this.#view.compiled;
    let batch: JoinedRow[] = [];
    for await (const [row, matches] of step.kind === 'unnest'
      ? this.#elements(rows)
      : this.#matches(step, rows)) {
      let hasMatch = false;
      for (const match of matches) {
        if (pacing.isOver) await pacing.wait();
        const joined = extendRow(row, step.name, match);
        if (on !== undefined && this.#view.evaluate(joined, on) !== true) continue;
        hasMatch = true;
        if (batch.push(joined) < JOIN_BATCH_ROWS_MAX) continue;
        yield batch;
        batch = [];
      }
      if (!hasMatch && step.kind === 'keyspace' && step.isOptional) batch.push(row);
    }
    if (batch.length > 0) yield batch;
  }

  release(): void {
    this.#context.memory.release(this);
  }

  async *#elements(rows: readonly JoinedRow[]): AsyncGenerator<readonly [JoinedRow, readonly string[]]> {
    const { pacing } = this.#context;
    for (const row of rows) {
      if (pacing.isOver) await pacing.wait();
      const elements: string[] = [];
      this.#view.evaluate(row, (view) => {
        const array = this.#view.compiled.outer[0](view);
        if (isArray(array))
          visitElements(array, view.budget, (_, json) => elements.push(decodeUtf8(json) ?? 'null') > 0);
      });
      yield [row, elements];
    }
  }

  async *#matches(
    step: KeyspaceStep,
    rows: readonly JoinedRow[],
  ): AsyncGenerator<readonly [JoinedRow, readonly string[]]> {
    const { pacing } = this.#context;
    for (let start = 0; start < rows.length;) {
      const probes: (Probe | undefined)[] = [];
      for (let chars = 0; probes.length < this.#lookupRows && start + probes.length < rows.length;) {
        if (pacing.isOver) await pacing.wait();
        const probe = this.#probe(rows[start + probes.length], this.#view.compiled.outer);
        chars += probe?.values.reduce((sum, { length }) => sum + length, 0) ?? 0;
        if (chars <= LOOKUP_CHARS_MAX) probes.push(probe);
        else if (probes.length > 0) break;
        else
          throw new CostError(
            `a row is joined by a value of more than ${LOOKUP_CHARS_MAX} characters: join by a shorter one`,
          );
      }
      if (this.#knownChars > KNOWN_CHARS_MAX) [this.#known, this.#knownChars] = [new GroupKeyMap(), 0];
      const unknown = probes
        .filter((probe) => probe !== undefined)
        .filter(({ key }) => this.#known.get(key) === undefined);
      const found = await this.#lookUp(step, unknown, rows[start]);
      if (found === undefined) {
        this.#lookupRows = Math.ceil(probes.length / 2);
        continue;
      }
      for (const probe of probes)
        yield [rows[start++], probe === undefined ? [] : this.#remember(probe.key, found)];
    }
  }

  #remember(key: string, found: GroupKeyMap<string[]>): readonly string[] {
    return this.#known.getOrInsert(key, () => {
      const matches = found.get(key) ?? [];
      this.#knownChars += matches.reduce(
        (sum, { length }) => sum + MATCH_CHARS + length,
        MATCH_CHARS + key.length,
      );
      return matches;
    });
  }

  /** The matches by the keys of their probes; undefined when they are too large together. */
  async #lookUp(
    step: KeyspaceStep,
    probes: readonly Probe[],
    { origin }: JoinedRow,
  ): Promise<GroupKeyMap<string[]> | undefined> {
    const { pacing, memory } = this.#context;
    const found = new GroupKeyMap<string[]>();
    if (probes.length === 0) return found;
    const lists = step.equalities.map(
      (_, i) => `[${[...new Set(probes.map(({ values }) => values[i]))].join()}]`,
    );
    await this.#checkInner(step, lists, origin);
    let chars = 0;
    for await (const page of this.#context.lookUp(this.#table, lists)) {
      for (const json of page) {
        if (pacing.isOver) await pacing.wait();
        const probe = this.#probe(
          extendRow({ origin, members: '' }, step.name, json),
          this.#view.compiled.inner,
        );
        if (probe !== undefined) found.getOrInsert(probe.key, () => []).push(json);
        chars += MATCH_CHARS + json.length;
      }
      if (chars <= MATCHES_CHARS_MAX) memory.resize(this, this.#knownChars + chars);
      else if (probes.some(({ key }) => key !== probes[0].key)) return undefined;
      else {
        const advice = `put ${step.keyspace} first in FROM, or select fewer of its fields`;
        throw new CostError(
          `the rows that are joined to one row have more than ${MATCHES_CHARS_MAX} characters: ${advice}`,
        );
      }
    }
    return found;
  }

  /** A lookup skips the rows whose values have the wrong type, so they are searched for separately. @throws MismatchError */
  async #checkInner(step: KeyspaceStep, lists: readonly string[], origin: Origin): Promise<void> {
    if (this.#isInnerChecked) return;
    for (const [i, check] of this.#view.compiled.innerChecks.entries()) {
      if (check === undefined) continue;
      for await (const page of this.#context.lookUp(this.#table, lists, i))
        for (const json of page)
          this.#view.evaluate(extendRow({ origin, members: '' }, step.name, json), check);
    }
    // With further equalities, the search depends on their values.
    this.#isInnerChecked = lists.length === 1;
  }

  /** Undefined when a value is NULL, which equals nothing. */
  #probe(row: JoinedRow, sides: readonly Evaluate[]): Probe | undefined {
    return this.#view.evaluate(row, (view) => {
      const values = sides.map((side) => side(view));
      if (values.some(isNull)) return undefined;
      const key = values.map((value) => toGroupKey(value ?? null, 'binary', view.budget)).join('');
      return { key, values: values.map((value) => toJsonText(value) ?? 'null') };
    });
  }
}

function compileOuter(
  compiler: Compiler,
  { outer, checkedOuter }: KeyspaceStep['equalities'][number],
): Evaluate {
  const evaluate = compiler.operand(outer);
  if (checkedOuter === undefined) return evaluate;
  const check = compileCheck(compiler, checkedOuter);
  return (view) => {
    const value = evaluate(view);
    // Keys and times are strings.
    if (typeof value !== 'string') check(view);
    return value;
  };
}

function compileCheck(compiler: Compiler, side: CheckedSide): Evaluate {
  const evaluate = compiler.value(side.operand);
  return (view) => {
    const mismatch = findMismatch(side, evaluate(view));
    if (mismatch === undefined) return undefined;
    throw mismatch;
  };
}
