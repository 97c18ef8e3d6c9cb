import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { text as readAll } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { afterAll, describe, expect, it } from 'vitest';
import { PROMPT_HELP } from './prompt-help.ts';
import { resolveHistoryFile, StatementReader } from './statement-reader.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-history-'));
afterAll(() => rmSync(folder, { recursive: true }));

async function read(text: string | Buffer): Promise<readonly string[]> {
  const input = Readable.from([text]);
  using reader = new StatementReader({
    input,
    output: new PassThrough(),
    isTerminal: false,
    historyFile: undefined,
  });
  const statements: string[] = [];
  for await (const statement of reader.statements()) statements.push(statement.text);
  return statements;
}

describe('statements of a file', () => {
  it('end with a semicolon at the end of a line, or with the file', async () => {
    expect(await read("SELECT 'a;b'\n FROM k; \n\nSELECT 2")).toEqual([
      "SELECT 'a;b'\n FROM k; ",
      'SELECT 2',
    ]);
    expect(await read('\n \n')).toEqual([]);
    expect(await read('SELECT 1;\nexit\nSELECT 2;')).toEqual(['SELECT 1;']);
  });

  it.each(['-- old ones;\n AND old;', "'a;\r\nb';", '/* a;\n */;', '"a;\n";', "'--'; -- note"])(
    'do not end inside a comment or a string, as in %j',
    async (text) => {
      expect(await read(`${text}\nSELECT 2;\n-- the end`)).toEqual([text, 'SELECT 2;']);
    },
  );

  it('must be valid UTF-8', async () => {
    await expect(read(Buffer.from("SELECT 'Z\u00fcrich';", 'latin1'))).rejects.toThrow('not valid UTF-8');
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
      statements.push(value.text);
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
    expect((await next).value?.text).toBe("SELECT 'sel\t' FROM\n\tusers;");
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
    expect((await second).value?.text).toBe('SELECT 2;');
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
