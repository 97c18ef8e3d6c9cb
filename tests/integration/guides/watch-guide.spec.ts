import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, it } from 'vitest';
import { findExamples } from '../../framework/page-examples.ts';
import { WAIT_MS_MAX, ROOT, sharedCluster, type TestCluster } from '../../framework/cluster.ts';

const run = promisify(execFile);
const page = await readFile(join(ROOT, 'docs', 'guide', 'watch.md'), 'utf8');
const examples = findExamples(page, 'bash');

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await sharedCluster();
}, 2 * WAIT_MS_MAX);

it('has examples', () => {
  expect(examples).toHaveLength(2);
});

it.each(examples)('$code', async ({ code, output }) => {
  const env = { ...process.env, GATEWAY: cluster.gatewayUrl, TOKEN: cluster.rootKey };
  const { stdout } = await run('bash', ['-c', code], { env });
  const lines = stdout.replaceAll(/\d{10,}/g, 'N').split('\n');
  // The lines of the page, in this order; others may stand between them.
  let at = 0;
  for (const line of output.trimEnd().split('\n')) {
    const found = lines.indexOf(line, at);
    expect([line, found >= at]).toEqual([line, true]);
    at = found + 1;
  }
});
