import { text } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { type Random, randomPick } from '@holdfast/io';
import { type Coverage, Violation } from '../checkers/violation.ts';
import { settled } from './final-state.ts';
import { canSpareNode, disconnect, isolate } from './isolation.ts';
import { findKeyLeader, RANGE_PREFIXES } from './range-prefixes.ts';
import type { StoreCluster } from './store-cluster.ts';

const KEYS = 4;
/** The first key expires after its leader has returned. */
const TTL_MS = 10_000;
/** Time for the start of a watch. */
const WATCH_MS = 200;
const DEADLINE_MS = 10_000;
/** Writes that may fail in a row, while the others elect a leader. */
const FAILED_MAX = 5;
const RETRY_TIMEOUT_MS = 5_000;
/** A sweep follows at once. The rest is for differences between clocks. */
const SWEPT_MS = 15_000;
const KEEP_NO_ENTRIES = { logKeepBytes: 0, logBytesMax: 0, logDiskBytesKeep: 0, logDiskBytesMax: 0 };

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
  if (!canSpareNode(cluster)) return;
  const { scheduler } = cluster;
  const until = (isSo: () => boolean): Promise<void> =>
    scheduler.runUntil(scheduler.nowUs + RETRY_TIMEOUT_MS * 1000, isSo);
  const prefix = randomPick(random, RANGE_PREFIXES);
  const findLeader = () => findKeyLeader(cluster, prefix);
  await until(() => findLeader() !== undefined);
  const away = findLeader();
  if (away === undefined) return;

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
  // With a short retention, the watch can lose its place when the leader changes.
  const following = follow().catch(() => held.clear());
  await scheduler.runUntil(scheduler.nowUs + WATCH_MS * 1000);

  const { host } = away.server.machine;
  const others = [...cluster.serverHosts, ...cluster.clientHosts];
  const heal = isolate(cluster, host, others);
  for (let i = 0, failed = 0; i < KEYS;) {
    const written = keyspace.set(`${prefix}${i}`, 'v', { ttlMs: TTL_MS, deadlineMs: DEADLINE_MS });
    const isWritten = written.then(
      () => true,
      () => false,
    );
    if (await settled(scheduler, isWritten, 'a write without one node', 2 * DEADLINE_MS))
      [i, failed] = [i + 1, 0];
    else if (++failed > FAILED_MAX)
      throw new Violation('liveness-write', `range ${away.replica.id} needs node ${away.server.id}`);
  }
  // Whatever the limits of this run are, the successor drops its entries, so that the absent node needs a snapshot.
  const successor = findLeader();
  if (successor !== undefined) {
    const { index } = successor.replica.applied;
    await settled(scheduler, successor.node.tree.flush(), 'a flush');
    successor.replica.compactLog(index, KEEP_NO_ENTRIES, index, true);
  }
  const needsSnapshot = (successor?.replica.log.firstIndex() ?? 0) > away.replica.raft.last + 1;
  // Messages sent to it meanwhile are lost.
  disconnect(cluster, host, others);
  heal();

  await until(() => away.replica.applied.index === findLeader()?.replica.applied.index);
  const leader = findLeader();
  if (leader !== undefined && leader.server !== away.server) {
    leader.replica.raft.transferLeadership(away.server.id);
    leader.node.ranges.wake(leader.replica);
    await until(() => away.replica.isLeader);
  }
  const isWatched = held.size > 0;
  await scheduler.runUntil(scheduler.nowUs + (TTL_MS + SWEPT_MS) * 1000, () => held.size === 0);
  const [left] = held;
  if (left !== undefined)
    throw new Violation('expiry-watched', `no watch has reported that ${left} has expired`);
  if (needsSnapshot && isWatched && away.replica.isLeader) coverage.hit('leader returned by a snapshot');
  watching.abort();
  await settled(scheduler, following, 'the end of a watch');
}
