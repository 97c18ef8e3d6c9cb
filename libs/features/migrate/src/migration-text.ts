/** The text of one migration: its statements, and the comments that have a meaning. */
import { QUERY_CHARS_MAX } from '@holdfast/query';
import { type Excerpt, locateAt, locateError, ScriptSplitter } from '@holdfast/query/script';
import { badRequest, type HoldfastError } from '@holdfast/wire';

/** A statement without its semicolon, or a directive with its whole comment. */
export interface Part extends Excerpt {
  readonly kind: 'statement' | 'on-request' | 'todo' | 'base';
}

const DIRECTIVE = /^holdfast:(?:(on-request)$|(todo)\b)/i;
const BASE = /^based-on: \S+ (?:none|[0-9a-f]{12})$/;
const DBMATE_MARKER = /^migrate:(up|down)(?:\s+transaction:false)?$/;
const NEXT_UP_SECTION = /^[ \t]*--[ \t]*migrate:up\b/gm;
/**
 * To SQL, the markers of other tools are mere comments, so the statements that undo a migration would run right after it.
 * `docs/reference/migrations.md` has this list.
 */
const FOREIGN_MARKER =
  /^(?:(?:down|downgrade|undo|rollback|revert|!downs|\/\/\s*@undo|create above|\+\s*goose|\+\s*migrate|liquibase)\b|(?:migrate|atlas|depends):)/i;
/** Most characters of a comment that are compared, and that an error quotes. */
const COMMENT_CHARS_MAX = 200;

/**
 * Splits a file into its parts, without the down sections of dbmate. It yields undefined for any other comment, so that its caller
 * can pause.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` with the line of a comment that is refused, or of a statement that is too long
 */
export function* splitMigration(file: string, source: string): Generator<Part | undefined, void, undefined> {
  const splitter = new ScriptSplitter(source, undefined, QUERY_CHARS_MAX);
  let [hasStatement, hasSections] = [false, false];
  for (let part = splitter.next(); part !== undefined; part = splitter.next()) {
    const { line } = part;
    const refuse = (reason: string): HoldfastError => badRequest(`${file}:${line}: ${reason}`);
    if (part.kind === 'statement') {
      if (part.text.length > QUERY_CHARS_MAX)
        throw refuse(`a statement has at most ${QUERY_CHARS_MAX} characters`);
      hasStatement = true;
      yield part;
      continue;
    }
    const isLine = part.text.startsWith('--');
    const text = part.text
      .slice(2, isLine ? undefined : -2)
      .replace(/^[\s=*#-]+/, '')
      .slice(0, COMMENT_CHARS_MAX)
      .trimEnd();
    const section = isLine ? DBMATE_MARKER.exec(text)?.[1] : undefined;
    if (section === undefined) {
      const kind = classify(text, refuse);
      yield kind && { ...part, kind, text };
      continue;
    }
    const end = part.at + part.text.length;
    // A down section can have the SQL of any dialect, so only its lines are examined.
    const unended = splitter.skipTo(section === 'down' ? findUpSection(source, end) : end);
    if (section === 'up' && (hasStatement || unended !== undefined) && !hasSections)
      throw refuse('statements come before "-- migrate:up": move them below it');
    hasSections = true;
    yield unended;
  }
}

/** An error with its file, line and column, which are those of its statement if it has no position. The column 1 is left out. */
export function describeInFile(file: string, statement: Excerpt, message: string): string {
  const { line, column, reason } = locateError(message, statement) ?? locateAt(statement, message);
  return `${file}:${line}${column === 1 ? '' : `:${column}`}: ${reason}`;
}

function classify(comment: string, refuse: (reason: string) => Error): Part['kind'] | undefined {
  if (BASE.test(comment)) return 'base';
  const directive = DIRECTIVE.exec(comment);
  if (directive !== null) return directive.at(1) === undefined ? 'todo' : 'on-request';
  if (/^holdfast:/i.test(comment))
    throw refuse(
      `"${comment}" is unknown: write "-- holdfast:on-request" or "-- holdfast:todo", or reword it`,
    );
  const marker = FOREIGN_MARKER.exec(comment)?.[0];
  if (marker === undefined) return undefined;
  throw refuse(
    `this comment begins with "${marker}", as a marker of another migration tool does. If the statements after it undo the migration, replace it with "-- migrate:down"; otherwise remove or reword it`,
  );
}

function findUpSection(source: string, from: number): number {
  NEXT_UP_SECTION.lastIndex = from;
  return NEXT_UP_SECTION.exec(source)?.index ?? source.length;
}
