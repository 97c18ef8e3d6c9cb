import type { IndexRecord } from '@holdfast/catalog';
import {
  checkFields,
  DefinitionError,
  formatPath,
  type IndexFields,
  type JsonPath,
  parseIndexField,
  PathError,
  type DefinitionJson,
  encodeDefinition,
} from '@holdfast/index';
import { COLUMNS, ALL_ELEMENTS } from '@holdfast/expression';
import type { CallOptions } from '@holdfast/transport';
import { HoldfastError, type IndexProgress } from '@holdfast/wire';
import { type KeyspaceSchema, compileIndexCondition, toFieldTypes } from '@holdfast/query';
import type { CreateIndexBody, Index, VerifiedIndex as VerifiedIndexShape } from '@holdfast/transport/api';

/**
 * A path into the documents as in statements, such as `address.city`, `tags[0]` or `items[*].sku`, or up to two of `LOWER`,
 * `CASEFOLD`, `TRIM` and `TIME_MS` around a path without `[*]`, optionally followed by `::timestamptz`; and the sort order of its values, by default ascending.
 */
export type IndexFieldOption =
  | string
  | { readonly path: string; readonly order?: 'asc' | 'desc' | undefined };

/** Options of a new index. */
export interface NewIndexOptions extends CallOptions, Omit<CreateIndexBody, 'fields'> {}

/** An index and its state. */
export interface IndexInfo extends Index {}

/** The result of creating an index that may already exist. */
export interface EnsuredIndex {
  readonly info: IndexInfo;
  /** False: it has existed before. */
  readonly isNew: boolean;
  /** Its current state. @throws HoldfastError `HF_INDEX_NOT_FOUND`, also if it has been replaced or rebuilt */
  readonly describe: (options: CallOptions) => Promise<IndexInfo>;
}

/** What the error of a step says after the definition of an index has been stored. */
export const BUILDING = 'the build of the index has begun';

/** The differences between an index and its rows. */
export interface VerifiedIndex extends VerifiedIndexShape {}

/** A definition as it is stored: the fields with their directions, and the condition, as the caller has written them, and their meaning. */
export type RecordedDefinition = Pick<IndexRecord, 'fields' | 'where' | 'compiled'>;

/** Compiles the definition of an index for its record. @throws HoldfastError HF_INDEX_INVALID */
export function recordDefinition(
  fields: readonly IndexFieldOption[],
  where: string | undefined,
  keyspace: string,
  schema: KeyspaceSchema,
): RecordedDefinition {
  const texts = fields.map((field) =>
    typeof field === 'string' ? `+${field}` : `${field.order === 'desc' ? '-' : '+'}${field.path}`,
  );
  try {
    for (const text of texts) checkMeaning(parseIndexField(text.slice(1)).path, keyspace);
    return { fields: texts, where, compiled: compileDefinition({ fields: texts, where }, keyspace, schema) };
  } catch (error) {
    if (!(error instanceof PathError || error instanceof DefinitionError)) throw error;
    throw new HoldfastError('HF_INDEX_INVALID', { detail: error.message });
  }
}

/** @throws PathError, DefinitionError */
function compileDefinition(
  written: Omit<RecordedDefinition, 'compiled'>,
  keyspace: string,
  schema: KeyspaceSchema,
): DefinitionJson {
  const named = written.fields.map(documentField);
  checkFields(named);
  const condition =
    written.where === undefined
      ? undefined
      : compileIndexCondition(
          written.where,
          keyspace,
          toFieldTypes(() => schema),
        );
  const paths = named.map(({ path, steps = [] }) => [...path, ...steps]);
  const forbidden = [...paths, ...(condition?.fields.map(({ steps }) => steps) ?? [])].find(
    (steps) => !schema.allows(steps),
  );
  if (forbidden !== undefined)
    throw new DefinitionError(`the schema of ${keyspace} allows no field ${formatPath(forbidden)}`);
  const fields = named.map((field, i): IndexFields[number] => {
    // An index has the elements of an array too.
    const isTime =
      schema.isTime(paths[i]) || (field.steps === undefined && schema.isTime([...paths[i], ALL_ELEMENTS]));
    return isTime && field.functions === undefined ? { ...field, collation: 'time' } : field;
  });
  return encodeDefinition({ fields, where: condition?.where });
}

/** Whether two definitions differ at most in their spelling. */
export function isSameDefinition(
  a: Pick<IndexRecord, 'compiled'>,
  b: Pick<IndexRecord, 'compiled'>,
): boolean {
  return JSON.stringify(a.compiled) === JSON.stringify(b.compiled);
}

/** Whether the text of a definition would mean something else with this schema, or be invalid. */
export function isRetypedIndex(recorded: RecordedDefinition, schema: KeyspaceSchema): boolean {
  try {
    return !isSameDefinition(recorded, { compiled: compileDefinition(recorded, '', schema) });
  } catch (error) {
    if (error instanceof DefinitionError) return true;
    throw error;
  }
}

/** As in statements, `_value` is the document itself. */
function isFromValue(path: JsonPath): boolean {
  return path[0] === '_value';
}

function documentField(recorded: string): IndexFields[number] {
  const { path, ...computed } = parseIndexField(recorded.slice(1));
  return {
    path: isFromValue(path) ? path.slice(1) : path,
    ...computed,
    descending: recorded.startsWith('-'),
  };
}

/** Rejects a path that is no field in statements: its index would serve no query, and enforce nothing. @throws DefinitionError */
function checkMeaning(path: JsonPath, keyspace: string): void {
  const [first, second] = path;
  const lowered = String(first).toLowerCase();
  const member = `a member of that name is ${formatPath(['_value', ...path])}`;
  if (isFromValue(path)) {
    if (typeof second !== 'string')
      throw new DefinitionError(`_value is the whole document, and an index needs its members; ${member}`);
  } else if (first !== lowered && (lowered === '_value' || COLUMNS.some((column) => column === lowered))) {
    throw new DefinitionError(`names are case-sensitive, and ${first} is not ${lowered}; ${member}`);
  } else if (COLUMNS.some((column) => column === first)) {
    throw new DefinitionError(`${first} is no part of the document, and cannot be indexed; ${member}`);
  } else if (path.length > 1 && first === keyspace) {
    throw new DefinitionError(`fields stand without the keyspace: ${formatPath(path.slice(1))}; ${member}`);
  }
}

/** @param needsRebuild the index counts as incomplete, whatever its ranges say */
export function toIndexInfo(
  { id, name, fields, where, state, reason, claims, isGlobal }: IndexRecord,
  ranges: readonly (readonly IndexProgress[])[],
  needsRebuild = false,
): IndexInfo {
  const parts = ranges.flatMap((range) => range.filter((part) => part.id === id));
  const rangesReady = parts.filter((part) => part.state === 'ready').length;
  const failure = parts.find((part) => part.state === 'failed');
  const why = reason ?? failure?.reason;
  return {
    name,
    fields: fields.map((field) => ({ path: field.slice(1), order: field.startsWith('-') ? 'desc' : 'asc' })),
    ...(where !== undefined && { where }),
    unique: claims !== undefined && isGlobal !== true,
    global: isGlobal === true,
    state:
      state === 'dropping' || state === 'failed'
        ? state
        : failure !== undefined
          ? 'failed'
          : rangesReady === ranges.length && !needsRebuild
            ? 'ready'
            : 'building',
    ...(why === undefined ? {} : { reason: why }),
    rows: parts.reduce((sum, { rows }) => sum + rows, 0),
    ranges: ranges.length,
    rangesReady,
  };
}
