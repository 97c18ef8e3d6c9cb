import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface, type Interface } from 'node:readline';
import { PassThrough, type Readable } from 'node:stream';
import { decodeFileChunks, EncodingError } from '@holdfast/io';
import { isOpenTransaction, type Position, type ScriptStatement, splitScript } from '@holdfast/query/script';
import { homeDirectory } from '../home-directory.ts';
import { STANDARD_INPUT } from '../standard-input.ts';
import { UsageError } from '../usage-error.ts';
import { complete } from './completion.ts';
import { PROMPT_HELP } from './prompt-help.ts';

const PROMPT = 'holdfast> ';
const CONTINUED = '      ...> ';
const HISTORY_LINES = 1000;
const HELP = /^\s*(?:help|\?|\\[h?])\s*;?\s*$/i;

export interface ReaderOptions {
  readonly input: Readable;
  /** Of a file. */
  readonly encoding?: string | undefined;
  /** The stream for the prompt. */
  readonly output: NodeJS.WritableStream;
  readonly isTerminal: boolean;
  /** Undefined = no history. */
  readonly historyFile: string | undefined;
  /** The names for completion, as far as they are known at the moment. */
  readonly keyspaces?: () => readonly string[];
}

export interface TypedStatement {
  /** One statement, or all of a transaction. In a terminal, lines count from the last empty prompt. */
  readonly statements: readonly ScriptStatement[];
  /** Aborted by Ctrl-C while the statement runs. */
  readonly signal: AbortSignal;
}

/**
 * Reads statements from a terminal or a file. Each ends with a `;` outside of strings and comments, or with the end of a file. In a
 * terminal, Ctrl-D discards an unfinished statement. Ctrl-C discards the typed text or aborts the running statement, and otherwise ends the prompt.
 */
export class StatementReader implements Disposable {
  /** Undefined without a terminal. */
  readonly #lines: Interface | undefined;
  /** Complete statements in the order of input. */
  readonly #statements = new PassThrough({ objectMode: true });
  /** The text of the statement that has not ended, and where it begins. */
  #typed = '';
  #origin: Position = { line: 1, column: 1 };
  /** The number of the next line. */
  #line = 1;
  /** The statements of the transaction that has not ended. */
  #begun: ScriptStatement[] = [];
  #running: AbortController | undefined;

