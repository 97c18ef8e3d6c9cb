import type { MigrationFile } from '@holdfast/client';
import { CostError } from '@holdfast/expression';
import { base64Url, pureKernels, utf8 } from '@holdfast/io';
import { findChangedKeyspaces, parseIndexStatement, QueryError, tokenize } from '@holdfast/query';
import { badRequest, HoldfastError } from '@holdfast/wire';
import { checkChange } from '@holdfast/transactions';
import { parseKeyspaceStatement } from './keyspace-statement.ts';
import type { Action, Step } from './migration-step.ts';
import { describeInFile, type Part, splitMigration } from './migration-text.ts';

/**
 * Most statements of one migration.
 *
 * Its record has a digest of each.
 */
const STATEMENTS_MAX = 1000;
/** Most statements of all migrations of a directory, which a gateway parses for each request. */
const DIRECTORY_STATEMENTS_MAX = 20_000;
/** Most characters of those migrations, in which a schema counts each time that a statement names it. */
const DIRECTORY_CHARS_MAX = 8 * 1024 * 1024;
const FILE_NAME = /^(\d{1,15})(?:[._-].*)?\.sql$/;
/** One of these words as a dotted part of a name, or as its last word. */
const DOWN_FILE = /\.(?:down|undo|rollback)\.|[^a-z](?:down|undo|rollback)\.sql$/i;
/** Schemas, notes, and the backups of editors. */
const OTHER_FILE = /(?:\.(?:json|md|txt|bak|orig)|~)$/i;
const DIGEST_BYTES = 12;

/** One parsed file. */
export interface Migration {
  /** The number with which the name of the file begins. */
  readonly version: number;
  readonly file: string;
  /** Empty if it has a {@link todo}. */
  readonly steps: readonly Step[];
  /** It is applied only if the caller asks for that. */
  readonly isOnRequest: boolean;
  /** The comments that name the schemas for which it was generated. */
  readonly bases: readonly { readonly keyspace: string; readonly text: string }[];
  /** The first comment that marks a gap. Such a file is not parsed, and cannot be applied. */
  readonly todo?: Pick<Part, 'line' | 'text'> | undefined;
}

/**
 * Parses the migrations among the files of a directory, and sorts them by their numbers.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` for a name or a comment that is refused; `HF_QUERY_INVALID` with the file and the line of a
 * syntax error
 */
export function readMigrations(files: readonly MigrationFile[]): readonly Migration[] {
  const steps = readMigrationsInSteps(files);
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}

