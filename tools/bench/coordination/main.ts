/**
 * Locks beside etcd, queues beside BullMQ, and the cost of idle leases: `npm run bench -- coordination [locks] [queues] [leases]
 * [--rounds 5]`. The sides of a comparison alternate after one round that warms them up, and a ratio is the median of the rounds.
 * The locks need `etcd` and `go`, and the queues `redis-server`.
 */
import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import type { Client } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import type * as BullMQ from 'bullmq';
import { ROOT } from '../../root.ts';
import { hostAndPort } from '../harness/load/address.ts';
import { inLoops } from '../harness/benchmark-cluster.ts';
import { cpuSeconds } from '../harness/process-usage.ts';
import { median } from '../harness/statistics.ts';
import { etcd } from '../harness/systems/etcd.ts';
import { holdfast } from '../harness/systems/holdfast.ts';
import { redis } from '../harness/systems/redis.ts';
import type { System } from '../harness/systems/system.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string', default: '5' }, backlog: { type: 'string', default: '1000000' } },
});
const SECONDS = 3;
const CONTENDERS = 16;
const WORKERS = 64;
const MESSAGES = 20_000;
const LEASES = 10_000;
const run = promisify(execFile);

type Measurement = () => Promise<number>;

/** A system in a temporary directory. */
async function start(system: System) {
  const missing = system.missing();
  if (missing !== undefined) throw new Error(missing);
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-coordination-'));
  const running = await system.start({ directory });
  const { target } = running;
  const addresses = 'addresses' in target ? target.addresses : [target.address];
  const clients: Client[] = [];
  return {
    directory,
    addresses,
    pids: running.children.map(({ pid }) => pid),
    async connect(): Promise<Client> {
      const client = await connect(`holdfast://${addresses.join(',')}`);
      clients.push(client);
      return client;
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await Promise.all(clients.map((client) => client.close()));
      await running.stop();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

async function compare(title: string, ours: Measurement, theirs: Measurement): Promise<void> {
  const rounds: (readonly [number, number])[] = [];
  for (let round = 0; round <= Number(values.rounds); round++) rounds.push([await ours(), await theirs()]);
  const measured = rounds.slice(1);
  const [a, b] = [0, 1].map((side) => Math.round(median(measured.map((round) => round[side]))));
  const ratios = measured.map(([x, y]) => x / y);
  const [ratio, lowest, highest] = [median(ratios), Math.min(...ratios), Math.max(...ratios)].map((each) =>
    each.toFixed(2),
  );
  console.log(`${title}: ${a} and ${b} a second, ratio ${ratio} (${lowest} to ${highest})`);
}

async function perSecond(work: () => Promise<number>): Promise<number> {
  const sinceMs = performance.now();
  return (1000 * (await work())) / (performance.now() - sinceMs);
}

async function handOver(clients: readonly Client[]): Promise<number> {
  const untilMs = performance.now() + 1000 * SECONDS;
  let grants = 0;
  await inLoops(CONTENDERS, CONTENDERS, async (i) => {
    for (; performance.now() < untilMs; grants++)
      await (await clients[i % clients.length].lock('bench')).release();
  });
  return grants;
}

async function measureLocks(): Promise<void> {
  await using ours = await start(holdfast);
  await using theirs = await start(etcd);
  const cwd = join(theirs.directory, 'etcd-mutex');
  cpSync(join(import.meta.dirname, 'etcd-mutex'), cwd, { recursive: true });
  await run('go', ['build', '-mod=mod', '-o', 'mutex'], { cwd });
  for (const count of [1, CONTENDERS]) {
    const clients = await Promise.all(Array.from({ length: count }, () => ours.connect()));
    const flags = [
      `-endpoint=${theirs.addresses[0]}`,
      `-contenders=${CONTENDERS}`,
      `-clients=${count}`,
      `-duration=${SECONDS}s`,
    ];
    await compare(
      `hand-overs among ${CONTENDERS} contenders with ${count === 1 ? 'one client' : 'a client each'}, against etcd`,
      () => perSecond(() => handOver(clients)),
      async () => Number((await run(join(cwd, 'mutex'), flags)).stdout),
    );
  }
}

const createBody = (i: number) => ({
  order: i,
  customer: `customer-${Math.random()}`,
  note: Math.random().toString(36).repeat(4),
});

/** Enqueues MESSAGES one by one from as many producers as there are workers, and ends when as many have been acknowledged. */
function passThrough(
  enqueue: (i: number) => Promise<unknown>,
  work: (handled: () => void) => { close(): Promise<void> },
): Promise<number> {
  return perSecond(async () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    let handled = 0;
    const worker = work(() => void (++handled === MESSAGES && resolve()));
    await Promise.all([inLoops(WORKERS, MESSAGES, enqueue), promise.then(() => worker.close())]);
    return MESSAGES;
  });
}

async function measureQueues(): Promise<void> {
  await using ours = await start(holdfast);
  await using theirs = await start(redis);
  const queue = (await ours.connect()).queue('bench');
  // Both are dependencies of the admin app.
  const load = createRequire(join(ROOT, 'apps/admin/package.json'));
  const { Queue, Worker } = load('bullmq') as typeof BullMQ;
  const Redis = load('ioredis') as new (options: object) => BullMQ.ConnectionOptions & { disconnect(): void };
  const connections = [0, 1].map(
    () => new Redis({ ...hostAndPort(theirs.addresses[0]), maxRetriesPerRequest: null }),
  );
  const [connection, forWorkers] = connections;
  const bull = new Queue('bench', { connection, defaultJobOptions: { removeOnComplete: true } });
  const withHoldfast: Measurement = () =>
    passThrough(
      (i) => queue.enqueue(createBody(i)),
      (handled) => queue.work(handled, { concurrency: WORKERS }),
    );
  const withBull: Measurement = () =>
    passThrough(
      (i) => bull.add('job', createBody(i)),
      (handled) =>
        new Worker('bench', () => Promise.resolve(handled()), {
          connection: forWorkers,
          concurrency: WORKERS,
        }),
    );
  await compare(`messages with ${WORKERS} workers, against BullMQ`, withHoldfast, withBull);
  await inLoops(4, Number(values.backlog) / 100, () =>
    queue.enqueueMany(Array.from({ length: 100 }, (_, i) => createBody(i))),
  );
  await compare(
    `the same behind ${values.backlog} messages, against BullMQ without a backlog`,
    withHoldfast,
    withBull,
  );
  await bull.close();
  for (const each of connections) each.disconnect();
}

async function measureLeases(): Promise<void> {
  await using cluster = await start(holdfast);
  const db = await cluster.connect();
  const used = (): number => cluster.pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const report = async (title: string): Promise<void> => {
    await sleep(10_000);
    const before = used();
    await sleep(20_000);
    console.log(`${title}: three nodes use ${(((used() - before) / 20) * 100).toFixed(1)} % of a core`);
  };
  await report('no lease');
  await inLoops(WORKERS, LEASES, () => db.coordination.grantLease(3_600_000));
  await report(`${LEASES} idle leases`);
  await inLoops(WORKERS, LEASES, () => db.lease({ ttlMs: 60_000 }));
  await report(`and ${LEASES} more, each renewed every 20 s`);
}

for (const [name, measure] of Object.entries({
  locks: measureLocks,
  queues: measureQueues,
  leases: measureLeases,
}))
  if (positionals.length === 0 || positionals.includes(name)) await measure();
