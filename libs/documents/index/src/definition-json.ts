import { fromHex, toHex } from '@holdfast/io';
import {
  checkFields,
  DefinitionError,
  FUNCTIONS_MAX,
  type IndexCondition,
  type IndexDefinition,
  type IndexFields,
  WILDCARDS_MAX,
} from './definition.ts';
import { PATH_CHARS_MAX, PATH_STEPS_MAX } from './json-path.ts';
import { ORDERED_BYTES_MAX } from './ordered-writer.ts';
import { isTextFunction } from './text-functions.ts';

/**
 * Most intervals of values in a condition, such as the items of `IN`.
 *
 * They are part of the descriptor of each range.
 */
export const CONDITION_SPANS_MAX = 32;
/** Most fields in the condition of a partial index. */
export const CONDITION_PATHS_MAX = 8;

/** A compiled definition, as records and logs store it. It has no text to parse. The bounds of spans are hexadecimal. */
export interface DefinitionJson {
  readonly fields: IndexFields;
  readonly where?: readonly (Omit<IndexCondition[number], 'spans'> & {
    readonly spans: readonly (readonly string[])[];
  })[];
}

/** Definitions with the same meaning have the same JSON. */
export function encodeDefinition({ fields, where }: IndexDefinition): DefinitionJson {
  const tests = where?.map(({ path, spans, collation }) => ({
    path,
    spans: spans.map(({ start, end }) => [toHex(start), toHex(end)]),
    ...(collation === 'time' && { collation }),
  }));
  return {
    fields: fields.map(({ path, steps, functions, descending, collation }) => ({
      path,
      ...(steps && { steps }),
      ...(functions && { functions }),
      descending,
      ...(collation === 'time' && { collation }),
    })),
    ...(tests && { where: tests }),
  };
}

export function decodeDefinition({ fields, where }: DefinitionJson): IndexDefinition {
  const tests = where?.map((test) => ({
    ...test,
    spans: test.spans.map(([start, end]) => ({ start: fromHex(start), end: fromHex(end) })),
  }));
  return { fields, ...(tests && { where: tests }) };
}

/** As {@link decodeDefinition}, for JSON from a connection. @throws DefinitionError */
export function verifyDefinition(json: unknown): IndexDefinition {
  const { fields, where } = toObject(json);
  if (
    !Array.isArray(fields) ||
    !fields.every(isField) ||
    !(where === undefined || isList(where, CONDITION_PATHS_MAX, isTest))
  )
    throw new DefinitionError('the definition of the index is malformed');
  const definition = decodeDefinition(json as DefinitionJson);
  checkFields(definition.fields);
  return definition;
}

function isField(json: unknown): boolean {
  const { steps, functions, descending } = toObject(json);
  if (!isCollatedPath(json) || typeof descending !== 'boolean') return false;
  if (steps === undefined)
    return (
      functions === undefined ||
      isList(functions, FUNCTIONS_MAX, (name) => typeof name === 'string' && isTextFunction(name))
    );
  return (
    functions === undefined &&
    isList(steps, PATH_STEPS_MAX, (step) => step === null || isStep(step)) &&
    steps[0] === null &&
    steps.filter((step) => step === null).length <= WILDCARDS_MAX
  );
}

function isTest(json: unknown): boolean {
  const isBound = (bound: unknown): boolean =>
    typeof bound === 'string' && bound.length <= 2 * ORDERED_BYTES_MAX && /^(?:[\da-f]{2})*$/.test(bound);
  return (
    isCollatedPath(json) &&
    isList(
      toObject(json)['spans'],
      CONDITION_SPANS_MAX,
      (span) => isList(span, 2, isBound) && span.length === 2,
    )
  );
}

function isCollatedPath(json: unknown): boolean {
  const { path, collation = 'time' } = toObject(json);
  return isList(path, PATH_STEPS_MAX, isStep) && collation === 'time';
}

function isStep(step: unknown): boolean {
  return typeof step === 'string'
    ? step.length <= PATH_CHARS_MAX
    : Number.isSafeInteger(step) && Number(step) >= 0;
}

function isList(json: unknown, itemsMax: number, isItem: (item: unknown) => boolean): json is unknown[] {
  return Array.isArray(json) && json.length > 0 && json.length <= itemsMax && json.every(isItem);
}

function toObject(json: unknown): Readonly<Record<string, unknown>> {
  return Object(json) as Readonly<Record<string, unknown>>;
}
