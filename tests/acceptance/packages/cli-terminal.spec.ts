import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ROOT, sharedProcess, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { command } from '../../framework/command.ts';
import { skipIf } from '../../framework/skip-if.ts';

const hasScript = spawnSync('script', ['--version']).stdout?.toString().includes('util-linux') ?? false;
const folder = mkdtempSync(join(tmpdir(), 'holdfast-terminal-'));
let cluster: LaunchedCluster;
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** The lines that a terminal shows after this output. It knows the control sequences of a progress bar. */
function screenOf(output: string): readonly string[] {
  const lines = [''];
  let cursor = { row: 0, column: 0 };
  let saved = cursor;
  for (const [token] of output.matchAll(/\p{Cc}(?:(?<![\r\n])(?:[78]|\[[?\d;]*[A-Za-z]))?|./gu)) {
    const { row, column } = cursor;
    const line = lines[row] ?? '';
    const sequence = token.slice(1);
    if (token === '\n') cursor = { row: row + 1, column };
    else if (token === '\r' || sequence === '[1G') cursor = { row, column: 0 };
    else if (sequence === '7') saved = cursor;
    else if (sequence === '8') cursor = saved;
    else if (sequence === '[2K') lines[row] = '';
    else if (sequence === '[0K') lines[row] = line.slice(0, column);
    else if (sequence === '') {
      lines[row] = line.padEnd(column).slice(0, column) + token + line.slice(column + 1);
      cursor = { row, column: column + 1 };
    }
  }
  return lines.filter((line) => line !== '');
}

/** Runs the command under a pseudo-terminal, and types `input`. */
async function inTerminal(
  line: string,
  input = '',
): Promise<{ readonly output: string; readonly screen: readonly string[] }> {
  const holdfast = `'${process.execPath}' --disable-warning=ExperimentalWarning '${join(ROOT, 'apps/cli/bin/holdfast.js')}'`;
  const env = { PATH: process.env['PATH'], HOME: folder, TERM: 'xterm', ...cluster.nodesEnvironment };
  const script = spawn('script', ['-qc', `stty cols 200 rows 50; ${holdfast} ${line}`, '/dev/null'], {
    cwd: folder,
    env,
  });
  let output = '';
  script.stdout.setEncoding('utf8').on('data', (text: string) => (output += text));
  script.stdin.write(input);
  await once(script, 'close');
  return { output, screen: screenOf(output) };
}

describe('in a terminal', skipIf(!hasScript, 'needs script of util-linux'), () => {
  const holdfast = (...args: string[]) => command(args, cluster.nodesEnvironment);
  beforeAll(async () => {
    cluster = await sharedProcess();
    await holdfast('keyspace', 'create', 'terminal');
    writeFileSync(
      join(folder, 'in.ndjson'),
      '{"key":"a","value":1}\n{"key":"b","value":1,"content_type":"\u00e4"}\n',
    );
  });

  it.each([
    ['import in.ndjson -k terminal', [/^line 2: /, /^1 row /]],
    ['export out.ndjson -k terminal', [/^1 row /]],
  ])('the progress bar of `%s` leaves the messages and the result', async (line, expected) => {
    const { output, screen } = await inTerminal(line);
    expect(output).toContain('rows | ');
    expect(screen).toEqual(expected.map((pattern) => expect.stringMatching(pattern) as string));
  });

  it('deletes a keyspace only after its name is typed', async () => {
    expect((await inTerminal('keyspace delete terminal', 'y\n')).output).toContain('nothing was changed');
    expect((await holdfast('keyspace', 'describe', 'terminal')).code).toBe(0);
    await inTerminal('keyspace delete terminal', 'terminal\n');
    expect((await holdfast('keyspace', 'describe', 'terminal')).code).toBe(3);
  });
});
