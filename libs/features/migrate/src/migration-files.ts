import { base64Url, pureKernels, utf8 } from '@holdfast/io';
import { CostError } from '@holdfast/expression';
import { parseIndexStatement, QueryError, type Token, tokenize } from '@holdfast/query';
import { badRequest, HoldfastError } from '@holdfast/wire';
import { checkChange } from './batches.ts';
import { parseKeyspaceStatement } from './keyspace-statement.ts';
import type { Action, Step } from './migration-step.ts';
import { removeDownSections, selectUpFiles } from './other-tools.ts';
import { findReversal } from './reversal.ts';

/** Most statements of one migration. Its record has a digest of each. */
export const STATEMENTS_MAX = 1000;
const FILE_NAME = /^(\d{1,15})(?:[_-].*|\.up)?\.sql$/;
const DIGEST_BYTES = 12;

/** A directory of migrations. */
export interface MigrationFiles {
  /** The names of its files. Those that neither end in `.sql` nor begin with a number are ignored. */
  readonly names: readonly string[];
  /** The text of a file, by its path from the directory. */
  read(path: string): string;
}

/** One parsed file. */
export interface Migration {
  /** The number with which the name of the file begins. */
  readonly version: number;
  readonly file: string;
  readonly steps: readonly Step[];
}

/**
 * Parses all migrations, and sorts them by their numbers.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` for the name of a file, or a number that two files have; `HF_QUERY_INVALID` with the file
 * and the line of a statement; and what `files.read` throws
 */
export function readMigrations(files: MigrationFiles): readonly Migration[] {
  const migrations = selectUpFiles(files.names)
    .map((file): Migration => {
      const number = FILE_NAME.exec(file)?.[1];
      if (number === undefined)
        throw badRequest(
          `${file}: the name of a migration is like 0001_create_users.sql, with at most 15 digits`,
        );
      return { version: Number(number), file, steps: parseFile(file, files) };
    })
    .toSorted((a, b) => a.version - b.version);
  for (const [i, { version, file }] of migrations.entries()) {
    if (i > 0 && migrations[i - 1].version === version)
      throw badRequest(`${migrations[i - 1].file} and ${file} have the same number`);
  }
  return migrations;
}

function parseFile(file: string, files: MigrationFiles): readonly Step[] {
  const { source, isAmbiguous } = removeDownSections(file, files.read(file));
  const steps: Step[] = [];
  let [line, counted] = [1, 0];
  try {
    let tokens: Token[] = [];
    for (const token of tokenize(source)) {
      if (token.kind !== 'end' && (token.kind !== 'symbol' || token.text !== ';')) tokens.push(token);
      else if (tokens.length > 0) {
        const [{ at }] = tokens;
        line += source.slice(counted, at).split('\n').length - 1;
        counted = at;
        const text = source.slice(at, token.at).trimEnd();
        const action = parseAction(text, files);
        if (steps.push({ text, line, action, digest: digest(tokens, action) }) > STATEMENTS_MAX)
          throw new QueryError('', undefined, `a migration has at most ${STATEMENTS_MAX} statements`);
        tokens = [];
      }
    }
  } catch (error) {
    if (!(error instanceof QueryError || error instanceof CostError || error instanceof HoldfastError))
      throw error;
    const message = error instanceof HoldfastError ? (error.detail ?? error.message) : error.message;
    // The parser counts the lines from the beginning of the statement.
    const [, within = '1', reason = message] = /^line (\d+), column \d+: (.*)$/s.exec(message) ?? [];
    throw new HoldfastError('HF_QUERY_INVALID', {
      detail: `${file}:${line + Number(within) - 1}: ${reason}`,
    });
  }
  // An empty file would be recorded, and could then not get its statements any more.
  if (steps.length === 0) throw badRequest(`${file} has no statement`);
  const reversal = isAmbiguous ? findReversal(steps) : undefined;
  if (reversal !== undefined)
    throw badRequest(
      `${file}:${reversal.later.line}: this statement could undo the one in line ${reversal.earlier.line}, and a comment could mark it as a down section. If so, write "-- migrate:down" before it; otherwise begin the file with "-- migrate:up", and keep words such as "down" out of its comments`,
    );
  return steps;
}

function parseAction(text: string, files: MigrationFiles): Action {
  const onKeyspace = parseKeyspaceStatement(text, (path) => files.read(path));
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

function digest(tokens: readonly Token[], action: Action): string {
  const schema =
    action.kind === 'setSchema' ? action.schema.replaceAll(/("(?:[^"\\]|\\.)*")|\s+/g, '$1') : '';
  const content = JSON.stringify([tokens.map(({ kind, text }) => [kind, text]), schema]);
  return base64Url(pureKernels.sha256(utf8(content)).subarray(0, DIGEST_BYTES));
}
