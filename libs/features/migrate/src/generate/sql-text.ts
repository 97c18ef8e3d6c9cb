import { parseIndexField, quoteName } from '@holdfast/index';
import {
  bindCondition,
  type CreateIndexStatement,
  LANGUAGE_WORDS,
  parseIndexStatement,
  toConditionError,
  tokenize,
  toWrittenPath,
} from '@holdfast/query';
import { type FieldPath, isMembers } from './schema-shape.ts';

/** An index as the API and statements define it. */
export interface IndexDeclaration {
  readonly name: string;
  readonly fields: readonly (string | { readonly path: string; readonly order?: string | undefined })[];
  readonly unique?: boolean | undefined;
  readonly global?: boolean | undefined;
  readonly where?: string | undefined;
}

const WORDS: ReadonlySet<string> = new Set([...LANGUAGE_WORDS, 'IF']);

export function formatName(name: string): string {
  return /^[a-z_]\w*$/i.test(name) && !WORDS.has(name.toUpperCase()) ? name : quoteName(name);
}

export function formatField(keyspace: string, path: FieldPath): string {
  const written = [...toWrittenPath([path[0] ?? 0], keyspace), ...path.slice(1)];
  return written.map(formatStep).join('').slice(1);
}

/** A field with its keyspace, as questions and messages name it: `users.items[*].sku`. */
export function formatSubject(keyspace: string, path: FieldPath): string {
  return formatName(keyspace) + path.map(formatStep).join('');
}

function formatStep(step: FieldPath[number]): string {
  return typeof step === 'string' ? `.${formatName(step)}` : `[${step ?? '*'}]`;
}

/** The expression for a JSON value. */
export function formatValue(value: unknown): string {
  if (typeof value === 'string') return `'${value.replaceAll("'", "''")}'`;
  if (Array.isArray(value)) return `[${value.map(formatValue).join(', ')}]`;
  if (!isMembers(value)) return JSON.stringify(value).toUpperCase();
  const members = Object.entries(value).map(([name, part]) => `${formatValue(name)}: ${formatValue(part)}`);
  return `{${members.join(', ')}}`;
}

/**
 * The statement that creates an index. Its text does not depend on the spelling of the fields, or on white space in the condition.
 *
 * @throws PathError, DefinitionError, QueryError
 */
export function formatIndex(keyspace: string, index: IndexDeclaration): string {
  const fields = index.fields.map((field) => {
    const { path: text, order } = typeof field === 'string' ? { path: field, order: 'asc' } : field;
    const { functions = [], collation } = parseIndexField(text);
    const operand = formatField(keyspace, toIndexedPath(text));
    const call = functions.reduce((inner, name) => `${name}(${inner})`, operand);
    return `${call}${collation === 'time' ? '::timestamptz' : ''}${order === 'desc' ? ' DESC' : ''}`;
  });
  const text = [
    `CREATE ${index.unique === true ? 'UNIQUE ' : ''}INDEX ${formatName(index.name)}`,
    `ON ${formatName(keyspace)} (${fields.join(', ')})`,
    ...(index.global === true ? ['GLOBAL'] : []),
    ...(index.where === undefined ? [] : [`WHERE ${formatCondition(index.where)}`]),
  ].join(' ');
  // A condition must not end the statement, and begin another one.
  parseIndexStatement(text);
  return text;
}

/** Parses a result of {@link formatIndex}. */
export function parseCreateIndex(text: string): CreateIndexStatement {
  const index = parseIndexStatement(text);
  if (index?.kind !== 'create') throw new TypeError('the statement creates no index');
  return index;
}

/** The paths of the fields and the condition of a `CREATE INDEX` statement. @throws HoldfastError as {@link listConditionPaths} */
export function listIndexPaths(text: string): readonly FieldPath[] {
  const index = parseCreateIndex(text);
  return [
    ...index.fields.map(({ path }) => toIndexedPath(path)),
    ...listConditionPaths(index.keyspace, index.where),
  ];
}

/** The paths of the fields that a condition without parameters reads. @throws HoldfastError `HF_QUERY_INVALID` */
export function listConditionPaths(keyspace: string, text: string | undefined): readonly FieldPath[] {
  if (text === undefined) return [];
  try {
    return bindCondition({ text, parameters: [] }, keyspace, undefined).fields.map(({ steps }) => steps);
  } catch (error) {
    throw toConditionError(error);
  }
}

/** The path in the document of a field of an index. @throws PathError, DefinitionError */
function toIndexedPath(field: string): FieldPath {
  const { path, steps = [] } = parseIndexField(field);
  return [...(path[0] === '_value' ? path.slice(1) : path), ...steps];
}

/** The tokens of a condition without comments, and with uniform spaces. */
function formatCondition(text: string): string {
  const tokens = tokenize(text).filter(({ kind, text: token }) => kind !== 'symbol' || token !== ';');
  const isSymbol = (at: number, symbols: string): boolean =>
    tokens[at].kind === 'symbol' && symbols.split(' ').includes(tokens[at].text);
  return tokens
    .map(({ kind, text: token }, at) => {
      const isJoined =
        at === 0 || kind === 'end' || isSymbol(at, '. , ) [ ] ::') || isSymbol(at - 1, '. ( [ ::');
      const written = kind === 'string' ? formatValue(token) : kind === 'name' ? quoteName(token) : token;
      return `${isJoined ? '' : ' '}${kind === 'parameter' ? '$' : ''}${written}`;
    })
    .join('');
}
