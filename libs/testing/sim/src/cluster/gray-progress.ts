import { type Client, HoldfastError } from '@holdfast/client';
import { type Random, randomPick } from '@holdfast/io';
import { Violation } from '../checkers/violation.ts';
import { shuffled } from '../faults/nemesis.ts';
import { grayFaults } from './gray-faults.ts';
import { canSpareNode, disconnect } from './isolation.ts';
import { findKeyLeader, RANGE_PREFIXES } from './range-prefixes.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';

const FAULTS_PER_RUN = 2;
/** Far more than any failover takes, and less than the minute after which a node with a stalled disk ends. */
const PROGRESS_MS = 40_000;
/** Consecutive rounds without an error that count as progress. The first ones can succeed before the fault has an effect. */
const ROUNDS = 4;
const PAUSE_MS = 500;
const OPTIONS = { deadlineMs: 5_000 };
const KEYS = RANGE_PREFIXES.map((prefix) => `${prefix}gray`);

/**
 * Requires progress *during* gray failures. Each fault hits a leader, and lasts until a client has made progress, so the heal
 * cannot be what has helped.
 *
 * It runs on the healed cluster, with one fault at a time: only then is a healthy and reachable majority certain.
 *
 * @throws Violation
 */
export async function checkGrayProgress(cluster: SimulatedCluster, random: Random): Promise<void> {
  const isDamaged = cluster.servers.some(
    ({ rotten, rottenTables, wiped }) => rotten || wiped || rottenTables.size > 0,
  );
  if (isDamaged || !canSpareNode(cluster)) return;
  const client = cluster.newClient();
  let [victim] = cluster.members;
  await requireProgress(cluster, client, 'without a fault');
  for (const fault of shuffled(
    random,
    grayFaults(cluster, () => victim),
  ).slice(0, FAULTS_PER_RUN)) {
    victim = findKeyLeader(cluster, randomPick(random, KEYS))?.server ?? victim;
    const end = fault.begin(random);
    if (end === undefined) continue;
    // A node that is cut from a leader misses its splits, and then cannot divide a transaction (ADR 0150).
    const spansRanges = fault.name !== 'node cut from a peer';
    await requireProgress(cluster, client, `during "${fault.name}" at node ${victim.id}`, spansRanges);
    cluster.coverage.hit('progress during a gray failure');
    end();
    // Otherwise the backoff of TCP would prolong a cut into the next fault.
    disconnect(cluster, victim.machine.host, [...cluster.serverHosts, ...cluster.clientHosts]);
    await requireProgress(cluster, client, `after "${fault.name}" at node ${victim.id}`);
  }
}

async function requireProgress(
  cluster: SimulatedCluster,
  client: Client,
  when: string,
  spansRanges = true,
): Promise<void> {
  const endMs = cluster.clock.nowMs() + PROGRESS_MS;
  for (let rounds = 0; rounds < ROUNDS;) {
    try {
      await cluster.settle(runRound(client, spansRanges), PROGRESS_MS, `a request ${when}`);
      rounds++;
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      if (cluster.clock.nowMs() > endMs)
        throw new Violation('liveness-gray', `no progress for ${PROGRESS_MS} ms ${when}: ${error.message}`);
      rounds = 0;
    }
    await cluster.pass(PAUSE_MS);
  }
}

/** A write and a strong read in several ranges, and a transaction over all of them. */
async function runRound(client: Client, spansRanges: boolean): Promise<void> {
  const keyspace = client.keyspace<number>('default');
  await Promise.all(KEYS.map((key) => keyspace.set(key, 0, OPTIONS)));
  await Promise.all(KEYS.map((key) => keyspace.get(key, OPTIONS)));
  if (spansRanges) await KEYS.reduce((atomic, key) => atomic.set(key, 1), keyspace.atomic()).commit(OPTIONS);
}