/** {@link readMigrations} for a server, which can pause after each statement. */
export function* readMigrationsInSteps(
  files: readonly MigrationFile[],
): Generator<undefined, readonly Migration[], undefined> {
  const texts = new Map(files.map(({ name, text }) => [name, text]));
  if (texts.size < files.length) throw badRequest('two files have the same name');
  let charsLeft = DIRECTORY_CHARS_MAX;
  const read = (path: string): string => {
    const text = texts.get(path.replace(/^\.\//, ''));
    if ((charsLeft -= text?.length ?? 0) < 0)
      throw badRequest(
        `the migrations and the schemas that they name have more than ${DIRECTORY_CHARS_MAX} characters`,
      );
    if (text !== undefined) return text.replace(/^\uFEFF/, '');
    throw badRequest(
      `${path} is missing: a schema is a .json file beside the migrations, or in a subdirectory`,
    );
  };
  const migrations: Migration[] = [];
  let left = DIRECTORY_STATEMENTS_MAX;
  for (const { version, file } of listNumbered([...texts.keys()])) {
    const migration = { version, file, ...(yield* parseFile(file, read)) };
    if ((left -= migration.steps.length) < 0)
      throw badRequest(`the migrations have more than ${DIRECTORY_STATEMENTS_MAX} statements`);
    migrations.push(migration);
  }
  return migrations;
}

function listNumbered(names: readonly string[]): readonly Pick<Migration, 'version' | 'file'>[] {
  const numbered = names
    .filter((name) => /\.sql$/i.test(name) || (/^v?\d/i.test(name) && !OTHER_FILE.test(name)))
    .map((file) => {
      const number = FILE_NAME.exec(file)?.[1];
      if (number === undefined)
        throw badRequest(
          `${file}: the name of a migration is like 0001_create_users.sql, with at most 15 digits. Rename it, or move it away`,
        );
      if (DOWN_FILE.test(file))
        throw badRequest(
          `${file}: by its name, this file undoes a migration. If it does, remove it; otherwise rename it`,
        );
      return { version: Number(number), file };
    })
    .sort((a, b) => a.version - b.version);
  for (const [i, { version, file }] of numbered.entries()) {
    if (i > 0 && numbered[i - 1].version === version)
      throw badRequest(`${numbered[i - 1].file} and ${file} have the same number`);
  }
  return numbered;
}

function* parseFile(
  file: string,
  read: (path: string) => string,
): Generator<undefined, Omit<Migration, 'version' | 'file'>, undefined> {
  const statements: Part[] = [];
  const bases: Migration['bases'][number][] = [];
  let todo: Part | undefined;
  let isOnRequest = false;
  for (const part of splitMigration(file, read(file))) {
    if (part?.kind === 'todo') todo ??= part;
    if (part?.kind === 'base') bases.push({ keyspace: part.text.split(' ')[1], text: part.text });
    isOnRequest ||= part?.kind === 'on-request';
    if (part?.kind === 'statement' && statements.push(part) > STATEMENTS_MAX)
      throw badRequest(`${file}:${part.line}: a migration has at most ${STATEMENTS_MAX} statements`);
    yield;
  }
  if (todo !== undefined) return { steps: [], isOnRequest, bases, todo };
  // An empty file would be recorded, and could then not get its statements any more.
  if (statements.length === 0) throw badRequest(`${file} has no statement: add one, or delete the file`);
  const steps: Step[] = [];
  for (const statement of statements) {
    steps.push(parseStep(file, statement, read));
    yield;
  }
  return { steps, isOnRequest, bases };
}

function parseStep(file: string, statement: Part, read: (path: string) => string): Step {
  const { text } = statement;
  try {
    const action = parseAction(text, read);
    return { ...statement, action, digest: digest(text, action) };
  } catch (error) {
    if (!(error instanceof QueryError || error instanceof CostError || error instanceof HoldfastError))
      throw error;
    const message = error instanceof HoldfastError ? (error.detail ?? error.info.title) : error.message;
    const problem = new HoldfastError('HF_QUERY_INVALID', {
      detail: describeInFile(file, statement, message),
    });
    const keyspaces = findChangedKeyspaces(text);
    if (keyspaces === undefined) throw problem;
    const action = { kind: 'change', keyspace: keyspaces.target, sources: keyspaces.sources } as const;
    return { ...statement, action, digest: digest(text, action), problem };
  }
}

function parseAction(text: string, read: (path: string) => string): Action {
  const onKeyspace = parseKeyspaceStatement(text, read);
  if (onKeyspace !== undefined) return onKeyspace;
  const onIndex = parseIndexStatement(text);
  if (onIndex !== undefined)
    return {
      kind: onIndex.kind === 'create' ? 'createIndex' : 'dropIndex',
      keyspace: onIndex.keyspace,
      name: onIndex.name,
    };
  const { target, sources } = checkChange(text, []);
  return { kind: 'change', keyspace: target, sources };
}

function digest(statement: string, action: Action): string {
  const schema =
    action.kind === 'setSchema' ? action.schema.replaceAll(/("(?:[^"\\]|\\.)*")|\s+/g, '$1') : '';
  const tokens = tokenize(statement).slice(0, -1);
  const content = JSON.stringify([tokens.map(({ kind, text }) => [kind, text]), schema]);
  return base64Url(pureKernels.sha256(utf8(content)).subarray(0, DIGEST_BYTES));
}
