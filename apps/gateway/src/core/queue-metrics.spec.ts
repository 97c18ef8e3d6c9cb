import { setImmediate as turn } from 'node:timers/promises';
import { MetricsText } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { QueueMetrics } from './queue-metrics.ts';

function measured() {
  const world = { nowMs: 0, reads: 0, failure: undefined as HoldfastError | undefined };
  const queueStats = async () => {
    world.reads++;
    if (world.failure !== undefined) throw world.failure;
    return { waiting: 2, ready: 2, delayed: 0, blocked: 0, inFlight: 1, dead: 0, oldestAgeMs: 1500 };
  };
  const metrics = new QueueMetrics({ queueStats }, () => world.nowMs);
  /** The ages of a scrape. Resolves when the measurement that it has started is complete. */
  const scrape = async (afterMs = 0): Promise<readonly string[]> => {
    world.nowMs += afterMs;
    const text = new MetricsText();
    metrics.addTo(text);
    await turn();
    return text.toString().match(/^holdfast_queue_oldest.*/gm) ?? [];
  };
  return { world, scrape, use: (name: string) => metrics.used('jobs', { keyspace: 'jobs', name }) };
}

it('measures a bounded number of queues, however often it is scraped', async () => {
  const { world, scrape, use } = measured();
  for (let i = 0; i < 150; i++) use(`q${i}`);
  await scrape();
  const ages = await scrape(1000);
  expect(ages[0]).toBe('holdfast_queue_oldest_message_age_seconds{keyspace="jobs",queue="q0"} 1.5');
  expect([ages.length, world.reads]).toEqual([100, 100]);
});

it('shows nothing during an outage, and forgets a queue that has been idle for an hour', async () => {
  const { world, scrape, use } = measured();
  use('q');
  await scrape();
  world.failure = new HoldfastError('HF_NO_QUORUM');
  await scrape(60_000);
  world.failure = undefined;
  expect(await scrape(60_000)).toEqual([]);
  expect(await scrape(3_600_000)).toHaveLength(1);
  expect(await scrape()).toEqual([]);
});
