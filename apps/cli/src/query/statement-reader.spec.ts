import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { text as readAll } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { afterAll, describe, expect, it } from 'vitest';
import { PROMPT_HELP } from './prompt-help.ts';
import { resolveHistoryFile, StatementReader, type TypedStatement } from './statement-reader.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-history-'));
afterAll(() => rmSync(folder, { recursive: true }));

function toText({ statements }: TypedStatement): string {
  return statements.map(({ text, isEnded }) => (isEnded ? `${text};` : text)).join(' ');
}

async function read(text: string | Buffer, format = toText): Promise<readonly string[]> {
  const input = Readable.from([Buffer.from(text)]);
  using reader = new StatementReader({
    input,
    output: new PassThrough(),
    isTerminal: false,
    historyFile: undefined,
  });
  const statements: string[] = [];
  for await (const statement of reader.statements()) statements.push(format(statement));
  return statements;
}

describe('statements of a file', () => {
  it('end with a semicolon, or with the file', async () => {
    expect(await read("SELECT 'a;b'\n FROM k; \n\nSELECT 2")).toEqual(["SELECT 'a;b'\n FROM k;", 'SELECT 2']);
    expect(await read('\n \n')).toEqual([]);
    expect(await read('SELECT 1;\nexit\nSELECT 2;')).toEqual(['SELECT 1;']);
  });

  it.each(['a -- old ones;\n AND old;', "'a;\r\nb';", 'a /* a;\n */ b;', '"a;\n";', "'--';"])(
    'do not end inside a comment or a string, as in %j',
    async (text) => {
      expect(await read(`${text} -- note\nSELECT 2;\n-- the end`)).toEqual([text, 'SELECT 2;']);
    },
  );

  it('can share a line, and know their places in the file', async () => {
    const script = '-- a\n\na; b\n c; BEGIN; d;\n/* e;\n */ f; COMMIT; BEGIN;\ng';
    const listPlaces = ({ statements }: TypedStatement): string =>
      statements.map(({ line, column }) => `${line}:${column}`).join();
    expect(await read(script)).toEqual(['a;', 'b\n c;', 'BEGIN; d; f; COMMIT;', 'BEGIN; g']);
    expect(await read(script, listPlaces)).toEqual(['3:1', '3:4', '4:5,4:12,6:5,6:8', '6:16,7:1']);
  });

  it('is UTF-8, or UTF-16 with a byte order mark', async () => {
    expect(await read(Buffer.from("\uFEFFa 'ü'; b;\r\n", 'utf16le'))).toEqual(["a 'ü';", 'b;']);
    await expect(read(Buffer.from("a;\nSELECT 'Z\u00fcrich';", 'latin1'))).rejects.toThrow(
      /^standard input: line 2 is not valid UTF-8; .*--encoding.*\. The script has already run up to the statement in line 1$/,
    );
    await expect(read(Buffer.from("SELECT 'Z\u00fcrich';", 'latin1'))).rejects.toThrow(/utf-16le$/);
  });
});

describe('a prompt', () => {
  const historyFile = join(folder, 'new', 'history');

  /** Types each text when the prompt is ready for a statement. */
  async function type(...texts: readonly string[]): Promise<readonly string[]> {
    const input = new PassThrough();
    using reader = new StatementReader({ input, output: new PassThrough(), isTerminal: true, historyFile });
    const typed = reader.statements();
    const statements: string[] = [];
    for (const text of [...texts, '\u0004']) {
      const next = typed.next();
      input.write(text);
      const { value, done } = await next;
      if (done === true) return statements;
      statements.push(toText(value));
    }
    return [...statements, 'goes on after Ctrl-D'];
  }

  it('drops on Ctrl-C what is typed so far, and ends on Ctrl-C when there is nothing', async () => {
    expect(await type('SELECT 1\rFROM \u0003SELECT 2;\r', '\u0003', 'SELECT 4;\r')).toEqual(['SELECT 2;']);
  });

  it('answers help, and completes words with Tab except in strings', async () => {
    const [input, output] = [new PassThrough(), new PassThrough()];
    const keyspaces = (): string[] => ['users'];
    using reader = new StatementReader({
      input,
      output,
      isTerminal: true,
      historyFile: undefined,
      keyspaces,
    });
    const next = reader.statements().next();
    for (const key of "help\rSEL\t 'sel\t' FROM\r\tu\t;\r") {
      input.write(key);
      await setImmediate();
    }
    expect(toText((await next).value)).toBe("SELECT 'sel\t' FROM\n\tusers;");
    expect(await readAll(output.end())).toContain(PROMPT_HELP);
  });

  it('drops on Ctrl-C what runs, and goes on', async () => {
    const input = new PassThrough();
    const options = { input, output: new PassThrough(), isTerminal: true, historyFile: undefined };
    using reader = new StatementReader(options);
    const typed = reader.statements();
    const first = typed.next();
    input.write('SELECT 1;\r');
    const { value } = await first;
    const aborted = once(value?.signal as AbortSignal, 'abort');
    input.write('\u0003');
    await aborted;
    const second = typed.next();
    input.write('SELECT 2;\r');
    expect(toText((await second).value)).toBe('SELECT 2;');
  });

  it('remembers lines, for the next time as well, in a file for the user alone', async () => {
    expect(await type('SELECT 3;\r')).toEqual(['SELECT 3;']);
    // Two times "arrow up".
    expect(await type('\u001b[A\u001b[A\r')).toEqual(['SELECT 2;']);
    expect(readFileSync(historyFile, 'utf8')).toBe('SELECT 1\nSELECT 3;\nSELECT 2;\n');
    expect(statSync(historyFile).mode & 0o777).toBe(0o600);
  });

  it('runs neither an unfinished statement nor one with invalid bytes', async () => {
    expect(await type('DELETE FROM k WHERE old\r\u0004')).toEqual([]);
    await expect(type("SELECT 'caf\uFFFD';\r")).rejects.toThrow('not valid UTF-8');
  });

  it('stores its history at the path of the environment', () => {
    expect(resolveHistoryFile({ HOLDFAST_QUERY_HISTORY: '/a' })).toBe('/a');
    expect(resolveHistoryFile({ HOLDFAST_QUERY_HISTORY: '' })).toBeUndefined();
    expect(resolveHistoryFile({ XDG_STATE_HOME: '/s' })).toBe('/s/holdfast/query-history');
  });
});

it('counts no column for a byte order mark', async () => {
  expect(await read('\uFEFFa;', ({ statements }) => String(statements[0].column))).toEqual(['1']);
});
