import { type JsonText, type Step, type Value, valueOfJson } from '@holdfast/expression';
import { encodeUtf8 } from '@holdfast/io';
import { findJsonProblem } from '@holdfast/json';
import type { ParsedQuery, Subquery } from '../language/ast.ts';
import type { KeySchema } from '@holdfast/schema';

/** Maximum number of parameters of a statement. */
export const PARAMETERS_MAX = 1024;

/** Bytes that are not a valid request. */
export class QueryRequestError extends Error {
  override readonly name = 'QueryRequestError';
}

/** A place in the documents of a keyspace. */
export interface FieldName {
  readonly keyspace: string;
  readonly steps: readonly Step[];
}

/** A field that a statement expects in stored rows. */
export interface NamedField extends FieldName {
  readonly at: number;
}

/** What the schemas of keyspaces declare about fields. */
export interface FieldTypes {
  /** Whether it has the format `date` or `date-time`. */
  isTime(field: FieldName): boolean;
  /** Whether the schema lists this member of the document. */
  declares(keyspace: string, member: string): boolean;
  /** The key attributes of a table of DynamoDB; undefined for another keyspace. */
  findKey(keyspace: string): KeySchema | undefined;
}

/** What a statement needs besides its text. */
export interface Bindings {
  /** Values of `$1`, `$2` …, each with its JSON, whose spelling of a number an assignment keeps. */
  readonly parameters: readonly { readonly value: Value; readonly text: string }[];
  /** The time of `NOW()`, in milliseconds since 1970. Undefined: the time at which the expression is evaluated. */
  readonly nowMs: number | undefined;
  /** Undefined for a check in advance, which refuses only what no schema could make valid. */
  readonly types: FieldTypes | undefined;
  /** For each subquery that has run, the array of its values, which for EXISTS is `[true]` or `[false]`. */
  readonly results?: ReadonlyMap<Subquery, JsonText>;
}

/** What the first request of a statement has decided about its meaning. Its further pages and its retries are bound with the same. */
export interface PinnedBindings {
  /** The time of `NOW()`, in milliseconds since 1970. */
  readonly nowMs: number;
  /** The fields that are times, from {@link encodeFieldName}. */
  readonly times: readonly string[];
  /** The keyspaces that are tables of DynamoDB, if there are any. */
  readonly tables?: readonly { readonly keyspace: string; readonly key: KeySchema }[] | undefined;
}

export function encodeFieldName({ keyspace, steps }: FieldName): string {
  return JSON.stringify([keyspace, ...steps]);
}

/** The types with which a statement was bound before. */
export function toPinnedTypes(times: PinnedBindings['times'], tables?: PinnedBindings['tables']): FieldTypes {
  const names = new Set(times);
  return {
    isTime: (field) => names.size > 0 && names.has(encodeFieldName(field)),
    declares: () => false,
    findKey: (name) => tables?.find(({ keyspace }) => keyspace === name)?.key,
  };
}

/** @param texts JSON @throws QueryRequestError for a parameter that could not be stored */
export function parseParameters(texts: readonly string[]): Bindings['parameters'] {
  return texts.map((text, i) => ({ text, value: parseValue(text, `the parameter $${i + 1}`) }));
}

/** The number of the first of so many parameters that a text does not use. */
export function findUnusedParameter(
  { parameters }: Pick<ParsedQuery, 'parameters'>,
  given: number,
): number | undefined {
  for (let number = 1; number <= given; number++) if (!parameters.has(number)) return number;
  return undefined;
}

/** @param subject names the value in the error @throws QueryRequestError */
export function parseValue(json: string, subject: string): Value {
  const bytes = encodeUtf8(json);
  const problem = bytes === undefined ? 'it is not UTF-8' : findJsonProblem(bytes);
  if (problem !== undefined) throw new QueryRequestError(`${subject} is not valid JSON: ${problem}`);
  return valueOfJson(json);
}
