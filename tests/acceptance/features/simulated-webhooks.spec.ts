/** The dispatchers of gateways on a simulated cluster, with receivers in virtual time. */
import { SystemRecords, WrappingKeys } from '@holdfast/access';
import type { DirectClient } from '@holdfast/client/direct';
import { MESSAGE_BYTES_MAX, wait } from '@holdfast/coordination';
import { Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { type CoordinationCluster, inCluster } from '@holdfast/sim/testing/coordination-cluster';
import {
  type SendResult,
  WEBHOOK_CONCURRENCY_MAX,
  WEBHOOK_CONCURRENCY_TOTAL_MAX,
  WEBHOOK_HELD_BYTES_MAX,
  WEBHOOK_STALE_MS,
  WebhookDispatcher,
  type WebhookRequest,
  WEBHOOKS_MAX,
  type WebhookSettings,
  WebhookStore,
} from '@holdfast/webhooks';
import { expect, it } from 'vitest';

const SETTINGS: WebhookSettings = {
  owner: { id: 'root', tenant: 'root' },
  url: '',
  format: 'plain',
  timeoutMs: 5000,
  concurrency: 4,
  paused: false,
};
const EMPTY = { waiting: 0, inFlight: 0, dead: 0 };
const HANGS = { afterMs: Number.POSITIVE_INFINITY };
/** For the limits of a gateway, which take many writes to reach and do not depend on replication. */
const ONE_NODE = { nodes: 1 };

type Respond = (request: WebhookRequest) => { afterMs?: number; status?: number; retryAfter?: string };

const storeOf = (db: DirectClient, world: CoordinationCluster): WebhookStore =>
  new WebhookStore({
    records: new SystemRecords(db),
    keyspaces: db.keyspaceAdmin,
    random: db.world.random,
    clock: world.addClientMachine(0).clock,
    wrappingKeys: new WrappingKeys('1'.repeat(64)),
  });

/** The URL of the webhook is the name of its queue. */
const set = (
  store: WebhookStore,
  name: string,
  settings: Partial<WebhookSettings> = {},
  keyspace = 'default',
) => store.set({ keyspace, name }, { ...SETTINGS, url: name, ...settings }, {});

function startGateway(world: CoordinationCluster, respond: Respond) {
  const { db, host } = world.open();
  const { clock, random } = world.addClientMachine(0);
  const bodies: string[] = [];
  const send = async (request: WebhookRequest, signal: AbortSignal): Promise<SendResult> => {
    bodies.push(String(request.body));
    const { afterMs = 1, status = 200, retryAfter } = respond(request);
    await wait(clock, Math.min(afterMs, request.timeoutMs), signal).catch(() => undefined);
    return afterMs > request.timeoutMs || signal.aborted ? { error: 'no response' } : { status, retryAfter };
  };
  const observer = { attempted: () => undefined, failed: () => undefined };
  const parts = { coordination: db.coordination, store: storeOf(db, world), clock, random, send, observer };
  return {
    dispatcher: new WebhookDispatcher({ ...parts, isOwnerEnded: () => Promise.resolve(false) }),
    host,
    bodies,
  };
}

it.each([1, 2])('delivers each group in order while gateways, nodes and the receiver fail: seed %i', (seed) =>
  inCluster(
    async (db, world) => {
      const [random, store, cluster] = [new Prng(seed), storeOf(db, world), world];
      const queue = db.queue<[group: number, sequence: number]>('events');
      const [groups, length] = [5, 40];
      await set(store, 'events');
      for (let sequence = 0; sequence < length; sequence++)
        for (let group = 0; group < groups; group++)
          await queue.enqueue([group, sequence], { group: `g${group}`, maxAttempts: 1000, backoffMs: 1 });

      // The next message of each group that the receiver has not accepted.
      const expected = Array<number>(groups).fill(0);
      const violations: string[] = [];
      const respond: Respond = ({ body }) => {
        const [group, sequence] = JSON.parse(String(body)) as [number, number];
        if (sequence > expected[group] || sequence < expected[group] - 1) violations.push(String(body));
        if (randomChance(random, 0.2)) return randomPick(random, [{ status: 500 }, { status: 302 }, HANGS]);
        expected[group] = sequence + 1;
        return { afterMs: randomInteger(random, 1, 4000) };
      };
      const gateways = [0, 1, 2].map(() => startGateway(world, respond));
      for (let round = 0; round < 12; round++) {
        await world.sleep(randomInteger(random, 500, 3000));
        const [at, server] = [randomInteger(random, 0, 2), randomPick(random, cluster.servers)];
        if (round % 4 === 0) {
          await gateways[at].dispatcher.close();
          gateways[at] = startGateway(world, respond);
        } else if (round % 4 === 1) {
          cluster.network.partition([gateways[at].host], cluster.serverHosts);
          await world.sleep(randomInteger(random, 1000, 40_000));
          cluster.network.healAll();
        } else if (round % 4 === 2) {
          await store.rotate({ keyspace: 'default', name: 'events' }, 0, {});
        } else {
          cluster.kill(server, 'kill');
          await world.sleep(2000);
          cluster.start(server);
        }
      }
      while (expected.some((next) => next < length) && violations.length === 0) await world.sleep(1000);
      await world.sleep(60_000);
      expect(violations).toEqual([]);
      expect(await queue.stats()).toMatchObject(EMPTY);
    },
    { seed },
  ),
);

it('receivers that hang take only their own slots and a bounded amount of memory', () =>
  inCluster(async (db, world) => {
    const store = storeOf(db, world);
    const slow = ['slow/1', 'slow/2', 'slow/3'];
    const large = 'x'.repeat(MESSAGE_BYTES_MAX - 2);
    for (const name of slow) {
      await set(store, name, { concurrency: 45, timeoutMs: 60_000 });
      for (let i = 0; i < 46; i++) await db.queue(name).enqueue(large);
    }
    await set(store, 'few', { concurrency: 2, timeoutMs: 60_000 });
    await set(store, 'fast');
    const sent: string[] = [];
    startGateway(world, ({ url }) => (sent.push(url) > 0 && url === 'fast' ? {} : HANGS));
    const count = (prefix: string): number => sent.filter((url) => url.startsWith(prefix)).length;
    await db.queue('few').enqueueMany([1, 2, 3]);
    await world.sleep(3000);
    await db.queue('fast').enqueueMany([1, 2]);
    await world.sleep(3000);
    expect(await db.queue('fast').stats()).toMatchObject(EMPTY);
    expect([count('slow'), count('few')]).toEqual([WEBHOOK_HELD_BYTES_MAX / MESSAGE_BYTES_MAX - 1, 2]);
  }, ONE_NODE));

it('backs off after failures, and uses no attempt for Retry-After', () =>
  inCluster(async (db, world) => {
    await set(storeOf(db, world), 'jobs');
    const responses = [{ status: 500 }, { status: 429, retryAfter: '30' }, { status: 500 }, HANGS];
    const times: number[] = [];
    startGateway(world, () => responses[times.push(world.nowMs) - 1]);
    await db.queue('jobs').enqueue(1, { maxAttempts: 3 });
    await world.sleep(120_000);
    expect(times.slice(1).map((ms, i) => Math.round((ms - times[i]) / 1000))).toEqual([1, 30, 2]);
    expect(await Array.fromAsync(db.queue('jobs').messages('dead'))).toMatchObject([
      { error: 'no response' },
    ]);
  }));

it('a gateway that stops returns its messages with their attempts', () =>
  inCluster(async (db, world) => {
    await set(storeOf(db, world), 'jobs', { timeoutMs: 60_000 });
    await db.queue('jobs').enqueueMany([1, 2, 3, 4, 5], { maxAttempts: 1 });
    const { dispatcher, bodies } = startGateway(world, () => HANGS);
    await world.sleep(2000);
    await dispatcher.close();
    expect(bodies).toHaveLength(4);
    expect(await db.queue('jobs').stats()).toMatchObject({ ready: 5, inFlight: 0, dead: 0 });
  }));

it('does not send a message again after an outage that is shorter than its delivery', () =>
  inCluster(async (db, world) => {
    await set(storeOf(db, world), 'jobs');
    const { host, bodies } = startGateway(world, () => ({ afterMs: 3000 }));
    await db.queue('jobs').enqueue(1);
    while (bodies.length === 0) await world.sleep(100);
    for (const server of world.servers) world.kill(server, 'kill');
    world.network.breakConnections((from) => from === host);
    await world.sleep(12_000);
    world.startAll();
    await world.sleep(60_000);
    expect(bodies).toEqual(['1']);
    expect(await db.queue('jobs').stats()).toMatchObject(EMPTY);
  }));

it('sends nothing while a webhook is paused or after it is deleted', () =>
  inCluster(async (db, world) => {
    const store = storeOf(db, world);
    const { bodies } = startGateway(world, () => ({}));
    const enqueueAfter = async (change: Promise<unknown>, body: number): Promise<string> => {
      await change;
      await world.sleep(1500);
      await db.queue('jobs').enqueue(body);
      await world.sleep(1500);
      return bodies.join('');
    };
    expect(await enqueueAfter(set(store, 'jobs'), 1)).toBe('1');
    expect(await enqueueAfter(set(store, 'jobs', { paused: true }), 2)).toBe('1');
    expect(await enqueueAfter(set(store, 'jobs'), 3)).toBe('123');
    expect(await enqueueAfter(store.delete({ keyspace: 'default', name: 'jobs' }, {}), 4)).toBe('123');
  }));

it('a gateway that cannot check for changes drops its webhooks, and finds them again', () =>
  inCluster(async (db, world) => {
    await set(storeOf(db, world), 'jobs');
    const { dispatcher, host, bodies } = startGateway(world, () => ({}));
    await world.sleep(2000);
    world.network.partition([host], world.serverHosts);
    await world.sleep(WEBHOOK_STALE_MS + 10_000);
    expect(dispatcher.webhooks).toEqual([]);
    world.network.healAll();
    await db.queue('jobs').enqueue(1);
    await world.sleep(20_000);
    expect(bodies).toEqual(['1']);
  }));

it('survives the restore of its keyspace, but does not pass to a new keyspace of the same name', () =>
  inCluster(async (db, world) => {
    const [store, queue] = [storeOf(db, world), db.keyspace('shop').queue('jobs')];
    const { id } = await db.keyspaces.create('shop');
    await set(store, 'jobs', {}, 'shop');
    const staged = await db.keyspaceAdmin.stage('holdfast-restore-1', {}, 'restore');
    const { bodies } = startGateway(world, () => ({}));
    await world.sleep(2000);
    await db.keyspaceAdmin.publish(staged, 'shop', id);
    await queue.enqueue(1);
    await world.sleep(10_000);
    expect(await store.list('shop', {})).toHaveLength(1);

    await db.keyspaces.delete('shop');
    await db.keyspaces.create('shop');
    await queue.enqueue(2);
    await world.sleep(20_000);
    expect(bodies).toEqual(['1']);
    expect(await store.listAll()).toEqual([]);
  }));

it('concurrent changes cannot exceed the total concurrency', () =>
  inCluster(async (db, world) => {
    const [store, settings] = [storeOf(db, world), { concurrency: WEBHOOK_CONCURRENCY_MAX }];
    for (let i = 1; i < WEBHOOK_CONCURRENCY_TOTAL_MAX / WEBHOOK_CONCURRENCY_MAX; i++)
      await set(store, `q${i}`, settings);
    const results = await Promise.allSettled(['a', 'b', 'c'].map((name) => set(store, name, settings)));
    expect(results.map(({ status }) => status).toSorted()).toEqual(['fulfilled', 'rejected', 'rejected']);
    await set(store, 'q1', settings);
  }));

it('serves the greatest number of webhooks, and refuses one more', () =>
  inCluster(async (db, world) => {
    const store = storeOf(db, world);
    for (let i = 0; i < WEBHOOKS_MAX; i++) await set(store, `q${i}`);
    await expect(set(store, 'more')).rejects.toThrow(`at most ${WEBHOOKS_MAX} webhooks`);
    const { bodies } = startGateway(world, () => ({}));
    await world.sleep(3000);
    await Promise.all(Array.from({ length: WEBHOOKS_MAX }, (_, i) => db.queue(`q${i}`).enqueue(i)));
    await world.sleep(3000);
    expect(new Set(bodies).size).toBe(WEBHOOKS_MAX);
  }, ONE_NODE));

it('concurrent changes of different webhooks through one gateway all succeed', () =>
  inCluster(async (db, world) => {
    const store = storeOf(db, world);
    await Promise.all(Array.from({ length: 32 }, (_, i) => set(store, `queue-${i}`)));
    expect(await store.listAll()).toHaveLength(32);
  }));
