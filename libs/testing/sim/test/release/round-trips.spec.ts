import { Prng, randomInteger } from '@holdfast/io';
import { expect, it } from 'vitest';
import { inCluster } from '../../testing/coordination-cluster.ts';

const PATIENT = { deadlineMs: 60_000 };

it('a transaction over 40 ranges that competes with others does not take a round trip for each range', () =>
  inCluster(
    async (db, world) => {
      const keys = Array.from({ length: 40 }, (_, i) => `key-${100 + i}`);
      for (const key of keys) await db.cluster.split('default', key, PATIENT);
      // The leaders spread over the nodes.
      await world.sleep(60_000);
      const { clock } = world;
      const random = new Prng(1);
      const durationsMs: number[] = [];
      const write = async (): Promise<void> => {
        const keyspace = world.open().db.keyspace('default');
        for (let value = 0; value < 8; value++) {
          await world.sleep(randomInteger(random, 0, 400));
          const transaction = keyspace.atomic();
          for (const key of keys) transaction.set(key, value);
          const startMs = clock.nowMs();
          await transaction.commit(PATIENT);
          durationsMs.push(clock.nowMs() - startMs);
        }
      };
      await Promise.all([write(), write(), write()]);
      expect(Math.max(...durationsMs) / 160).toBeLessThan(keys.length);
    },
    { nodes: 7, votersMin: 3, latency: { minMs: 80, meanMs: 2, spikes: 0, bandwidth: 100_000 } },
  ));
