/**
 * An application with constant live data: `npm run bench -- soak [--minutes 40] [--plot docs/benchmarks/soak.svg]`. It rewrites rows
 * under an index, creates sessions that expire, processes a work list, and consumes a change feed, at 230 writes a second over HTTP.
 * Latency, memory and disk space should level off once the retention has passed. Prints 80 samples, and exits with 1 after an error.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Client } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import type { LocalCluster } from '@holdfast/launcher';
import { withCluster } from '../temporary-cluster.ts';
import { inLoops, numberedKey, randomValue } from './harness/benchmark-cluster.ts';
import { describeMachine } from './harness/environment.ts';
import { type Panels, plotSamples } from './harness/plot.ts';
import { directoryBytes, residentBytes } from './harness/process-usage.ts';
import { median } from './harness/statistics.ts';

const { values } = parseArgs({
  options: { minutes: { type: 'string', default: '40' }, plot: { type: 'string' } },
});
const MINUTES = Number(values.minutes);
const SAMPLES = 80;
const USERS = 2000;
const PENDING_JOBS = 500;
const MIB = 2 ** 20;

interface Activity {
  readonly perSecond: number;
  readonly loops: number;
  run(i: number): Promise<unknown>;
}

const createNote = (): string => Buffer.from(randomValue(200)).toString('base64');

async function createApplication(db: Client): Promise<Record<string, Activity>> {
  for (const name of ['users', 'sessions', 'jobs']) await db.keyspaces.create(name);
  const [users, sessions, jobs] = ['users', 'sessions', 'jobs'].map((name) => db.keyspace(name));
  await db.indexes.create('users', 'seen', ['seen']);
  await db.indexes.create('jobs', 'status', ['status', 'n']);
  const touch = (i: number): Promise<unknown> =>
    users.set(numberedKey((i * 7919) % USERS), { seen: Date.now(), note: createNote() });
  const addJob = (n: number): Promise<unknown> => jobs.set(numberedKey(n), { n, status: 'pending' });
  await inLoops(16, USERS, touch);
  await inLoops(16, PENDING_JOBS, addJob);
  await jobs.feeds.put('all', { queue: 'events' });
  const finishJob = async (i: number): Promise<void> => {
    const { rows } = await db
      .query<{ n: number }>("SELECT n FROM jobs WHERE status = 'pending' ORDER BY n LIMIT 1")
      .page();
    await Promise.all([jobs.delete(numberedKey(rows[0].n)), addJob(PENDING_JOBS + i)]);
  };
  return {
    rewrite: { perSecond: 150, loops: 8, run: touch },
    session: {
      perSecond: 50,
      loops: 4,
      run: (i) => sessions.set(numberedKey((i * 7919) % 1_000_003), createNote(), { ttlMs: 60_000 }),
    },
    job: { perSecond: 15, loops: 1, run: finishJob },
    oldest: {
      perSecond: 5,
      loops: 1,
      run: () => db.query('SELECT _key FROM users ORDER BY seen LIMIT 10').page(),
    },
    count: { perSecond: 2, loops: 1, run: () => db.query('SELECT COUNT(*) FROM sessions').page() },
    listing: { perSecond: 5, loops: 1, run: () => Array.fromAsync(users.scan({ limit: 100 })) },
  };
}

/** Runs an activity at its rate for the whole time, and adds its latencies to `timesMs`. */
function drive(activity: Activity, startMs: number, timesMs: number[]): Promise<void> {
  return inLoops(activity.loops, Math.floor(60 * MINUTES * activity.perSecond), async (i) => {
    await sleep(Math.max(0, startMs + (1000 * i) / activity.perSecond - performance.now()));
    const sinceMs = performance.now();
    await activity.run(i).catch((error: unknown) => {
      console.error(error);
      process.exitCode = 1;
    });
    timesMs.push(performance.now() - sinceMs);
  });
}

function takeSample(cluster: LocalCluster, timesMs: ReadonlyMap<string, number[]>): Panels {
  const readMemory = (name: string): number => {
    const { total, files } = residentBytes(cluster.getPid(name) ?? 0);
    return (total - files) / MIB;
  };
  const readDisk = (folder: string): number =>
    directoryBytes(join(cluster.dataDirectory, 'node-1', folder)) / MIB;
  return {
    'median latency, ms': Object.fromEntries(
      [...timesMs].map(([name, times]) => [name, median(times.splice(0))]),
    ),
    'memory without mapped files, MiB': Object.fromEntries(
      cluster.names.map((name) => [name, readMemory(name)]),
    ),
    'disk of one node, MiB': { all: readDisk(''), tree: readDisk('tree'), log: readDisk('log') },
  };
}

console.log(describeMachine());
await withCluster(async (cluster) => {
  await using db = await connect(cluster.gatewayUrl, { token: cluster.rootKey });
  const activities = await createApplication(db);
  let events = 0;
  const worker = db
    .keyspace('jobs')
    .queue('events')
    .work(() => void events++, { concurrency: 8 });
  const timesMs = new Map(Object.keys(activities).map((name) => [name, [] as number[]]));
  const startMs = performance.now();
  const load = Promise.all([...timesMs].map(([name, times]) => drive(activities[name], startMs, times)));
  const samples: Panels[] = [];
  while (samples.length < SAMPLES) {
    const minute = ((samples.length + 1) * MINUTES) / SAMPLES;
    await sleep(Math.max(0, startMs + 60_000 * minute - performance.now()));
    const sample = takeSample(cluster, timesMs);
    samples.push(sample);
    const figures = Object.values(sample).map((panel) =>
      Object.entries(panel)
        .map(([name, value]) => `${name} ${value.toFixed(1)}`)
        .join(', '),
    );
    console.log([`${minute.toFixed(1)} min`, ...figures, `${events} events`].join(' | '));
    if (values.plot !== undefined) writeFileSync(values.plot, plotSamples(samples, minute));
  }
  await load;
  await worker.close();
});
