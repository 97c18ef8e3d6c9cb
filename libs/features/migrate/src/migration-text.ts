/** The text of one migration: its statements, and the comments that have a meaning. */
import { QUERY_CHARS_MAX } from '@holdfast/query';
import { badRequest, type HoldfastError } from '@holdfast/wire';

/** A statement without its semicolon, or a directive with its whole comment. `line` counts from 1. */
export interface Part {
  readonly kind: 'statement' | 'on-request' | 'todo' | 'base';
  readonly text: string;
  readonly line: number;
}

/** A comment, a string, a quoted name, or other characters of a statement. One that has no end is left to the parser. */
const PIECE = /--([^\r\n]*)|\/\*([\s\S]*?)\*\/|\/\*[\s\S]*|'[^']*'?|"[^"]*"?|[^\s;'"/-]+|\S/g;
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
  let [line, counted] = [1, 0];
  const findLine = (at: number): number => {
    for (; counted < at; counted++) if (source[counted] === '\n') line++;
    return line;
  };
  const refuse = (at: number, reason: string): HoldfastError =>
    badRequest(`${file}:${findLine(at)}: ${reason}`);
  /** The extent of the statement that has begun. */
  let open: { readonly start: number; readonly line: number; end: number } | undefined;
  const close = (): Part | undefined => {
    const statement = open;
    open = undefined;
    return (
      statement && {
        kind: 'statement',
        text: source.slice(statement.start, statement.end),
        line: statement.line,
      }
    );
  };
  let [hasStatement, hasSections] = [false, false];
  const pieces = new RegExp(PIECE);
  for (let piece; (piece = pieces.exec(source)) !== null;) {
    const { index: at } = piece;
    const comment = piece.at(1) ?? piece.at(2);
    if (piece[0] === ';') {
      yield close();
    } else if (comment === undefined) {
      hasStatement = true;
      open ??= { start: at, line: findLine(at), end: at };
      open.end = pieces.lastIndex;
      if (open.end - open.start > QUERY_CHARS_MAX)
        throw badRequest(`${file}:${open.line}: a statement has at most ${QUERY_CHARS_MAX} characters`);
    } else {
      const text = comment
        .replace(/^[\s=*#-]+/, '')
        .slice(0, COMMENT_CHARS_MAX)
        .trimEnd();
      const section = piece.at(1) === undefined ? undefined : DBMATE_MARKER.exec(text)?.[1];
      if (section === undefined) {
        const kind = classify(text, (reason) => refuse(at, reason));
        yield kind && { kind, text, line: findLine(at) };
        continue;
      }
      if (section === 'up' && hasStatement && !hasSections)
        throw refuse(at, 'statements come before "-- migrate:up": move them below it');
      hasSections = true;
      yield close();
      // A down section can have the SQL of any dialect, so only its lines are examined.
      if (section === 'down') pieces.lastIndex = findUpSection(source, pieces.lastIndex);
    }
  }
  yield close();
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
