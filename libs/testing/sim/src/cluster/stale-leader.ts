import { text } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { type Random, randomPick } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { type Coverage, Violation } from '../checkers/violation.ts';
import { settled } from './final-state.ts';
import { canSpareNode, disconnect, isolate } from './isolation.ts';
import { findKeyLeader, RANGE_PREFIXES } from './range-prefixes.ts';
import type { StoreCluster } from './store-cluster.ts';

/** Machine numbers of the two clients, above those of the workloads. */
const READER = 200;
const WRITER = 201;
const WRITE_MS = 5_000;
/** The old leader cannot respond, so most reads take this long. */
const READ_MS = 300;
/** Stands for the value of a key that was not found. */
const ABSENT = 'no value';

/**
 * A leader and one client are cut off. The other nodes elect a leader and accept a write while the old one still leads. No
 * strong read of its client may return the replaced value.
 *
 * The workloads seldom get there: a worker on that side soon waits for a write, until the old leader has stepped down.
 *
 * @throws Violation
 */
export async function staleLeader(cluster: StoreCluster, random: Random, coverage: Coverage): Promise<void> {
  if (!canSpareNode(cluster)) return;
  const { scheduler } = cluster;
  const key = `${randomPick(random, RANGE_PREFIXES)}stale`;
  const [reader, writer] = [cluster.connect(READER), cluster.connect(WRITER)];
  const [readerHost, writerHost] = cluster.clientHosts.slice(-2);
  const write = async (client: DirectClient, value: string): Promise<boolean> => {
    const written = client.keyspace('default', text).set(key, value, { deadlineMs: WRITE_MS });
    return (await settled(scheduler, orNothing(written), 'a write around a partition')) !== undefined;
  };
  // Both clients connect. A write without a response could still be applied after the last one.
  if (!(await write(writer, 'first')) || !(await write(reader, 'replaced'))) return;
  const old = findKeyLeader(cluster, key);
  if (old === undefined) return;
  const { host } = old.server.machine;
  const others = [...cluster.serverHosts.filter((other) => other !== host), writerHost];
  const heals = [host, readerHost].map((here) => isolate(cluster, here, others));
  disconnect(cluster, host, others);
  if (await write(writer, 'latest')) {
    if (old.replica.isLeader) coverage.hit('old leader was read');
    const found = await settled(scheduler, Promise.all(strongReads(reader, key)), 'reads at an old leader');
    const stale = found.find((value) => value !== undefined && value !== 'latest');
    if (stale !== undefined)
      throw new Violation(
        'stale-read',
        `node ${old.server.id} returns "${stale}" for ${key}, which was overwritten`,
      );
  }
  for (const heal of heals) heal();
}

/** The value of the key by each kind of read; undefined after an error. */
function strongReads(client: DirectClient, key: string): readonly Promise<string | undefined>[] {
  const keyspace = client.keyspace('default', text);
  const options = { deadlineMs: READ_MS };
  const scan = async (): Promise<string> => {
    for await (const { value } of keyspace.scan({ prefix: key, ...options })) return value;
    return ABSENT;
  };
  return [keyspace.get(key, options).then((entry) => entry?.value ?? ABSENT), scan()].map(orNothing);
}

async function orNothing<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof HoldfastError) return undefined;
    throw error;
  }
}
