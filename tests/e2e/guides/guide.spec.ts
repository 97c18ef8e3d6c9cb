import { execFile } from 'node:child_process';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { iterateBlocks, findExamples } from '../../framework/page-examples.ts';
import { expectOutput, lacksJq } from '../../framework/page-output.ts';
import { WAIT_MS_MAX, ROOT, TestCluster } from '../../framework/cluster.ts';

/** Pages whose examples need tokens: they are run as they stand, in their order, and print what the page says. */
const PAGES = [
  'auth.md',
  'browsers.md',
  'cli.md',
  'queries.md',
  'query-cookbook.md',
  'jobs.md',
  'backups.md',
  'locks.md',
  'queues.md',
  'audit.md',
];
/** Whose examples name no token of their own. */
const WITH_TOKEN: ReadonlySet<string> = new Set([
  'audit.md',
  'backups.md',
  'cli.md',
  'locks.md',
  'queues.md',
  'queries.md',
  'query-cookbook.md',
  'jobs.md',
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

  it.skipIf(lacksJq(examples)).each(examples)('$title', async (example) => {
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

it('README: what a reader tries first works as it stands', async () => {
  const readme = readFileSync(join(ROOT, 'README.md'), 'utf8');
  const [, block = ''] = /^## Try it\n\n```\n([\s\S]*?)^```/m.exec(readme) ?? [];
  const lines = block
    .replace(/^URL=.*$/m, `URL=${cluster.gatewayUrl}/v1/keyspaces/default/keys`)
    .replace(/^KEY=.*$/m, `KEY='Authorization: Bearer ${cluster.rootKey}'`)
    .split('\n');
  const known = lines.findIndex((line) => line.includes('<revision>'));
  const play = async (script: readonly string[]): Promise<string> => {
    const options = { cwd: directory, timeout: WAIT_MS_MAX };
    const { stdout } = await run('bash', ['-uo', 'pipefail', '-c', script.join('\n')], options);
    return stdout;
  };
  const before = await play(lines.slice(0, known));
  const [, revision = ''] = /^etag: "(\d+)"/im.exec(before) ?? [];
  const after = await play([
    ...lines.filter((line) => /^(URL|KEY)=/.test(line)),
    ...lines.slice(known).map((line) => line.replace('<revision>', revision)),
  ]);
  const statuses = [...`${before}\n${after}`.matchAll(/HTTP\/1\.1 (\d+)/g)].map(([, status]) =>
    Number(status),
  );
  expect(statuses).toEqual([200, 200, 412, 200, 200, 200]);
  expect(before).toContain('world');
});
