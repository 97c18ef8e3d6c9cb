import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@holdfast/launcher';
import type { Figures } from '../harness/figures.ts';
import { inLoops, numberedKey } from '../harness/benchmark-cluster.ts';
import { type GrowingCluster, measureSeconds, WAIT_MS_MAX } from './growing-cluster.ts';

/** Figures by the size at which they were measured. */
export type Curve = Record<string, Figures>;

const LOOPS = 64;
const PUTS = 30_000;
const ROWS = 4000;
/** Until the ranges sleep, and the work of the last step has ended. */
const CALM_MS = 5000;
/** A prime. Multiplying by it shuffles numbers. */
const STRIDE = 7919;

/** Keyspaces with an index and an API key each. */
export async function growTenants(cluster: GrowingCluster, sizes: readonly number[]): Promise<Curve> {
  const secrets: string[] = [];
  const grant = (i: number) => ({ grants: [{ role: 'write', keyspace: `t${i}` }] });
  const curve: Curve = {};
  for (const size of sizes) {
    const first = secrets.length;
    await inLoops(8, size - first, async (added) => {
      const i = first + added;
      await cluster.request('POST', '/keyspaces', { name: `t${i}` });
      await cluster.request('PUT', `/keyspaces/t${i}/indexes/by-n`, { fields: ['n'] });
      secrets[i] = (
        JSON.parse(await cluster.request('POST', '/api-keys', { tenant: `t${i}`, ...grant(i) })) as {
          key: string;
        }
      ).key;
    });
    cluster.closeConnections();
    await sleep(CALM_MS);
    const putAmong = (active: number) => (i: number) => {
      const tenant = (i * STRIDE) % active;
      return cluster.request('PUT', `/keyspaces/t${tenant}/keys/k${i % 7}`, { n: i }, secrets[tenant]);
    };
    curve[size] = {
      'put, 100 active, µs': await cluster.measureCall(LOOPS, PUTS, putAmong(100)),
      'put, all active, µs': await cluster.measureCall(LOOPS, PUTS, putAmong(size)),
      'token, µs': await cluster.measureCall(1, 600, (i) =>
        cluster.request('POST', '/tokens', grant(i % 100), secrets[i % 100]),
      ),
      'keyspace, µs': await cluster.measureCall(1, 200, (i) =>
        cluster.request('POST', '/keyspaces', { name: `n${size}-${i}` }),
      ),
    };
  }
  return curve;
}

/** Splits the keyspace `rows` evenly. Later calls keep the bounds of earlier ones, if their count is a multiple. */
async function splitRows({ db }: GrowingCluster, ranges: number): Promise<void> {
  await db.keyspaces.create('rows');
  for (let i = 1; i < ranges; i++) await db.cluster.split('rows', numberedKey((i * ROWS) / ranges));
}

function putRow(cluster: GrowingCluster, i: number): Promise<unknown> {
  const row = (i * STRIDE) % ROWS;
  return cluster.request('PUT', `/keyspaces/rows/keys/${numberedKey(row)}`, {
    mail: `m${row}`,
    team: row >> 1,
    n: i,
  });
}

/** @param hasGlobalIndexes false for builds without them */
export async function growRanges(
  cluster: GrowingCluster,
  sizes: readonly number[],
  hasGlobalIndexes: boolean,
): Promise<Curve> {
  const { indexes } = cluster.db;
  const curve: Curve = {};
  for (const size of sizes) {
    await splitRows(cluster, size);
    const restart = await cluster.restartNode();
    await sleep(CALM_MS);
    const put = await cluster.measureCall(LOOPS, PUTS, (i) => putRow(cluster, i));
    await indexes.create('rows', 'by-mail', ['mail'], { unique: true });
    await indexes.create('rows', 'by-team', ['team'], hasGlobalIndexes ? { global: true } : {});
    await until('the indexes are ready', WAIT_MS_MAX, async () =>
      (await indexes.list('rows')).every(({ state }) => state === 'ready'),
    );
    await sleep(CALM_MS);
    const lookUp = (field: string, toValue: (row: number) => unknown): Promise<number> =>
      cluster.measureCall(16, hasGlobalIndexes ? 4000 : 200, async (i) => {
        const body = {
          query: `SELECT n FROM rows WHERE ${field} = $1`,
          parameters: [toValue((i * STRIDE) % ROWS)],
        };
        if (!(await cluster.request('POST', '/query', body)).includes('"n"'))
          throw new Error('a row is missing');
      });
    curve[size] = {
      'restart, s': restart,
      'put, µs': put,
      'unique lookup, µs': await lookUp('mail', (row) => `m${row}`),
      'global lookup, µs': await lookUp('team', (row) => row >> 1),
    };
    for (const name of ['by-mail', 'by-team']) await indexes.delete('rows', name);
  }
  return curve;
}

/** One watch over 200 idle ranges, and then many watchers of one key. */
export async function growWatches(cluster: GrowingCluster, sizes: readonly number[]): Promise<Curve> {
  const rows = cluster.db.keyspace<number>('rows');
  const IDLE_SECONDS = 15;
  const measureIdle = async (): Promise<number> => {
    await sleep(2 * CALM_MS);
    return (100 * (await cluster.measureCpu(() => sleep(1000 * IDLE_SECONDS)))) / IDLE_SECONDS;
  };
  await splitRows(cluster, 200);
  const curve: Curve = { 'no watch': { 'idle, % of a core': await measureIdle() } };
  const wide = new AbortController();
  const ended = rows.watch({ signal: wide.signal }).next();
  curve['one watch'] = { 'idle, % of a core': await measureIdle() };
  wide.abort();
  await ended;
  for (const size of sizes) {
    const { revision } = await rows.set('hot', 0);
    const watches = Array.from({ length: size }, () => rows.watch({ key: 'hot', from: revision }));
    const write = (i: number) => Promise.all([rows.set('hot', i), ...watches.map((watch) => watch.next())]);
    curve[`${size} watchers`] = { 'write, µs': await cluster.measureCall(1, 100, write) };
    await Promise.all(watches.map((watch) => watch.return()));
  }
  return curve;
}

/** A fourth node joins a cluster with 200 small ranges. */
export async function growNodes(cluster: GrowingCluster): Promise<Curve> {
  await splitRows(cluster, 200);
  await inLoops(LOOPS, ROWS, (i) => putRow(cluster, i));
  let moved = 0;
  const seconds = await measureSeconds(async () => {
    await cluster.addNode();
    moved = await cluster.awaitRebalancing(0.5);
  });
  return { '4 nodes': { 'ranges moved per second': moved / seconds } };
}
