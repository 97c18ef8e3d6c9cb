/**
 * Conditions for the rows that have the unique values of some documents. They can match other rows too. Each is one search of the
 * index, so inside a transaction its check covers only the entries of these values (ADR 0173).
 */
import {
  type Expression,
  literal,
  toInstant,
  UNNEST_VARIABLES,
  type Value,
  valueOfJson,
} from '@holdfast/expression';
import { formatPath, type IndexFields } from '@holdfast/index';
import { castToTime } from '../bind/types.ts';
import type { FieldTypes } from '../bind/bindings.ts';
import { bindCondition } from '../bind/field-condition.ts';
import { QueryError } from '../language/query-error.ts';
import { deriveConstraints, implies } from '../plan/constraints.ts';
import { withTimeCasts } from '../plan/index-condition.ts';
import type { UniqueIndex } from './conflict-target.ts';

/** Limits of one condition, within those of the planner for intervals and for the branches of a union. One row can have more characters. */
const QUERY_MAX = { combinations: 500, blocks: 50, chars: 64 * 1024 };
/** A character of a condition costs as much as so many of a value. */
const CONDITION_WEIGHT = 8;

/** For each field of an index, the JSON texts of the value of a document, or of its elements. */
export type Operands = readonly (readonly string[])[];

type Field = IndexFields[number];

/** For each field, some values. A search finds all their combinations. */
interface Block {
  readonly values: readonly Set<string>[];
  /** The number of the combinations that rows have. */
  wanted: number;
  chars: number;
}

export function listHolderConditions(index: UniqueIndex, rows: readonly Operands[]): readonly Expression[] {
  const partial = rows.length === 0 ? [] : bindPartialCondition(index);
  const { fields, whereText = '' } = index;
  return toQueries(toBlocks(rows), whereText.length).flatMap((blocks) => {
    const tests = blocks.map((block) =>
      fields.map((field, i) => {
        const values = Array.from(block.values[i], (text) => valueOfJson(text));
        return { whole: testWhole(field, values), elements: testElements(field, values) };
      }),
    );
    // A search can look at the elements of one field. So there is one for each field that can be the first array, and one for none.
    return [...fields.keys(), fields.length].flatMap((first) => {
      const branches = tests.flatMap((ofFields) => {
        const parts = ofFields.map(({ whole, elements }, i) =>
          i < first ? whole : i === first ? elements : [...whole, ...elements],
        );
        return parts.some(({ length }) => length === 0)
          ? []
          : join('and', [...partial, ...parts.map((part) => join('or', part))]);
      });
      return branches.length === 0 ? [] : join('or', branches);
    });
  });
}

/** Rows share a block as long as at least half of its combinations are wanted. */
function toBlocks(rows: readonly Operands[]): readonly Block[] {
  const blocks: Block[] = [];
  for (const row of sortByCommonField(rows)) {
    const wanted = multiply(row.map(({ length }) => length));
    const chars = row.flat().reduce((sum, { length }) => sum + length, 0);
    const last = blocks.at(-1);
    const joined = multiply(
      last?.values.map((known, i) => known.size + row[i].filter((text) => !known.has(text)).length) ?? [],
    );
    if (
      last === undefined ||
      joined > Math.min(QUERY_MAX.combinations, 2 * (last.wanted + wanted)) ||
      last.chars + chars > QUERY_MAX.chars
    ) {
      blocks.push({ values: row.map((texts) => new Set(texts)), wanted, chars });
      continue;
    }
    for (const [i, texts] of row.entries()) for (const text of texts) last.values[i].add(text);
    last.wanted += wanted;
    last.chars += chars;
  }
  return blocks;
}

/** By the field with the fewest different values, such as a tenant. */
function sortByCommonField(rows: readonly Operands[]): readonly Operands[] {
  const counts = rows.at(0)?.map((_, i) => new Set(rows.map((row) => row[i][0])).size) ?? [];
  const field = counts.indexOf(Math.min(...counts));
  return [...Map.groupBy(rows, (row) => row[field][0]).values()].flat();
}

/** @param sharedChars those of the condition of the index, which each block repeats */
function toQueries(blocks: readonly Block[], sharedChars: number): readonly (readonly Block[])[] {
  const queries: Block[][] = [];
  let [combinations, chars] = [0, 0];
  for (const block of blocks) {
    const own = [
      multiply(block.values.map(({ size }) => size)),
      block.chars + CONDITION_WEIGHT * sharedChars,
    ];
    [combinations, chars] = [combinations + own[0], chars + own[1]];
    const last = queries.at(-1);
    const fits = combinations <= QUERY_MAX.combinations && chars <= QUERY_MAX.chars;
    if (last !== undefined && last.length < QUERY_MAX.blocks && fits) last.push(block);
    else [queries[queries.length], [combinations, chars]] = [[block], own];
  }
  return queries;
}

function multiply(numbers: readonly number[]): number {
  return numbers.reduce((product, one) => product * one, 1);
}

/** Alternatives; none if the field is always an array. */
function testWhole(field: Field, values: readonly Value[]): readonly Expression[] {
  return field.steps === undefined ? testValue(toExpression(field), field, values) : [];
}

/** Alternatives; none if the field is never an array. */
function testElements(field: Field, values: readonly Value[]): readonly Expression[] {
  if (field.functions !== undefined) return [];
  const element = { at: 0, variable: UNNEST_VARIABLES, name: 'element' };
  const condition = join('or', testValue({ kind: 'variable', ...element }, field, values));
  return [{ kind: 'quantifier', ...element, isEvery: false, array: toExpression(field), condition }];
}

/** In an index of times, the values that are no times are compared as they are. */
function testValue(
  operand: Expression,
  { collation }: Field,
  values: readonly Value[],
): readonly Expression[] {
  const isTime = (value: Value): boolean => collation === 'time' && toInstant(value) !== undefined;
  return Array.from(Map.groupBy(values, isTime), ([areTimes, some]): Expression => {
    const type = areTimes ? 'time' : undefined;
    const items = some.map((value) => literal(0, value, type));
    return { kind: 'in', at: 0, operand: areTimes ? castToTime(operand) : operand, items };
  });
}

function toExpression({ path, steps, functions = [] }: Field): Expression {
  const root: Expression = { kind: 'path', at: 0, path };
  if (steps !== undefined) return { kind: 'member', at: 0, operand: root, steps };
  return functions.reduce<Expression>(
    (inner, name) => ({ kind: 'call', at: 0, name, operands: [inner] }),
    root,
  );
}

function join(kind: 'and' | 'or', operands: readonly Expression[]): Expression {
  return operands.length === 1 ? operands[0] : { kind, at: 0, operands };
}

/** With the types that the index was created with. Without its condition, the ranges find the same rows by a scan. */
function bindPartialCondition({ where = [], whereText }: UniqueIndex): readonly Expression[] {
  if (whereText === undefined) return [];
  const times = new Set(
    where.flatMap(({ path, collation }) => (collation === 'time' ? formatPath(path) : [])),
  );
  const types: FieldTypes = {
    findType: ({ steps }) => (times.has(formatPath(steps)) ? 'time' : undefined),
    declares: () => false,
    isAccepted: () => true,
    findKey: () => undefined,
  };
  try {
    const condition = withTimeCasts(bindCondition({ text: whereText, parameters: [] }, '', types).expression);
    return implies(deriveConstraints(condition), where) ? [condition] : [];
  } catch (error) {
    if (error instanceof QueryError) return [];
    throw error;
  }
}