  constructor({ input, encoding, output, isTerminal, historyFile, keyspaces = () => [] }: ReaderOptions) {
    if (!isTerminal) {
      this.#readFile(decodeFileChunks(input, STANDARD_INPUT, { encoding })).catch((error: unknown) =>
        this.#statements.write(error),
      );
      return;
    }
    const history = readHistory(historyFile);
    this.#lines = createInterface({
      input,
      output,
      terminal: true,
      history,
      historySize: HISTORY_LINES,
      removeHistoryDuplicates: true,
      completer: (line: string) => this.#completeWord(line, keyspaces()),
    });
    this.#lines.on('line', (line) => {
      // `readline` has replaced bytes that are not UTF-8.
      if (line.includes('\uFFFD')) this.#statements.write(new UsageError('the input is not valid UTF-8'));
      else if (!this.#isIdle || !HELP.test(line)) this.#take(line);
      else {
        output.write(PROMPT_HELP);
        this.#prompt();
      }
    });
    this.#lines.on('close', () => this.#end());
    this.#lines.on('history', (lines: readonly string[]) => keepHistory(historyFile, lines));
    this.#lines.on('SIGINT', () => this.#interrupt());
  }

  /** @throws EncodingError when a file has invalid bytes, after the statements before that place */
  async *statements(): AsyncGenerator<TypedStatement, void, undefined> {
    this.#prompt();
    let last: ScriptStatement | undefined;
    for await (const statements of this.#statements as AsyncIterable<readonly ScriptStatement[] | Error>) {
      if (statements instanceof EncodingError && last !== undefined)
        statements.message += `. The script has already run up to the statement in line ${last.line}`;
      if (statements instanceof Error) throw statements;
      last = statements.at(-1);
      this.#running = new AbortController();
      yield { statements, signal: this.#running.signal };
      this.#running = undefined;
      if (this.#statements.readableLength === 0) this.#prompt();
    }
  }

  [Symbol.dispose](): void {
    this.#lines?.close();
    this.#statements.destroy();
  }

  /** Not by `readline`, which replaces invalid bytes and carriage returns, also inside strings. */
  async #readFile(texts: AsyncIterable<string>): Promise<void> {
    let rest = '';
    for await (const text of texts) {
      const lines = text.split('\n');
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? '';
      for (const line of lines) {
        this.#take(line);
        if (!this.#statements.writable) return;
      }
    }
    if (rest !== '') this.#take(rest);
    this.#end();
  }

  get #isIdle(): boolean {
    return this.#typed === '' && this.#begun.length === 0;
  }

  #take(line: string): void {
    if (this.#isIdle && /^\s*(?:exit|quit|\\q)\s*;?\s*$/i.test(line)) return this.#end();
    if (this.#isIdle && this.#lines !== undefined) this.#line = 1;
    const isFirst = this.#typed === '';
    if (isFirst) this.#origin = { line: this.#line, column: 1 };
    this.#line++;
    this.#typed += `${line}\n`;
    if (!((isFirst || line.includes(';')) && this.#takeEnded())) this.#prompt();
  }

  /** Passes on the statements that have ended. @returns whether one of them can run */
  #takeEnded(): boolean {
    const text = this.#typed;
    let canRun = false;
    this.#typed = '';
    for (const statement of splitScript(text, this.#origin)) {
      if (statement.isEnded) {
        this.#begun.push(statement);
        if (isOpenTransaction(this.#begun)) continue;
        this.#statements.write(this.#begun.splice(0));
        canRun = true;
      } else [this.#typed, this.#origin] = [text.slice(statement.at), statement];
    }
    return canRun;
  }

  #completeWord(line: string, keyspaces: readonly string[]): [string[], string] {
    const text = this.#typed + line;
    // In a string or a comment, and as indentation, a tab is a part of the text.
    const probe = `${text.replaceAll('"', '')}x;`;
    const last = splitScript(probe).at(-1);
    const isText = last === undefined || last.at + last.text.length !== probe.length - 1;
    if (isText || line.trim() === '') return [[`${line}\t`], line];
    return complete(text, keyspaces);
  }

  #end(): void {
    if (!this.#statements.writable) return;
    const rest = [...this.#begun, ...splitScript(this.#typed, this.#origin)];
    if (this.#lines === undefined && rest.length > 0) this.#statements.write(rest);
    this.#statements.end();
    this.#lines?.close();
  }

  #interrupt(): void {
    if (this.#running !== undefined) return this.#running.abort();
    if (this.#isIdle && this.#lines?.line === '') return this.#end();
    [this.#typed, this.#begun] = ['', []];
    // Moves to the end of the line, then deletes everything before it.
    this.#lines?.write(null, { ctrl: true, name: 'e' });
    this.#lines?.write(null, { ctrl: true, name: 'u' });
    this.#prompt();
  }

  #prompt(): void {
    if (this.#lines === undefined || this.#statements.writableEnded) return;
    this.#lines.setPrompt(this.#isIdle ? PROMPT : CONTINUED);
    this.#lines.prompt();
  }
}

/** `HOLDFAST_QUERY_HISTORY` sets the path of the history; empty = no history. */
export function resolveHistoryFile(
  environment: Readonly<Record<string, string | undefined>>,
): string | undefined {
  const { HOLDFAST_QUERY_HISTORY: file, XDG_STATE_HOME: state } = environment;
  if (file !== undefined) return file === '' ? undefined : file;
  const folder = state === undefined || state === '' ? join(homeDirectory(), '.local', 'state') : state;
  return join(folder, 'holdfast', 'query-history');
}

/** The newest statement first. */
function readHistory(file: string | undefined): string[] {
  if (file === undefined) return [];
  try {
    return readFileSync(file, 'utf8').split('\n').filter(Boolean).toReversed();
  } catch {
    return [];
  }
}

/** Statements can contain data, so only the user can read the file. Errors are ignored. */
function keepHistory(file: string | undefined, lines: readonly string[]): void {
  if (file === undefined) return;
  try {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    writeFileSync(file, `${lines.toReversed().join('\n')}\n`, { mode: 0o600 });
  } catch {
    // The home directory may be read-only.
  }
}
