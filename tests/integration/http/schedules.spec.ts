import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { createApiKey } from '../../framework/api-keys.ts';
import { sharedProcess, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { command } from '../../framework/command.ts';
import { Http, parseBody } from '../../framework/http.ts';

const YEARLY = { cron: '@yearly', queue: 'team/jobs' };

let cluster: LaunchedCluster;
beforeAll(async () => {
  cluster = await sharedProcess();
});

/** @param line the method and the path, which is relative to the default keyspace unless it begins with a slash */
async function send(http: Http, line: string, body?: unknown): Promise<Record<string, unknown>> {
  const [method, path] = line.split(' ') as ['GET', string];
  const answer = await http.request(
    method,
    path.startsWith('/') ? path : `/v1/keyspaces/default/${path}`,
    body === undefined ? {} : { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } },
  );
  return { ...(parseBody(answer) as object), status: answer.status };
}

async function withGrant(role: string): Promise<Http> {
  const grants = [{ role, keyspace: 'default', prefix: 'team/' }];
  const { key } = await send(cluster.http, 'POST /v1/api-keys', { tenant: 'team', grants });
  const http = new Http(cluster.gatewayUrl, String(key));
  onTestFinished(() => http.close());
  return http;
}

it('a data node enqueues the occurrences of a schedule', async () => {
  const { http } = cluster;
  const created = await send(http, 'PUT schedules/a/b', { cron: '* * * * * *', queue: 'ticks', body: [1] });
  const atMs = Number(created['next_at_ms']);
  for (const scheduledAtMs of [atMs, atMs + 1000])
    expect(await send(http, 'POST queues/ticks:receive', { wait_ms: 30_000 })).toMatchObject({
      messages: [{ body: [1], schedule: 'a/b', scheduled_at_ms: scheduledAtMs }],
    });
  expect(await send(http, 'DELETE schedules/a/b')).toEqual({ status: 200, deleted: true });
  expect(await send(http, 'GET schedules/a/b')).toMatchObject({ status: 404, code: 'HF_SCHEDULE_NOT_FOUND' });
});

it.each([
  { cron: '61 * * * *' },
  { time_zone: 'CEST+1' },
  { catch_up_ms: 1 },
  { delay_ms: 1 },
  { queue: '\n' },
])('refuses %j, and stores nothing', async (invalid) => {
  expect(await send(cluster.http, 'PUT schedules/bad', { ...YEARLY, ...invalid })).toMatchObject({
    status: 400,
  });
  expect(await send(cluster.http, 'GET schedules?prefix=bad')).toEqual({ status: 200, schedules: [] });
});

it('needs rights for the name of a schedule and for its queue, and `admin` for seconds', async () => {
  const [reader, writer] = [await withGrant('read'), await withGrant('write')];
  const step = { name: 'other', id: '1-0', if_waiting: true };
  const requests: readonly (readonly [Http, string, number, unknown?])[] = [
    [writer, 'PUT schedules/team/a', 200, YEARLY],
    [writer, 'PUT schedules/other', 403, YEARLY],
    [writer, 'PUT schedules/team/b', 403, { ...YEARLY, queue: 'other' }],
    [writer, 'PUT schedules/team/b', 403, { ...YEARLY, cron: '0 0 0 1 1 *' }],
    [reader, 'PUT schedules/team/b', 403, YEARLY],
    [reader, 'GET schedules/team/a', 200],
    [reader, 'GET schedules/other', 403],
    [reader, 'GET schedules?prefix=team/', 200],
    [reader, 'GET schedules', 403],
    [writer, 'POST schedules/team/a:run', 200],
    [writer, 'POST schedules/team/none:run', 404],
    [writer, 'POST schedules/team/none:pause', 404],
    [cluster.http, 'PUT schedules/team/a', 200, { ...YEARLY, queue: 'other' }],
    [writer, 'POST schedules/team/a:run', 403],
    [reader, 'DELETE schedules/team/a', 403],
    [writer, 'DELETE schedules/team/a', 200],
    [writer, 'POST /v1/transactions', 403, { cancel: [step] }],
    [writer, 'POST /v1/transactions', 403, { reschedule: [{ ...step, delay_ms: 1 }] }],
    [writer, 'POST /v1/transactions', 200, { cancel: [{ ...step, name: 'team/jobs' }] }],
  ];
  for (const [http, line, status, body] of requests)
    expect([line, (await send(http, line, body))['status']]).toEqual([line, status]);
});

it('the command line manages schedules', async () => {
  const run = (...args: readonly string[]) =>
    command(['schedule', ...args], {
      HOLDFAST_URL: cluster.gatewayUrl,
      HOLDFAST_TOKEN: cluster.rootKey,
    });
  const settings = ['--cron', '0 3 1 1 *', '--time-zone', 'Asia/Tokyo', '--queue', 'q', '--catch-up', '1h'];
  expect((await run('set', 'cli', '106242075399214372653', ...settings)).out).toMatch(
    /Asia\/Tokyo +q +- +\d+-12-31T18:00:00Z/,
  );
  const { out } = await run('list', 'cli', '--json');
  expect(out).toMatch(/^\{"name":"cli",.*"catch_up_ms":3600000,.*"body":106242075399214372653\}\n$/);
  expect((await run('show', 'cli', '--json')).out).toBe(out);
  expect((await run('pause', 'cli')).out).toContain('paused');
  expect((await run('run', 'cli')).out).toMatch(/^\d+-0\n$/);
  expect((await run('resume', 'cli', '--json')).out).toBe(out);
  expect([(await run('delete', 'cli')).code, (await run('delete', 'cli')).code]).toEqual([0, 3]);
});

it('the schedule of a job needs an API key, survives its rotation, and stops with its revocation', async () => {
  const grants = [{ role: 'write', keyspace: 'default' }];
  const { id } = await createApiKey(cluster, ...grants);
  const run = (token: string, ...args: readonly string[]) =>
    command(args, {
      HOLDFAST_URL: cluster.gatewayUrl,
      HOLDFAST_ADMIN: cluster.adminUrl,
      HOLDFAST_TOKEN: token,
    });
  const query = 'query=UPDATE "default" SET n = 1 WHERE n = 0';
  const set = ['job', 'schedule', 'set', 'of-team', 'statement', query, '--cron', '0 0 29 2 *'];
  const { token } = await send(cluster.http, 'POST /v1/tokens', { grants });
  expect((await run(String(token), ...set)).err).toContain('A temporary token cannot');
  expect((await run(cluster.rootKey, ...set, '--owner-key', id)).out).toContain(id);
  const stranger = await createApiKey(cluster, { role: 'write', keyspace: 'other*' });
  expect(
    (await run(stranger.key, ...set.map((word) => word.replace('default', 'other-team')))).err,
  ).toContain('Somebody else has a schedule');
  const rotated = (await run(cluster.rootKey, 'api-key', 'rotate', id, '--overlap', '0s')).out.trim();
  expect((await run(rotated, 'job', 'schedule', 'list')).out).toMatch(/of-team .*-02-29T/);
  expect((await run(cluster.rootKey, 'api-key', 'revoke', id)).out).toContain(
    'The job schedule of-team has stopped.',
  );
  expect((await run(cluster.rootKey, 'job', 'schedule', 'list')).out).toContain(
    'stopped: its API key was revoked',
  );
  expect((await run(cluster.rootKey, 'job', 'schedule', 'delete', 'of-team')).code).toBe(0);
});
