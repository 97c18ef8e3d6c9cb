import { execFile } from 'node:child_process';
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { iterateBlocks, findExamples } from '../../framework/page-examples.ts';
import { type RunningGateway, WITHOUT_AUTH } from '../../framework/cluster-under-test.ts';
import { sharedCluster, type TestCluster } from '../../framework/cluster.ts';

/** The examples of the guide are programs: each runs as a process of its own, against a cluster of processes. */
const ROOT = join(import.meta.dirname, '..', '..', '..');
const SCRATCH = join(ROOT, '.holdfast', 'guide');
const pageOf = (name: string): Promise<string> => readFile(join(ROOT, 'docs', 'guide', name), 'utf8');
const pages = await Promise.all(
  [
    'client.md',
    'patches.md',
    'queries.md',
    '../sql.md',
    'transactions.md',
    'feeds.md',
    'locks.md',
    'queues.md',
    'schedules.md',
    'schemas.md',
  ].map(pageOf),
);
const run = promisify(execFile);

let cluster: TestCluster;
let gateway: RunningGateway;

beforeAll(async () => {
  await mkdir(SCRATCH, { recursive: true });
  cluster = await sharedCluster();
  gateway = await cluster.addGateway(WITHOUT_AUTH);
});
afterAll(async () => {
  await rm(SCRATCH, { recursive: true, force: true });
});

/** The ports of the page stand for those of this run. */
function atThisRun(code: string, url: string): string {
  const [first, second] = cluster.addresses;
  return code
    .replaceAll('127.0.0.1:7711', first)
    .replaceAll('127.0.0.1:7712', second)
    .replaceAll('http://127.0.0.1:7700', url);
}

it('the pages have examples, and each states its output', () => {
  const blocks = pages.map((page) => iterateBlocks(page, 'ts'));
  expect(pages.map((page) => findExamples(page, 'ts').length)).toEqual(blocks);
  expect(blocks[0]).toBeGreaterThanOrEqual(9);
});

it.each(pages.flatMap((page) => findExamples(page, 'ts')))('$title', async ({ title, code, output }) => {
  const file = join(SCRATCH, `${title.toLowerCase().replaceAll(/[^a-z]+/g, '-')}.ts`);
  await writeFile(file, atThisRun(code, gateway.url));
  const { stdout } = await run(process.execPath, ['--conditions=holdfast-source', file], {
    timeout: 150_000,
  });
  expect(stdout).toBe(output);
});
