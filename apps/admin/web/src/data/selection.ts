/** Which rows the data view shows, and the statement that finds them. */
import type { PlanStep } from '@holdfast/client';
import { sqlColumn, sqlName, sqlPath } from '../query/sql-names.ts';
import { type FieldType, findType } from './fields.ts';

/** The id of a column: `_key`, `_value`, `_expires_at`, or a dot and the name of a field. */
export type ColumnId = string;

export function toColumnId(field: string): ColumnId {
  return `.${field}`;
}

export function nameColumn(id: ColumnId): string {
  return id.replace(/^\./, '');
}

const COMPARISONS = ['=', '<>', '<', '<=', '>', '>='] as const;
const OPERATORS = [
  ...COMPARISONS,
  'contains',
  'starts with',
  'has element',
  'is null',
  'is not null',
] as const;
export type Operator = (typeof OPERATORS)[number];

/** The operand is the JSON of a string, a number or a boolean. */
export type Filter = readonly [column: ColumnId, operator: Operator, operand: string];

export interface Selection {
  readonly keyspace: string;
  readonly prefix: string;
  readonly filters: readonly Filter[];
  readonly sort: ColumnId;
  readonly isDescending: boolean;
}

const LITERAL = /^(?:-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false)$/;
const STRING = /^"(?:[^"\\\p{Cc}]|[\x7f-\x9f]|\\["\\/bfnrt]|\\u[\da-fA-F]{4})*"$/u;

export function takesOperand(operator: Operator): boolean {
  return !operator.startsWith('is ');
}

/** The operators that can match a value of a type. A column with several types has them all. */
export function listOperators(type: FieldType | undefined): readonly Operator[] {
  const ofType: Readonly<Record<FieldType, readonly Operator[]>> = {
    string: [...COMPARISONS, 'contains', 'starts with'],
    number: COMPARISONS,
    boolean: ['=', '<>'],
    json: ['has element'],
  };
  return type === undefined ? OPERATORS : [...ofType[type], 'is null', 'is not null'];
}

/**
 * Comparisons do not convert types, so the text gets that of its column. Quotes make it a string in any other column.
 *
 * @returns undefined if the text is no value of a column of numbers or booleans
 */
export function toOperand(text: string, operator: Operator, type: FieldType | undefined): string | undefined {
  const trimmed = text.trim();
  if (type === 'string' || operator === 'contains' || operator === 'starts with' || !takesOperand(operator))
    return JSON.stringify(text);
  if (STRING.test(trimmed)) return trimmed;
  if (type === 'number' || type === 'boolean')
    return LITERAL.test(trimmed) && findType(trimmed) === type ? trimmed : undefined;
  return LITERAL.test(trimmed) ? trimmed : JSON.stringify(text);
}

/** Filters come from the address of the page, so whatever is not one is left out. */
export function parseFilters(text: string | null): readonly Filter[] {
  const isFilter = (one: unknown): one is Filter =>
    Array.isArray(one) &&
    one.length === 3 &&
    one.every((part) => typeof part === 'string') &&
    OPERATORS.some((operator) => operator === one[1]) &&
    (LITERAL.test(one[2]) || STRING.test(one[2]));
  try {
    return (JSON.parse(text ?? '[]') as unknown[]).filter(isFilter);
  } catch {
    return [];
  }
}

/** A listing shows more than a statement, and works in every keyspace, so it is used wherever it can be. */
export function needsStatement({ filters, sort }: Selection): boolean {
  return filters.length > 0 || sort !== '_key';
}

export function toStatement(
  { keyspace, prefix, filters, sort, isDescending }: Selection,
  columns?: readonly string[],
): string {
  const toPath = (id: ColumnId): string =>
    ['_key', '_value', '_expires_at'].includes(id)
      ? sqlColumn(id, keyspace)
      : sqlPath(nameColumn(id), keyspace);
  const all: readonly Filter[] =
    prefix === '' ? filters : [['_key', 'starts with', JSON.stringify(prefix)], ...filters];
  const conditions = all.map(([column, operator, operand]) => toCondition(toPath(column), operator, operand));
  const where = conditions.length === 0 ? '' : ` WHERE ${conditions.join(' AND ')}`;
  const order =
    sort === '_key' && !isDescending ? '' : ` ORDER BY ${toPath(sort)}${isDescending ? ' DESC' : ''}`;
  const items = columns?.map((column) => sqlColumn(column, keyspace)).join(', ') ?? '*';
  return `SELECT ${items} FROM ${sqlName(keyspace)}${where}${order}`;
}

function toCondition(path: string, operator: Operator, operand: string): string {
  const quote = (text: string): string => `'${text.replaceAll("'", "''")}'`;
  const text = operand.startsWith('"') ? (JSON.parse(operand) as string) : operand;
  const literal = operand.startsWith('"') ? quote(text) : operand;
  const pattern = text.replaceAll(/[\\%_]/g, String.raw`\$&`);
  if (operator === 'contains') return `${path} ILIKE ${quote(`%${pattern}%`)}`;
  if (operator === 'starts with') return `${path} LIKE ${quote(`${pattern}%`)}`;
  if (operator === 'has element') return `${literal} IN ${path}`;
  return takesOperand(operator) ? `${path} ${operator} ${literal}` : `${path} ${operator.toUpperCase()}`;
}

export interface Cost {
  readonly text: string;
  /** An index would make it cheaper. */
  readonly lacksIndex: boolean;
}

/** What a plan costs, for the user. @param rows those of the keyspace, such as `about 1,200 rows` */
export function describeCost(
  plan: PlanStep,
  { filters }: Selection,
  rows: string | undefined,
): Cost | undefined {
  const flatten = (step: PlanStep): readonly PlanStep[] => [step, ...(step.from ?? []).flatMap(flatten)];
  const steps = flatten(plan);
  const has = (name: string): boolean => steps.some(({ step }) => step === name);
  const index = steps.find(({ step }) => step.endsWith('index'))?.detail?.split(' ')[0];
  const whole = rows === undefined ? 'the whole keyspace' : `the whole keyspace (${rows})`;
  const scope = has('full scan') ? whole : 'all rows in the range of keys';
  if (index !== undefined && !has('full scan')) {
    const text = has('sort')
      ? `The index ${index} finds these rows, but all of them are read to sort them.`
      : `Uses the index ${index}.`;
    return { text, lacksIndex: has('sort') };
  }
  if (has('sort')) return { text: `No index is used, so sorting reads ${scope}.`, lacksIndex: true };
  if (filters.every(([column]) => column === '_key') && !has('full scan')) return undefined;
  return { text: `No index is used, so filling a page can read ${scope}.`, lacksIndex: true };
}
