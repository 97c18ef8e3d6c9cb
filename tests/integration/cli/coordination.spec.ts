import { once } from 'node:events';
import { hostname, tmpdir } from 'node:os';
import type { Client } from '@holdfast/client';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { sharedProcess, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { command, type Ended, startCommand } from '../../framework/command.ts';
import { connect } from '../../framework/patient-client.ts';

let cluster: LaunchedCluster;
let db: Client;
beforeAll(async () => {
  cluster = await sharedProcess();
  db = await connect(cluster.nodesUrl);
});
afterAll(() => db.close());

const overHttp = (): Record<string, string> => ({
  HOLDFAST_URL: cluster.gatewayUrl,
  HOLDFAST_TOKEN: cluster.rootKey,
});
const overTcp = (): Record<string, string> => cluster.nodesEnvironment;
const inspect = (name: string) => db.coordination.inspectLock({ keyspace: 'default', name });

/** Starts `holdfast` as a process, and waits for its first output. */
async function startHolding(...args: readonly string[]) {
  const running = startCommand(tmpdir(), args, overHttp());
  onTestFinished(() => void running.process.kill());
  const [first] = (await once(running.process.stdout!, 'data')) as [Buffer];
  return { ...running, line: first.toString().trim() };
}

describe('lock', () => {
  it('passes a valid fence and signals to the command, and its exit code back', async () => {
    // The background process prints the line. If it started after the signal, it would keep the output open.
    const script =
      'trap "exit 9" TERM; (echo $HOLDFAST_FENCING_TOKEN $HOLDFAST_FENCE; exec sleep 600) & wait';
    const { line, process, ended } = await startHolding('lock', 'cli/é', '--', 'sh', '-c', script);
    const [{ token }] = (await inspect('cli/é')).holders;
    expect(line).toBe(`${token} keyspace=default, name=cli%2F%C3%A9, token=${token}`);
    process.kill('SIGTERM');
    expect(await ended).toMatchObject({ code: 9, err: '' });
    expect((await inspect('cli/é')).holders).toEqual([]);
  });

  it(
    'kills the whole process group when the lock is lost, even if it ignores SIGTERM',
    FULL_SCALE_ONLY,
    async () => {
      const script = '(trap "" TERM; echo $HOLDFAST_FENCING_TOKEN; exec sleep 600) & wait';
      const { line, ended } = await startHolding('lock', 'cli/lost', '--ttl', '3s', '--', 'sh', '-c', script);
      await db.coordination.release({ keyspace: 'default', name: 'cli/lost', token: Number(line) });
      // The output closes only when `sleep` has ended too.
      expect(await ended).toMatchObject({ code: 5, err: expect.stringContaining('was lost') as string });
    },
  );

  it('leaves the queue of the lock when its wait is interrupted', FULL_SCALE_ONLY, async () => {
    await using _held = await db.lock('cli/busy');
    const { process, ended } = startCommand(tmpdir(), ['lock', 'cli/busy', '--', 'echo', 'ran'], overTcp());
    await expect.poll(() => inspect('cli/busy')).toMatchObject({ waiting: 1 });
    process.kill('SIGINT');
    expect(await ended).toEqual({ code: 130, out: '', err: '' });
    expect(await inspect('cli/busy')).toMatchObject({ waiting: 0 });
  });

  it.each([
    [['--try', '--', 'true'], 75],
    [['--wait', '50ms', '--', 'true'], 75],
    [['--permits', '2', '--try', '--', 'true'], 75],
    [['--shared', '--', 'true'], 0],
    [['--shared', '--', 'sh', '-c', 'kill -9 $$'], 137],
    [['--shared', '--', 'no-such-command'], 127],
    [['--shared', '--permits', '2', '--', 'true'], 2],
    [['--shared'], 2],
  ])('beside a shared holder, %j exits with %i', async (args, code) => {
    await using _held = await db.lock('cli/shared', { mode: 'shared' });
    expect((await command(['lock', 'cli/shared', ...args], overHttp())).code).toBe(code);
    expect(await inspect('cli/shared')).toMatchObject({ holders: [{}], waiting: 0 });
  });
});

it('holders names who holds a lock and who waits for it, by default with host and process', async () => {
  const holding = await startHolding(
    'lock',
    'cli/named',
    '--holder',
    'nightly',
    '--',
    'sh',
    '-c',
    'echo; exec sleep 600',
  );
  const waiting = db.lock('cli/named');
  await expect.poll(() => inspect('cli/named')).toMatchObject({ waiting: 1 });
  const { out } = await command(['holders', 'cli/named'], overHttp());
  const rest = [expect.stringMatching(/^\d{4}-.*Z$/), 'exclusive', expect.stringMatching(/^\d+$/)];
  expect(
    out
      .trimEnd()
      .split('\n')
      .map((line) => line.split('\t')),
  ).toEqual([
    ['holds', 'nightly', 'root', ...rest],
    ['waits', `${hostname()}:${process.pid}`, '-', ...rest],
  ]);
  expect(JSON.parse((await command(['holders', 'cli/named', '--json'], overHttp())).out)).toMatchObject({
    holders: [{ holder: 'nightly', requested_at_ms: expect.any(Number) }],
  });
  holding.process.kill();
  await (await waiting).release();
  expect((await command(['holders', 'cli/named', '--json'], overTcp())).out).toBe(
    '{"holders":[],"waiting":0}\n',
  );
});

it('holders points to an election of the same name', async () => {
  await using _leading = await db.election('cli/same').campaign('me');
  expect((await command(['holders', 'cli/same'], overHttp())).err).toContain('holdfast elect cli/same');
});

it('elect leads until it is interrupted, and shows the leader', FULL_SCALE_ONLY, async () => {
  const elect = (...args: readonly string[]): Promise<Ended> =>
    command(['elect', 'cli/leader', ...args], overTcp());
  const { line: token, process, ended } = await startHolding('elect', 'cli/leader', 'host-a');
  expect((await elect()).out).toBe(`${token}\thost-a\n`);
  expect((await elect('--observe', '-n', '1', '--json')).out).toBe(`{"token":${token},"value":"host-a"}\n`);
  expect((await elect('host-b', '--try', '--', 'true')).code).toBe(75);
  process.kill('SIGINT');
  expect((await ended).code).toBe(0);
  expect((await elect()).code).toBe(3);
});

it.each([
  ['http', overHttp],
  ['tcp', overTcp],
])('queue takes a message through its life over %s', async (name, environment) => {
  const run = (action: string, ...args: readonly string[]): Promise<Ended> =>
    command(['queue', action, `cli/${name}`, ...args], environment());
  const done = async (action: string, ...args: readonly string[]): Promise<string> => {
    const { code, out } = await run(action, ...args);
    expect(code).toBe(0);
    return out.trimEnd();
  };
  const body = '{"n": 106242075399214372653}';
  const id = await done('enqueue', body.replace(' ', '\n'), '--max-attempts', '1', '--deduplication-id', 'a');
  expect(await done('enqueue', '2', '--deduplication-id', 'a')).toBe(id);
  expect((await run('enqueue', 'no JSON')).code).toBe(1);
  const [receipt, received] = (await done('receive')).split('\t');
  expect(received).toBe(body);
  await done('extend', receipt, '1m');
  expect(await done('retry', receipt, '--error', 'boom', '--json')).toBe('{"is_dead":true}');
  expect((await run('acknowledge', receipt)).err).toContain('HF_RECEIPT_STALE');
  expect(JSON.parse(await done('messages', '--state', 'dead', '--json'))).toMatchObject({
    id,
    error: 'boom',
    attempts: 1,
  });
  expect((await run('discard')).code).toBe(2);
  expect(await done('redrive', '--all')).toBe(id);
  await done('retry', (await done('receive')).split('\t')[0], '--dead');
  expect(await done('discard', id)).toBe(id);
  expect(await run('redrive', id)).toMatchObject({ code: 3, out: '' });
  expect(await done('stats', '--json')).toBe(
    '{"waiting":0,"ready":0,"delayed":0,"blocked":0,"in_flight":0,"dead":0}',
  );
});

it.each([
  ['http', overHttp],
  ['tcp', overTcp],
])('queue lists, changes and removes waiting messages over %s', async (keyspace, environment) => {
  await db.keyspaces.create(keyspace);
  const run = (...args: readonly string[]): Promise<Ended> =>
    command(['queue', ...args, '-k', keyspace], environment());
  const lines = async (...args: readonly string[]): Promise<readonly string[]> => {
    const { code, out, err } = await run(...args);
    expect(code, err).toBe(0);
    return out.split('\n').slice(0, -1);
  };
  const many = db.keyspace(keyspace).queue('many');
  await many.enqueueMany(Array.from({ length: 100 }, (_, i) => i));
  await many.enqueue(100);
  expect((await lines('messages', 'many')).map((line) => Number(line.split('\t')[1]))).toEqual(
    Array.from({ length: 101 }, (_, i) => i),
  );

  const debounce = ['--replace', '--deduplication-id', 'd', '--delay', '1h'];
  await lines('enqueue', 'later', '1', ...debounce);
  const [id] = await lines('enqueue', 'later', '2', ...debounce);
  expect(await lines('messages', 'later', '--state', 'delayed')).toEqual([`${id}\t2`]);
  const listDepths = async (...prefix: readonly string[]): Promise<readonly string[]> =>
    (await lines('list', ...prefix)).slice(1).map((line) => line.split(/ +/, 3).join());
  expect([await listDepths(), await listDepths('la')]).toEqual([['later,0,1', 'many,101,0'], ['later,0,1']]);
  expect(await run('stats', 'man')).toMatchObject({ code: 3, out: '' });
  expect(await lines('reschedule', 'later', id, '0s', '--json')).toEqual(['{"state":"delayed"}']);
  const [receipt] = (await lines('receive', 'later'))[0].split('\t');
  expect((await run('cancel', 'later', id)).err).toContain('the state of the message is in_flight');
  await lines('retry', 'later', receipt, '--keep-attempt', '--delay', '1h');
  expect(JSON.parse((await lines('messages', 'later', '--state', 'delayed', '--json'))[0])).toMatchObject({
    attempts: 0,
  });
  await lines('cancel', 'later', id);
  expect((await run('cancel', 'later', id)).err).toContain('HF_NOT_FOUND');

  for (const args of [
    ['purge', 'many'],
    ['delete', 'many'],
    ['messages', 'many', '--state', 'gone'],
  ])
    expect((await run(...args)).code).toBe(2);
  expect([await lines('purge', 'many', '--yes'), await lines('delete', 'later', '--yes')]).toEqual([
    ['101'],
    ['0'],
  ]);
  expect(await listDepths()).toEqual(['many,0,0']);
  await lines('stats', 'many');
});

it('rate-limit takes, shows and resets units', async () => {
  const run = (...args: readonly string[]): Promise<Ended> => command(['rate-limit', ...args], overHttp());
  const rate = ['cli/login', '--limit', '3', '--period', '30d'];
  expect(await run('take', ...rate, '--cost', '2')).toMatchObject({ code: 0, out: '1\n' });
  expect(await run('take', ...rate, '--cost', '2')).toMatchObject({ code: 75, out: '1\n' });
  expect(JSON.parse((await run('show', ...rate, '--json')).out)).toMatchObject({
    allowed: true,
    remaining: 1,
  });
  expect(await run('reset', 'cli/login')).toMatchObject({ code: 0, out: '' });
  expect((await run('show', ...rate)).out).toBe('3\n');
  expect((await run('take', 'cli/login')).code).toBe(2);
});
