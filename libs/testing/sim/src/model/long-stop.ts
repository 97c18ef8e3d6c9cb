import type { Client, FeedEvent } from '@holdfast/client';
import { type Random, randomInteger, randomPick } from '@holdfast/io';
import { hasCode } from '@holdfast/wire';
import type { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import { FINAL_READ_MS, scenario, type Workload } from '../workloads/workload.ts';
import { canonical } from './canonical.ts';
import { violation } from './checker/compare.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
/** Beyond the lag of the feeds, the default retention, that of the model's keyspaces, and the longest lag. */
const STOPS_MS = [5 * MINUTE_MS, 22 * MINUTE_MS, 2 * DAY_MS, 21 * DAY_MS];
const KEYSPACE = 'stopped';
/** The feeds, which have the names of their queues, and their backlogs. */
const FEEDS = { current: 100, blocked: 1 };
const STEP_MS_MAX = 5 * MINUTE_MS;
const CALL = { deadlineMs: FINAL_READ_MS };

/**
 * Stops or suspends the whole cluster for minutes to weeks. A value must expire during that time, but a feed must continue without a
 * gap, whether it has caught up or not. This follows the check of the model, whose history a stop takes out of the retention.
 */
export function longStop(cluster: SimulatedCluster, random: Random): Workload {
  return scenario('long stop', async () => {
    const client = cluster.newClient({ exactlyOnce: true });
    await cluster.settle(prepare(client), STEP_MS_MAX, 'the preparation of a long stop');
    await cluster.pass(randomInteger(random, 0, 1000));
    const stopMs = randomPick(random, STOPS_MS);
    const kind = randomPick(random, ['kill', 'power', 'suspend'] as const);
    if (kind === 'suspend') cluster.suspend(stopMs);
    else cluster.stopFor(stopMs, kind);
    const found = await cluster.settle(observe(client), STEP_MS_MAX, 'the check after a long stop');
    const expected = { current: [1, 2, 3], blocked: [1, 2, 3], hasExpired: true };
    if (canonical(found) !== canonical(expected))
      throw violation('long-stop', 'The cluster has not continued after a stop.', { kind, stopMs, found });
  });
}

async function prepare(client: Client): Promise<void> {
  await client.keyspaces.create(KEYSPACE, {}, CALL);
  const rows = client.keyspace<number>(KEYSPACE);
  for (const [queue, maxBacklog] of Object.entries(FEEDS))
    await rows.feeds.put(queue, { queue, maxBacklog, prefix: 'followed', maxLagMs: 2 * MINUTE_MS }, CALL);
  await rows.set('brief', 0, { ttlMs: 4 * MINUTE_MS, ...CALL });
  for (const value of [1, 2]) await rows.set('followed', value, CALL);
}

async function observe(client: Client): Promise<Record<string, unknown>> {
  const rows = client.keyspace<number>(KEYSPACE);
  try {
    await rows.set('followed', 3, CALL);
  } catch (error) {
    // The stop has ended the connections to all nodes, and a call survives the loss of only a few.
    if (!hasCode(error, 'HF_CONNECTION_LOST')) throw error;
    if ((await rows.get('followed', CALL))?.value !== 3) await rows.set('followed', 3, CALL);
  }
  const found: Record<string, unknown> = {};
  for (const name of Object.keys(FEEDS)) {
    const values: unknown[] = [];
    while (values.length < 3 && (await rows.feeds.get(name, CALL))?.state !== 'failed') {
      for (const message of await rows.queue<FeedEvent>(name).receive({ waitMs: 1000, ...CALL })) {
        values.push(message.body.new?.value);
        await message.acknowledge(CALL);
      }
    }
    found[name] = values;
  }
  return { ...found, hasExpired: (await rows.get('brief', CALL)) === undefined };
}
