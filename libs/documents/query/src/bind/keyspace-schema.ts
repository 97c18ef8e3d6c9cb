import { LruMap } from '@holdfast/io';
import { Schema, type SchemaDefinition } from '@holdfast/schema';
import { COLUMNS, type Step } from '@holdfast/expression';
import { type KeyspaceSchema, NO_SCHEMA } from './schema-catalog.ts';

/** Answers that are kept for one schema, and the longest question, in characters. */
const CACHED_ANSWERS = 1024;
const QUESTION_CHARS = 256;

const answers = new WeakMap<Schema, LruMap<string, boolean>>();

/** @param isValid no row can have a field that the schema forbids */
export function toKeyspaceSchema(definition: SchemaDefinition | undefined, isValid: boolean): KeyspaceSchema {
  if (definition === undefined) return NO_SCHEMA;
  const schema = Schema.compile(definition);
  const known = answers.get(schema) ?? new LruMap<string, boolean>(CACHED_ANSWERS);
  answers.set(schema, known);
  const cached =
    <Question>(name: string, answer: (question: Question) => boolean) =>
    (question: Question): boolean => {
      const key = name + JSON.stringify(question);
      const result = known.get(key) ?? answer(question);
      if (key.length <= QUESTION_CHARS) known.set(key, result);
      return result;
    };
  return {
    ...NO_SCHEMA,
    key: definition.key,
    ...(isValid && {
      allows: cached('allows', (steps: readonly Step[]) => schema.findTypes(toPath(steps)) !== 0),
    }),
    ...(affectsBinding(definition) && {
      isTime: cached('time', (steps: readonly Step[]) => schema.isTime(toPath(steps))),
      declares: cached('declares', (member: string) => schema.declares(member)),
    }),
  };
}

/** The formats of times, the names of the columns of a row, and escapes that could spell either. */
const DECLARATION = new RegExp(`"(?:date|date-time|_value|${COLUMNS.join('|')})"|\\\\u00[2-7]`);

/** False if every statement has the same meaning with this schema as without one. The attributes of DynamoDB always compare by their bytes. */
export function affectsBinding(definition: SchemaDefinition | undefined): boolean {
  return definition !== undefined && definition.key === undefined && DECLARATION.test(definition.text);
}

function toPath(steps: readonly Step[]): Parameters<Schema['isTime']>[0] {
  return steps.map((step) => step ?? true);
}
