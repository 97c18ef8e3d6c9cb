/** Divides scripts into statements, and finds errors in them. The CLI and the console import this file without the parser. */
import { QueryError } from './query-error.ts';
import { readLexeme, tokenize } from './token.ts';

// The spellings of PostgreSQL, without its transaction modes.
const BEGIN = /^(?:BEGIN(?: WORK| TRANSACTION)?|START TRANSACTION)$/;
const END = /^(?:(COMMIT|END)|ROLLBACK|ABORT)(?: WORK| TRANSACTION)?$/;
const TRANSACTION_SYNTAX =
  'a transaction begins with "BEGIN;", which takes no options, and ends with "COMMIT;" or "ROLLBACK;"';
const MISSING_COMMIT = 'COMMIT is missing: end this transaction with "COMMIT;" or "ROLLBACK;"';
const POSITION = /\bline (\d+), column (\d+): /;

/** A place in a script. Both count from 1, and columns count code points. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

/** A part of a script, and where it begins. */
export interface Excerpt extends Position {
  readonly text: string;
  /** The index in the text that was split. */
  readonly at: number;
}

/** From its first token to its last one. What is no token belongs to it too, and is left to the parser. */
export interface ScriptStatement extends Excerpt {
  readonly kind: 'statement';
  /** A semicolon follows it. */
  readonly isEnded: boolean;
}

/** Reads a script from its beginning. A statement comes after the comments inside of it. */
export class ScriptSplitter {
  readonly #text: string;
  readonly #charsMax: number;
  #next = 0;
  /** The statement that has begun. */
  #open: (Position & { readonly at: number; end: number }) | undefined;
  /** The position of the index `at`, which only grows. */
  readonly #counted: { at: number; line: number; column: number };

  /** @param origin where the text begins @param charsMax a longer statement is returned as soon as that is known */
  constructor(text: string, origin: Position = { line: 1, column: 1 }, charsMax = Number.POSITIVE_INFINITY) {
    this.#text = text;
    this.#charsMax = charsMax;
    this.#counted = { at: 0, line: origin.line, column: origin.column };
  }

