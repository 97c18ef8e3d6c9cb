import { text } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { type Random, randomInteger, rangeId } from '@holdfast/io';
import { type Coverage, Violation } from '../checkers/violation.ts';
import { settled } from './final-state.ts';
import { canSpareNode, disconnect, isolate } from './isolation.ts';
import { RANGE_PREFIXES } from './range-prefixes.ts';
import type { StoreCluster } from './store-cluster.ts';
import type { Server } from './server.ts';

/** Together more than most runs keep in a log, so the absent node needs a snapshot. */
const KEYS = 40;
const VALUE = 'v'.repeat(200);
/** The first key expires after its leader has returned. */
const TTL_MS = 15_000;
/** Time for the start of a watch. */
const WATCH_MS = 200;
const DEADLINE_MS = 10_000;
/** Writes that may fail in a row, while the others elect a leader. */
const FAILED_MAX = 5;
const RETRY_TIMEOUT_MS = 5_000;
/** A sweep follows at once. The rest is for differences between clocks. */
const SWEPT_MS = 10_000;

/**
 * A leader is absent while keys with a time to live are written, receives them in a snapshot, and leads again when they
 * expire. It has swept the range before, and must do so again. The keys must be removed, and watches must report it.
 *
 * @throws Violation
 */
export async function leaderReturns(
  cluster: StoreCluster,
  client: DirectClient,
  random: Random,
  coverage: Coverage,
): Promise<void> {
  const { scheduler } = cluster;
  const range = rangeId(randomInteger(random, 2, 5));
  const prefix = RANGE_PREFIXES.get(range)!;
  const away = cluster.findLeader(range);
  if (away === undefined || !canSpareNode(cluster)) return;
  const held = new Set<string>();
  const watching = new AbortController();
  const keyspace = client.keyspace('default', text);
  const follow = async (): Promise<void> => {
    for await (const event of keyspace.watch({ prefix, signal: watching.signal })) {
      if (event.type === 'progress' || event.key === undefined) continue;
      if (event.type === 'put') held.add(event.key);
      else held.delete(event.key);
    }
  };
  const following = follow().catch(() => held.clear());
  await scheduler.runUntil(scheduler.nowUs + WATCH_MS * 1000);
  const { host } = away.machine;
  const others = [...cluster.serverHosts, ...cluster.clientHosts];
  const heal = isolate(cluster, host, others);
  // Connections to the leader end first.
  for (let i = 0, failed = 0; i < KEYS;) {
    const written = keyspace.set(`${prefix}${i}`, VALUE, { ttlMs: TTL_MS, deadlineMs: DEADLINE_MS });
    const isWritten = written.then(
      () => true,
      () => false,
    );
    if (await settled(scheduler, isWritten, 'a write without one node', 2 * DEADLINE_MS))
      [i, failed] = [i + 1, 0];
    else if (++failed > FAILED_MAX)
      throw new Violation('liveness-write', `range ${range} needs node ${away.id}`);
  }
  // Messages sent to it meanwhile are lost.
  disconnect(cluster, host, others);
  heal();
  const until = (isSo: () => boolean): Promise<void> =>
    scheduler.runUntil(scheduler.nowUs + RETRY_TIMEOUT_MS * 1000, isSo);
  const applied = ({ node }: Server): number => node?.ranges.get(range)?.applied.index ?? 0;
  await until(() => cluster.members.every((server) => applied(server) === applied(away)));
  const transferee = cluster.findLeader(range);
  const replica = transferee?.node?.ranges.get(range);
  if (transferee === undefined || replica === undefined) return;
  if (transferee !== away) {
    replica.raft.transferLeadership(away.id);
    transferee.node?.ranges.wake(replica);
    await until(() => cluster.findLeader(range) === away);
  }
  if (cluster.findLeader(range) === away) coverage.hit('leader returned');
  await scheduler.runUntil(scheduler.nowUs + (TTL_MS + SWEPT_MS) * 1000, () => held.size === 0);
  const [left] = held;
  if (left !== undefined)
    throw new Violation('expiry-watched', `no watch has reported that ${left} has expired`);
  watching.abort();
  await settled(scheduler, following, 'the end of a watch');
}
