import { Accounts, Caller, toGrant, type SystemRecords } from '@holdfast/access';
import type { DirectClient } from '@holdfast/client/direct';
import { Prng } from '@holdfast/io';
import { SystemClock } from '@holdfast/io-node';
import { createLogger } from '@holdfast/telemetry';
import { expect, it } from 'vitest';
import { CallerHandles } from '../../access/caller-handles.ts';
import { Jobs } from '../jobs.ts';
import { LocalQueue } from '../queue/local-queue.ts';
import { indexKinds } from './index-kinds.ts';
import { jobKinds } from './job-kind.ts';

/** An administrator of the keyspace that had the name `orders` and this id. */
function administratorOf(keyspaceId: number): Caller {
  const grants = [toGrant({ role: 'admin', keyspace: 'orders', prefix: '', keyspaceId })];
  return new Caller({ id: `key-${keyspaceId}`, tenant: 'acme', grants, limits: {} });
}

it('jobs are for administrators of the keyspace that has the name now', async () => {
  const keyspaces = { describe: async (name: string) => ({ name, id: 9, state: 'active' }) };
  const records = { list: async () => [], get: async () => undefined, change: async () => 1 };
  const clock = new SystemClock();
  const client = { keyspaces } as unknown as DirectClient;
  const jobs = new Jobs({
    records: records as unknown as SystemRecords,
    kinds: jobKinds(indexKinds()),
    owners: { findCaller: async () => undefined },
    handles: new CallerHandles({ client, accounts: new Accounts(clock), clock }),
    queue: new LocalQueue(),
    clock,
    random: new Prng(1),
    leaseMs: 1000,
    concurrency: 1,
    name: 'a test',
    log: createLogger({ app: 'admin', level: 'silent' }),
  });
  const start = (keyspaceId: number) =>
    jobs.start(administratorOf(keyspaceId), 'index-verify', {
      keyspace: 'orders',
      index: 'by-day',
      keyspace_id: keyspaceId,
    });
  await expect(start(5)).rejects.toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
  const job = await start(9);
  expect(job.parameters).toEqual({ keyspace: 'orders', index: 'by-day', keyspace_id: 9 });
  expect([5, 9].map((id) => jobs.maySee(administratorOf(id), job))).toEqual([false, true]);
  await jobs.close();
});
