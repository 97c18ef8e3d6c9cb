/**
 * Reads of rows with a long history, relative to the same reads of the same rows in a fresh keyspace: `npm run bench -- rewrites`. Each
 * figure is a median of alternating requests over HTTP. `--root` names another built checkout whose servers are measured instead.
 */
import { parseArgs } from 'node:util';
import type { Client } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import type { LocalCluster } from '@holdfast/launcher';
import { withCluster } from '../temporary-cluster.ts';
import { inLoops, numberedKey, withRetries } from './harness/benchmark-cluster.ts';
import { describeMachine } from './harness/environment.ts';
import { cpuSeconds } from './harness/process-usage.ts';
import { median } from './harness/statistics.ts';

const { values } = parseArgs({ options: { root: { type: 'string' } } });
const USERS = 1000;
const VERSIONS = 100;
const JOBS = { done: 50_000, pending: 1000 };
const LISTED = { keys: 100_000, versions: 6, requests: 4000 };
const SIDES = ['fresh', 'used'] as const;
const BATCH_ROWS = 500;
const REQUESTS = 40;

const READS: Readonly<Record<string, (db: Client, side: string) => Promise<unknown>>> = {
  count: (db, side) => db.query(`SELECT COUNT(*) FROM users_${side}`).page(),
  oldest: (db, side) => db.query(`SELECT _key FROM users_${side} ORDER BY seen LIMIT 10`).page(),
  listing: (db, side) => Array.fromAsync(db.keyspace(`users_${side}`).scan()),
  pending: (db, side) =>
    db.query(`SELECT _key FROM jobs_${side} WHERE status = 'pending' ORDER BY n LIMIT 10`).page(),
};

function write(db: Client, keyspace: string, rows: number, create: (n: number) => object): Promise<void> {
  return inLoops(4, rows / BATCH_ROWS, (batch) => {
    const numbers = Array.from({ length: BATCH_ROWS }, (_, i) => batch * BATCH_ROWS + i);
    return withRetries(() =>
      db.keyspace(keyspace).setMany(numbers.map((n) => [numberedKey(n), create(n)] as const)),
    );
  });
}

async function prepare(db: Client, side: (typeof SIDES)[number]): Promise<void> {
  const [users, jobs] = [`users_${side}`, `jobs_${side}`];
  for (const name of [users, jobs]) await db.keyspaces.create(name);
  await db.indexes.create(users, 'seen', ['seen']);
  await db.indexes.create(jobs, 'status', ['status', 'n']);
  const rows = JOBS.done + JOBS.pending;
  if (side === 'used') await write(db, jobs, rows, (n) => ({ n, status: 'pending' }));
  await write(db, jobs, rows, (n) => ({ n, status: n < JOBS.done ? 'done' : 'pending' }));
  for (let version = side === 'used' ? 0 : VERSIONS - 1; version < VERSIONS; version++)
    await write(db, users, USERS, (n) => ({ seen: version * USERS + n }));
}

async function compare(title: string, db: Client): Promise<void> {
  const columns: string[] = [];
  for (const [name, read] of Object.entries(READS)) {
    const times = { fresh: [] as number[], used: [] as number[] };
    for (let i = 0; i < REQUESTS; i++) {
      for (const side of SIDES) {
        const sinceMs = performance.now();
        await read(db, side);
        times[side].push(performance.now() - sinceMs);
      }
    }
    const [fresh, used] = [median(times.fresh), median(times.used)];
    columns.push(`${name} ${used.toFixed(1)} / ${fresh.toFixed(1)} ms = ${(used / fresh).toFixed(2)}`);
  }
  console.log(`${title.padEnd(16)}${columns.join(' | ')}`);
}

async function keepWriting(db: Client, signal: AbortSignal): Promise<void> {
  const jobs = db.keyspace('jobs_used');
  for (let i = 0; !signal.aborted; i++) {
    const [done, next] = [JOBS.done + i, JOBS.done + JOBS.pending + i];
    await Promise.all([
      db.keyspace('users_used').set(numberedKey(i % USERS), { seen: VERSIONS * USERS + i }),
      jobs.set(numberedKey(done), { n: done, status: 'done' }),
      jobs.set(numberedKey(next), { n: next, status: 'pending' }),
    ]);
  }
}

/** The processor time of the busiest node for one listing, in microseconds. */
async function measureListings(cluster: LocalCluster, db: Client, nodes: readonly string[]): Promise<number> {
  const readSeconds = (): number[] => nodes.map((name) => cpuSeconds(cluster.getPid(name) ?? 0));
  const before = readSeconds();
  await inLoops(32, LISTED.requests, async (i) => {
    await Array.fromAsync(
      db.keyspace('default').scan({ start: numberedKey((i * 7919) % LISTED.keys), limit: 50 }),
    );
  });
  return (1e6 * Math.max(...readSeconds().map((seconds, i) => seconds - before[i]))) / LISTED.requests;
}

console.log(describeMachine());
await withCluster(async (cluster) => {
  await using db = await connect(cluster.gatewayUrl, { token: cluster.rootKey, deadlineMs: 30_000 });
  const nodes = cluster.names.filter((name) => name.startsWith('node-'));
  // The rows are written past the gateway, which takes less time.
  await using direct = await connect(`holdfast://127.0.0.1:${cluster.ports.nodes[0].tcp}`, {
    token: cluster.nodeToken,
    deadlineMs: 30_000,
  });
  for (const side of SIDES) await prepare(direct, side);
  await compare('at rest', db);
  const stop = new AbortController();
  await Promise.all([
    keepWriting(direct, stop.signal),
    compare('beside writes', db).finally(() => stop.abort()),
  ]);
  await Promise.all(nodes.map((name) => cluster.end(name, 'SIGTERM')));
  for (const name of nodes) cluster.spawn(name);
  await cluster.ready(60_000);
  await compare('after a restart', db);

  for (let version = 0; version < LISTED.versions; version++)
    await write(direct, 'default', LISTED.keys, (n) => ({ n, version, note: 'x'.repeat(100) }));
  const rounds: number[] = [];
  for (let round = 0; round < 5; round++) rounds.push(await measureListings(cluster, direct, nodes));
  console.log(
    `a listing of 50 rows with ${LISTED.versions} versions costs the leader ${Math.round(median(rounds))} µs`,
  );
}, values.root);
