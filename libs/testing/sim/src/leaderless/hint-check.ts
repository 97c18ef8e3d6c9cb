import type { KeyspaceValues } from '@holdfast/catalog';
import type { Keyspace } from '@holdfast/client';
import { Violation } from '../checkers/violation.ts';
import { settled } from '../cluster/final-state.ts';
import type { StoreCluster } from '../cluster/store-cluster.ts';
import { replicaContents } from './replica-contents.ts';

/** How long the node is away. Connections to it are given up in this time. */
const AWAY_MS = 5_000;
/** Hints are delivered within this time after the last connection. Replicas begin to compare later. */
const DELIVERY_MS = 1_500;
const BACK_MS = 20_000;
const POLL_INTERVAL_MS = 20;
const KEYS = ['hinted-1', 'hinted-2', 'hinted-3'];

/**
 * A healed cluster: one node is away while others accept writes, and has them as soon as it is back, before replicas compare.
 *
 * @throws Violation
 */
export async function checkHints(
  cluster: StoreCluster,
  carts: Keyspace<unknown>,
  values: KeyspaceValues,
  keyspace: number,
): Promise<void> {
  const { scheduler } = cluster;
  const running = cluster.servers.filter(({ out, wiped }) => !out && !wiped);
  // A node with a damaged disk may refuse to start again.
  const away = running.find(({ rotten, rottenTables }) => !rotten && rottenTables.size === 0);
  const others = running.filter((server) => server !== away);
  if (away === undefined || others.length === 0) return;
  cluster.kill(away, 'kill');
  away.wanted = false;
  await scheduler.runUntil(scheduler.nowUs + AWAY_MS * 1000);
  const options = { deadlineMs: 10_000 };
  for (const key of KEYS) {
    const write =
      values === 'set' ? carts.change(key, { add: ['v'] }, options) : carts.set(key, 'v', options);
    await settled(scheduler, write, 'a write');
  }
  cluster.start(away);
  const isBack = (): boolean =>
    away.node !== undefined &&
    others.every(({ node }) => node?.status().connected.includes(away.id) === true);
  await scheduler.runUntil(scheduler.nowUs + BACK_MS * 1000, isBack);
  const deadlineUs = scheduler.nowUs + DELIVERY_MS * 1000;
  for (;;) {
    const contents = await settled(scheduler, replicaContents(away, keyspace), 'a replica');
    const missing = KEYS.filter((key) => contents?.some((version) => version.key === key) !== true);
    if (missing.length === 0) return;
    if (scheduler.nowUs > deadlineUs)
      throw new Violation('leaderless-hints', `node ${away.id} lacks ${missing.join(', ')}`);
    await scheduler.runUntil(scheduler.nowUs + POLL_INTERVAL_MS * 1000);
  }
}
