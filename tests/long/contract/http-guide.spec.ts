import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { iterateBlocks, findExamples } from '../../framework/page-examples.ts';
import { expectOutput, lacksJq } from '../../framework/page-output.ts';
import { WITHOUT_AUTH } from '../../framework/cluster-under-test.ts';
import { TestCluster } from '../../framework/cluster.ts';
import { skipIf } from '../../framework/skip-if.ts';

/** The examples of the guide are run as they stand, in the order in which they stand, and print what the page says. */
const GUIDE = join(import.meta.dirname, '..', '..', '..', 'docs', 'guide');
const PAGES = ['http.md', 'keyspaces.md', 'leaderless.md'];
const run = promisify(execFile);

let cluster: TestCluster;
let directory: string;
beforeAll(async () => {
  cluster = await TestCluster.start(undefined, WITHOUT_AUTH);
  directory = await mkdtemp(join(tmpdir(), 'holdfast-guide-'));
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(directory, { recursive: true, force: true });
});

describe.each(PAGES)('%s', async (name) => {
  const page = await readFile(join(GUIDE, name), 'utf8');
  const examples = findExamples(page, 'bash');

  it('states the output of every example', () => {
    expect(examples.length).toBe(iterateBlocks(page, 'bash'));
  });

  it.each(examples)('$title', skipIf(lacksJq(examples), 'needs jq'), async (example) => {
    const api = `${cluster.gatewayUrl}/v1`;
    const { stdout } = await run('bash', ['-euo', 'pipefail', '-c', example.code], {
      cwd: directory,
      timeout: 150_000,
      env: {
        ...process.env,
        API: api,
        URL: `${api}/keyspaces/default/keys`,
        KEY: 'Authorization: Bearer any',
      },
    });
    expectOutput([join(GUIDE, name)], example, stdout);
  });
});
