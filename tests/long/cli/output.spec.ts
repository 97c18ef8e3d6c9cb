import { tmpdir } from 'node:os';
import { beforeAll, expect, it } from 'vitest';
import { sharedProcess } from '../../framework/launched-cluster.ts';
import { command, type Ended, startCommand } from '../../framework/command.ts';

let environment: Record<string, string>;
const holdfast = (...args: readonly string[]): Promise<Ended> => command(args, environment);

beforeAll(async () => {
  const cluster = await sharedProcess();
  environment = { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey };
  await holdfast('keyspace', 'create', 'unprinted');
});

function runWithClosedOutput(...args: readonly string[]): Promise<Ended> {
  const { process, ended } = startCommand(tmpdir(), args, environment);
  process.stdout?.destroy();
  return ended;
}

it('reports that a statement was applied, and keeps its rows, when they cannot be printed', async () => {
  await holdfast('patch', 'a', '{"job":1}', '--create', '-k', 'unprinted');
  const read = await runWithClosedOutput('query', 'SELECT job FROM unprinted');
  expect(read.code).toBe(2);
  expect(read.err).not.toContain('applied');
  const { code, err } = await runWithClosedOutput(
    'query',
    'DELETE FROM unprinted WHERE TRUE RETURNING job',
    '--json',
  );
  expect(code).toBe(1);
  expect(
    err
      .trim()
      .split('\n')
      .map((line): unknown => JSON.parse(line)),
  ).toMatchObject([{ job: 1 }, { outcome: 'applied' }]);
});

it('reports that other changes were applied when their result cannot be printed', async () => {
  const err = expect.stringContaining('(outcome: applied)') as string;
  const queue = ['mails', '-k', 'unprinted'];
  expect(await runWithClosedOutput('queue', 'enqueue', ...queue, '1')).toMatchObject({ code: 0, err });
  expect(await runWithClosedOutput('queue', 'receive', ...queue)).toMatchObject({ code: 1, err });
  expect(await runWithClosedOutput('queue', 'stats', ...queue)).toMatchObject({ code: 0, err: '' });
});

it('fails when a new secret cannot be printed', async () => {
  const create = ['api-key', 'create', '--tenant', 'shop', '--grant', 'read:unprinted', '--json'];
  const { id } = JSON.parse((await holdfast(...create)).out);
  for (const args of [create, ['api-key', 'rotate', id], ['dynamodb', 'env']])
    expect(await runWithClosedOutput(...args), args[1]).toMatchObject({
      code: 1,
      err: expect.stringContaining('the command was carried out'),
    });
});

it('writes the plan of EXPLAIN in the requested format', async () => {
  const explain = async (...options: readonly string[]): Promise<unknown> =>
    JSON.parse((await holdfast('query', 'EXPLAIN SELECT * FROM unprinted', ...options)).out);
  // The estimates of two plans can differ, because statistics are gathered in the background.
  const plan = { step: 'merge', from: [{ from: [{ step: 'full scan' }] }] };
  expect(await explain('--json')).toMatchObject(plan);
  expect(await explain('--format', 'json')).toMatchObject([plan]);
});
