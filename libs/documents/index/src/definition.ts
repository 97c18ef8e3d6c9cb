import type { KeyInterval } from '@holdfast/io';
import type { Collation } from './collation.ts';
import { formatPath, type JsonPath, parseSteps, type PathStep } from './json-path.ts';
import { isTextFunction, type TextFunction } from './text-functions.ts';

/** Maximum number of fields of one index. */
export const INDEX_FIELDS_MAX = 8;
/** Maximum number of functions around one path. */
export const FUNCTIONS_MAX = 2;
/**
 * Maximum number of `[*]` in one path.
 *
 * Each is a further pass over the array.
 */
export const WILDCARDS_MAX = 2;

/** What an index takes from a document: the value at a path, or one that is computed from it by either steps or functions. */
export interface IndexExpression {
  readonly path: JsonPath;
  /** The rest of the path from its first `[*]` on. The result is an array of everything that it leads to. */
  readonly steps?: readonly PathStep[] | undefined;
  /** The innermost one first. The result is null unless the value is a string. */
  readonly functions?: readonly TextFunction[] | undefined;
}

interface IndexField extends IndexExpression {
  /** In descending order. */
  readonly descending: boolean;
  /** Undefined: `binary`. */
  readonly collation?: Collation | undefined;
}

/** The fields by which an index sorts rows. Rows with equal values are in key order. */
export type IndexFields = readonly IndexField[];

/**
 * Selects the rows of a partial index: each path has a value in one of its spans. The bounds of the spans are not arrays or
 * objects, and are shorter than the values that an index truncates.
 */
export type IndexCondition = readonly {
  readonly path: JsonPath;
  readonly spans: readonly KeyInterval[];
  /** Of the spans. Undefined: `binary`. */
  readonly collation?: Collation | undefined;
}[];

/** Everything that the entries of a row depend on, besides the row. */
export interface IndexDefinition {
  readonly fields: IndexFields;
  /** Undefined: the index has all rows. */
  readonly where?: IndexCondition | undefined;
}

/** A definition that is not valid for an index. */
export class DefinitionError extends Error {
  override readonly name = 'DefinitionError';
}

export function isComputed({ steps, functions }: IndexExpression): boolean {
  return steps !== undefined || functions !== undefined;
}

const TIME_CAST = /(?<=\S) *:: *timestamptz$/i;

/** Parses an expression, which `::timestamptz` can follow. @throws PathError, DefinitionError */
export function parseIndexField(text: string): Omit<IndexField, 'descending'> {
  const written = text.replace(TIME_CAST, '');
  const expression = parseIndexExpression(written);
  if (written === text) return expression;
  if (expression.functions?.at(-1) === 'TIME_MS')
    throw new DefinitionError('TIME_MS is a number, and cannot be cast to a time');
  return { ...expression, collation: 'time' };
}

/** The canonical text, which {@link parseIndexField} accepts. */
export function formatIndexField(field: Omit<IndexField, 'descending'>): string {
  return formatCollated(formatIndexExpression(field), field.collation);
}

/** The text of an expression together with its collation. */
export function formatCollated(text: string, collation: Collation | undefined): string {
  return collation === 'time' ? `${text}::timestamptz` : text;
}

const CALL = /^([A-Za-z_]\w*) *\((.*)\)$/s;

/** Parses `address.zip`, `items[*].sku` or `LOWER(TRIM(email))`. @throws PathError, DefinitionError */
export function parseIndexExpression(text: string): IndexExpression {
  const functions: TextFunction[] = [];
  let rest = text;
  for (let call = CALL.exec(rest); call !== null; call = CALL.exec(rest)) {
    const name = call[1].toUpperCase();
    if (!isTextFunction(name))
      throw new DefinitionError(`an index cannot compute ${name}; it has LOWER, CASEFOLD, TRIM and TIME_MS`);
    if (functions.unshift(name) > FUNCTIONS_MAX)
      throw new DefinitionError(`a field of an index has at most ${FUNCTIONS_MAX} functions`);
    rest = call[2].trim();
  }
  const expression = splitSteps(parseSteps(rest));
  if ((expression.steps ?? []).filter((step) => step === null).length > WILDCARDS_MAX)
    throw new DefinitionError(`a field of an index has [*] at most ${WILDCARDS_MAX} times`);
  if (functions.length === 0) return expression;
  if (expression.steps !== undefined)
    throw new DefinitionError(`${functions[0]} takes a string, and ${rest} is an array`);
  if (functions.slice(0, -1).includes('TIME_MS'))
    throw new DefinitionError(`${functions[1]} takes a string, and TIME_MS is a number`);
  return { ...expression, functions };
}

/** Divides a path at its first `[*]`. */
export function splitSteps(steps: readonly PathStep[]): IndexExpression {
  const first = steps.indexOf(null);
  if (first === -1) return { path: steps as JsonPath };
  return { path: steps.slice(0, first) as JsonPath, steps: steps.slice(first) };
}

/** The canonical text, which {@link parseIndexExpression} accepts. Expressions with the same text have the same value. */
export function formatIndexExpression({ path, steps, functions = [] }: IndexExpression): string {
  const inner = formatPath(steps === undefined ? path : [...path, ...steps]);
  return functions.reduce((text, name) => `${name}(${text})`, inner);
}

/** @throws DefinitionError for no fields, too many fields, or a repeated one */
export function checkFields(fields: IndexFields): void {
  if (fields.length === 0) throw new DefinitionError('an index has at least one field');
  if (fields.length > INDEX_FIELDS_MAX) {
    throw new DefinitionError(`an index has ${fields.length} fields, the limit is ${INDEX_FIELDS_MAX}`);
  }
  const repeated = findRepeated(fields.map(formatIndexExpression));
  if (repeated !== undefined) throw new DefinitionError(`the field ${repeated} stands twice in the index`);
  // So the functions of an index together read no more than the document, and need no pause.
  const operand = findRepeated(fields.flatMap(({ path, functions }) => (functions ? formatPath(path) : [])));
  if (operand !== undefined)
    throw new DefinitionError(`two fields of the index apply functions to ${operand}; only one can`);
}

function findRepeated(names: readonly string[]): string | undefined {
  return names.find((name, i) => names.indexOf(name) < i);
}
