import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, it } from 'vitest';
import { findExamples } from '../../framework/page-examples.ts';
import { expectOutput, lacksJq } from '../../framework/page-output.ts';
import { WAIT_MS_MAX, ROOT, sharedCluster, type TestCluster } from '../../framework/cluster.ts';
import { skipIf } from '../../framework/skip-if.ts';

const run = promisify(execFile);
const FILE = join(ROOT, 'docs', 'guide', 'watch.md');
const page = await readFile(FILE, 'utf8');
const examples = findExamples(page, 'bash');

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await sharedCluster();
}, 2 * WAIT_MS_MAX);

it('has examples', () => {
  expect(examples).toHaveLength(2);
});

it.each(examples)('$title', skipIf(lacksJq(examples), 'needs jq'), async (example) => {
  const env = {
    ...process.env,
    API: `${cluster.gatewayUrl}/v1`,
    KEY: `Authorization: Bearer ${cluster.rootKey}`,
  };
  // A watch has no end of its own: curl ends it at a time limit, and reports that as a failure.
  const { stdout } = await run('bash', ['-c', `${example.code}\nexit 0`], { env });
  // When progress events and keep-alive comments come depends on the clock.
  expectOutput([FILE], example, stdout.replaceAll(/^(id: \d+\n)?event: progress\n(.+\n)*|^:.*\n/gm, ''));
});
