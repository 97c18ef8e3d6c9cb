import type { OpSink } from '@holdfast/client';
import { utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { SimulatedCluster } from '../../src/cluster/simulated-cluster.ts';

const CALLERS = 64;
const WARM_UP_MS = 10;
const MEASURED_MS = 30;

/** Reads that many callers complete, each with one at a time. @param tenant 0: a client without tenants */
async function readsOf(tenant: number): Promise<number> {
  const cluster = new SimulatedCluster().startAll();
  const client = cluster.connect(0);
  await cluster.settle(client.keyspace('default').set('a', 1));
  let reads = 0;
  const read = (caller: number): void => {
    client.submit({ kind: OpKind.get, keyspace: 'default', key: utf8('a'), tenant }, sink, caller);
  };
  const sink: OpSink = {
    done(_, caller) {
      reads++;
      read(caller);
    },
    failed(error) {
      throw error;
    },
  };
  for (let caller = 0; caller < CALLERS; caller++) read(caller);
  await cluster.pass(WARM_UP_MS);
  reads = 0;
  await cluster.pass(MEASURED_MS);
  return reads;
}

it('a tenant that is alone reads as much as a client without tenants', FULL_SCALE_ONLY, async () => {
  const expected = await readsOf(0);
  expect(expected).toBeGreaterThan(500);
  expect(await readsOf(7)).toBeGreaterThan(expected * 0.95);
});