  /** Undefined at the end. */
  next(): ScriptStatement | (Excerpt & { readonly kind: 'comment' }) | undefined {
    for (;;) {
      const { kind, at, end } = readLexeme(this.#text, this.#next);
      this.#next = end;
      if (kind === 'end') return this.#close(false);
      if (kind === 'comment') return { kind, text: this.#text.slice(at, end), ...this.#locate(at) };
      if (kind === 'symbol' && this.#text[at] === ';') {
        if (this.#open !== undefined) return this.#close(true);
        continue;
      }
      this.#open ??= { ...this.#locate(at), end };
      this.#open.end = end;
      if (end - this.#open.at > this.#charsMax) return this.#close(false);
    }
  }

  /** Continues at a later index. @returns the statement that had begun */
  skipTo(at: number): ScriptStatement | undefined {
    this.#next = at;
    return this.#close(false);
  }

  #close(isEnded: boolean): ScriptStatement | undefined {
    if (this.#open === undefined) return undefined;
    const { end, ...start } = this.#open;
    this.#open = undefined;
    return { kind: 'statement', text: this.#text.slice(start.at, end), ...start, isEnded };
  }

  #locate(at: number): Omit<Excerpt, 'text'> {
    const counted = this.#counted;
    for (const character of this.#text.slice(counted.at, at)) {
      if (character === '\n') [counted.line, counted.column] = [counted.line + 1, 1];
      else counted.column++;
    }
    counted.at = at;
    return { ...counted };
  }
}

/** @param origin where the text begins */
export function splitScript(text: string, origin?: Position): readonly ScriptStatement[] {
  const splitter = new ScriptSplitter(text, origin);
  const statements: ScriptStatement[] = [];
  for (let part = splitter.next(); part !== undefined; part = splitter.next())
    if (part.kind === 'statement') statements.push(part);
  return statements;
}

/** A place at which an error has been found. */
export interface LocatedError extends Omit<Excerpt, 'text'> {
  /** With the position in the script. */
  readonly message: string;
  /** Without a position. */
  readonly reason: string;
}

export interface TransactionBlock {
  /** The statements to run, so none after a rollback or with a problem. */
  readonly statements: readonly ScriptStatement[];
  readonly isRolledBack: boolean;
  /** Why it is no valid transaction. */
  readonly problem?: LocatedError;
}

/** The transaction that these statements form; undefined unless the first is `BEGIN` or `START`. */
export function readTransaction(statements: readonly ScriptStatement[]): TransactionBlock | undefined {
  const first = statements.at(0);
  if (first === undefined || !beginsTransaction(first)) return undefined;
  const last = statements.findIndex((statement) => END.test(listWords(statement)));
  const isBegun = BEGIN.test(listWords(first));
  const misplaced = last === -1 || !isBegun ? first : statements.at(last + 1);
  if (misplaced !== undefined) {
    const reason = isBegun && last === -1 ? MISSING_COMMIT : TRANSACTION_SYNTAX;
    // A stray quote hides the end of the transaction.
    const problem = findLexicalError(statements.at(-1) ?? first) ?? locateAt(misplaced, reason);
    return { statements: [], isRolledBack: false, problem };
  }
  const isRolledBack = END.exec(listWords(statements[last]))?.[1] === undefined;
  return { statements: isRolledBack ? [] : statements.slice(1, last), isRolledBack };
}

/** Whether these statements begin a transaction, and the last one does not end it. */
export function isOpenTransaction(statements: readonly ScriptStatement[]): boolean {
  const [first, last] = [statements.at(0), statements.at(-1)];
  return first !== undefined && last !== undefined && beginsTransaction(first) && !END.test(listWords(last));
}

function beginsTransaction({ text }: Excerpt): boolean {
  return /^(?:BEGIN|START)\b/i.test(text);
}

/** The first three tokens in upper case, which is one more than `BEGIN` and `COMMIT` can have. */
function listWords({ text }: Excerpt): string {
  const words: string[] = [];
  for (let from = 0; from < text.length && words.length < 3;) {
    const { kind, at, end } = readLexeme(text, from);
    if (kind !== 'comment') words.push(text.slice(at, end).toUpperCase());
    from = end;
  }
  return words.join(' ');
}

function findLexicalError(statement: Excerpt): LocatedError | undefined {
  try {
    tokenize(statement.text);
    return undefined;
  } catch (error) {
    if (!(error instanceof QueryError)) throw error;
    return locateError(error.message, statement);
  }
}

/** An error of a whole statement. */
export function locateAt({ at, line, column }: Omit<Excerpt, 'text'>, reason: string): LocatedError {
  return { at, line, column, reason, message: `line ${line}, column ${column}: ${reason}` };
}

/** Translates the position in the error of a statement to its script; undefined if the message has none. */
export function locateError(message: string, statement: Excerpt): LocatedError | undefined {
  const found = findUnquoted(POSITION, message);
  if (found === null) return undefined;
  const [line, column] = [Number(found[1]), Number(found[2])];
  const lines = statement.text.split('\n', line);
  const before = Array.from(lines.pop() ?? '').slice(0, column - 1);
  const place = {
    at: statement.at + [...lines, before.join('')].join('\n').length,
    line: statement.line + line - 1,
    column: line === 1 ? Math.max(1, statement.column + column - 1) : column,
  };
  const [head, rest] = [message.slice(0, found.index), message.slice(found.index + found[0].length)];
  return { ...place, reason: head + rest, message: head + locateAt(place, rest).message };
}

/** As {@link locateError}, for the error of a list, which names a statement by its index; undefined if it names none. */
export function locateListError(message: string, statements: readonly Excerpt[]): LocatedError | undefined {
  const found = findUnquoted(/\bstatements\.(\d+): /, message);
  const statement = found === null ? undefined : statements.at(Number(found[1]));
  if (found === null || statement === undefined) return undefined;
  const [head, rest] = [message.slice(0, found.index), message.slice(found.index + found[0].length)];
  const located = locateError(rest, statement) ?? locateAt(statement, rest);
  return { ...located, reason: head + located.reason, message: head + located.message };
}

/** A key or a name that a message quotes can look like a position. */
function findUnquoted(pattern: RegExp, message: string): RegExpExecArray | null {
  return pattern.exec(message.replaceAll(/"(?:[^"\\]|\\.)*"/g, ({ length }) => '"'.repeat(length)));
}
