import { execFile } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { iterateBlocks, findExamples } from '../../framework/page-examples.ts';
import { expectOutput, lacksJq } from '../../framework/page-output.ts';
import { WAIT_MS_MAX, ROOT, TestCluster } from '../../framework/cluster.ts';
import { skipIf } from '../../framework/skip-if.ts';

/** Pages whose examples need tokens: they are run as they stand, in their order, and print what the page says. */
const PAGES = [
  'auth.md',
  'browsers.md',
  'cli.md',
  'queries.md',
  '../sql.md',
  'query-cookbook.md',
  'jobs.md',
  'migrations.md',
  'backups.md',
  'locks.md',
  'queues.md',
  'schedules.md',
  'audit.md',
];
/** Whose examples name no token of their own. */
const WITH_TOKEN: ReadonlySet<string> = new Set([
  'audit.md',
  'backups.md',
  'cli.md',
  'locks.md',
  'queues.md',
  'schedules.md',
  'queries.md',
  '../sql.md',
  'query-cookbook.md',
  'jobs.md',
  'migrations.md',
]);
const run = promisify(execFile);

let cluster: TestCluster;
let directory: string;
beforeAll(async () => {
  cluster = await TestCluster.start();
  directory = mkdtempSync(join(tmpdir(), 'holdfast-guide-'));
  const command = join(directory, 'holdfast');
  writeFileSync(
    command,
    `#!/bin/sh\nexec '${process.execPath}' '${join(ROOT, 'apps/cli/bin/holdfast.js')}' "$@"\n`,
  );
  chmodSync(command, 0o755);
}, 2 * WAIT_MS_MAX);
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true, force: true });
});

describe.each(PAGES)('%s', (name) => {
  const file = join(ROOT, 'docs', 'guide', name);
  const page = readFileSync(file, 'utf8');
  const examples = findExamples(page, 'bash');

  it('states the output of every example', () => {
    expect(examples.length).toBe(iterateBlocks(page, 'bash'));
  });

  it.each(examples)('$title', skipIf(lacksJq(examples), 'needs jq'), async (example) => {
    // Some examples end with a command that fails on purpose.
    const script = `${example.code}\nexit 0`;
    const { stdout, stderr } = await run('bash', ['-uo', 'pipefail', '-c', script], {
      cwd: directory,
      timeout: WAIT_MS_MAX,
      env: {
        PATH: `${directory}:${process.env['PATH']}`,
        HOME: directory,
        API: `${cluster.gatewayUrl}/v1`,
        ROOT: `Authorization: Bearer ${cluster.rootKey}`,
        HOLDFAST_URL: cluster.gatewayUrl,
        HOLDFAST_ADMIN: cluster.adminUrl,
        ...(WITH_TOKEN.has(name)
          ? { HOLDFAST_TOKEN: cluster.rootKey, KEY: `Authorization: Bearer ${cluster.rootKey}` }
          : {}),
      },
    });
    expectOutput([file], example, stdout, stderr);
  });
});

/** The programs of these pages name their file in the first line. One without an output is a module for the later ones. */
const STEP = /^```(?<language>ts|bash)\n(?<code>[^]*?)^```\n(?:\n```text\n(?<output>[^]*?)^```)?/gm;

it.each(['README.md', 'docs/getting-started.md', 'docs/tutorial/typescript.md'])(
  '%s works on a new cluster as it stands',
  async (name) => {
    await using own = await TestCluster.start();
    // Within the repository, so that the programs find the client.
    mkdirSync(join(ROOT, '.holdfast'), { recursive: true });
    const cwd = mkdtempSync(join(ROOT, '.holdfast', 'tutorial-'));
    onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
    const env = {
      PATH: `${directory}:${process.env['PATH']}`,
      HOME: directory,
      HOLDFAST_URL: own.gatewayUrl,
      HOLDFAST_TOKEN: own.rootKey,
    };
    const steps = [...readFileSync(join(ROOT, name), 'utf8').matchAll(STEP)];
    expect(steps).not.toEqual([]);
    for (const { groups: { language, code = '', output } = {} } of steps) {
      const file = language === 'ts' ? code.slice('// '.length, code.indexOf('\n')) : 'step.sh';
      writeFileSync(join(cwd, file), code.replaceAll('http://127.0.0.1:7700', own.gatewayUrl));
      if (output === undefined) continue;
      const [program, option] =
        language === 'ts' ? [process.execPath, '--conditions=holdfast-source'] : ['bash', '-e'];
      const { stdout, stderr } = await run(program, [option, file], { cwd, env, timeout: WAIT_MS_MAX });
      expectOutput([join(ROOT, name)], { title: file, code, output }, stdout, stderr);
    }
  },
);
