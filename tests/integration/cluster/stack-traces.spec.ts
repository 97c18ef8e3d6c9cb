import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@holdfast/launcher';
import { expect, it, onTestFinished } from 'vitest';
import { BUNDLES, ROOT, START_MS } from '../../framework/server-processes.ts';

const DIST = join(BUNDLES, 'dist');
/** Prints the stack and ends the process when a private method first sets a timer. */
const PRINT_STACK = `
  import { writeSync } from 'node:fs';
  const original = globalThis.setTimeout;
  globalThis.setTimeout = (...args) => {
    const { stack } = new Error();
    if (!/at #|\\.#/.test(stack)) return original(...args);
    writeSync(1, stack);
    process.exit(0);
  };`;

it('names a private method in a stack trace of a data node, and resolves its line as the guide shows', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-trace-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [tcp, http] = await freePorts(2);
  const preload = `data:text/javascript,${encodeURIComponent(PRINT_STACK)}`;
  const trace = execFileSync(process.execPath, ['--import', preload, join(DIST, 'data-node.js')], {
    encoding: 'utf8',
    timeout: START_MS,
    env: {
      HOLDFAST_NODE_ID: '1',
      HOLDFAST_CLUSTER_ID: '0a1b2c3d4e5f60718293a4b5c6d7e8f9',
      HOLDFAST_ADDRESS: `127.0.0.1:${tcp}`,
      HOLDFAST_MEMBERS: `1=127.0.0.1:${tcp}`,
      HOLDFAST_HTTP_PORT: String(http),
      HOLDFAST_DATA_DIRECTORY: directory,
    },
  });

  const guide = readFileSync(join(ROOT, 'docs', 'operations', 'observe.md'), 'utf8');
  const [, script] = /`resolve-trace\.mjs`:\s+```js\n(.*?)```/s.exec(guide) ?? [];
  // The script finds the directory in its second argument.
  const resolved = execFileSync(process.execPath, ['--input-type=module', '--eval', script, 'script', DIST], {
    input: trace,
    encoding: 'utf8',
  });

  // The frame below that of a private method points at the opening parenthesis of its call.
  const [, method, file, line, column] =
    /(#\w+) \(.*\n.*?((?:libs|apps)\/\S+\.ts):(\d+):(\d+)/.exec(resolved) ?? expect.fail(resolved);
  const source = readFileSync(join(ROOT, file), 'utf8').split('\n')[Number(line) - 1];
  expect(source.slice(0, Number(column)).slice(-method.length - 1), resolved).toBe(`${method}(`);
});

it('has bundles in ASCII that do not refer to their source maps', () => {
  const files = readdirSync(DIST).filter((name) => name.endsWith('.js'));
  const unwanted = /^\/\/# sourceMappingURL=|[\u0080-\uffff]/m;
  expect(files.filter((name) => unwanted.test(readFileSync(join(DIST, name), 'utf8')))).toEqual([]);
});
