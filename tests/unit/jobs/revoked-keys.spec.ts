import { once } from 'node:events';
import {
  Caller,
  createAccess,
  FULL_GRANT,
  newApiKey,
  newRecord,
  SystemRecords,
  tokenSettings,
} from '@holdfast/access';
import { digestToken } from '@holdfast/http';
import { Prng } from '@holdfast/io';
import { SystemClock } from '@holdfast/io-node';
import { createLogger } from '@holdfast/telemetry';
import { startTestCluster } from '@holdfast/testing';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { CallerHandles } from '../../../apps/admin/src/access/caller-handles.ts';
import { Jobs } from '../../../apps/admin/src/jobs/jobs.ts';
import { type JobKind, jobKinds } from '../../../apps/admin/src/jobs/kinds/job-kind.ts';
import { LocalQueue } from '../../../apps/admin/src/jobs/queue/local-queue.ts';

const findCaller = (id: string): Caller =>
  new Caller({ id, tenant: 'acme', grants: [FULL_GRANT], limits: {} });

/** A job that runs until it is stopped. */
const ENDLESS: JobKind = {
  name: 'endless',
  description: '',
  parameters: z.object({}),
  target: () => 'all',
  permit: () => undefined,
  async run({ signal }) {
    await once(signal, 'abort');
    signal.throwIfAborted();
  },
};

it('cancels the jobs of a revoked key, and of no other caller', async () => {
  const cluster = await startTestCluster();
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const clock = new SystemClock();
  const client = cluster.connect();
  const records = new SystemRecords(client);
  const log = createLogger({ app: 'admin', level: 'silent' });
  const settings = z.object(tokenSettings).parse({ rootKey: 'the-root-key-of-a-test-with-many-characters' });
  const { owners, management } = createAccess(settings, client, clock, log);
  const { store: keys, ring, accounts } = management;
  const { id, token } = newApiKey();
  await keys.create(
    newRecord(id, digestToken(token), { name: '', tenant: 'acme', grants: [], limits: {} }, 0),
  );
  const jobs = new Jobs({
    records,
    kinds: jobKinds([ENDLESS]),
    owners,
    handles: new CallerHandles({ client, accounts, clock }),
    queue: new LocalQueue(),
    clock,
    random: new Prng(1),
    leaseMs: 60_000,
    concurrency: 1,
    name: 'a test',
    log,
  });
  onTestFinished(() => jobs.close());
  const [ada, root] = [findCaller(id), findCaller('root')];
  const stateOf = (job: { readonly id: string }) =>
    expect.poll(async () => (await jobs.find(root, job.id)).state, { timeout: 10_000 });
  const running = await jobs.start(ada, 'endless', {});
  const waiting = await jobs.start(ada, 'endless', {}, { dueAtMs: Date.now() + 86_400_000 });
  await stateOf(running).toBe('running');

  await keys.revoke(id, Date.now());
  ring.forget(id);
  // Any change makes the process check at once.
  const other = await jobs.start(root, 'endless', {}, { dueAtMs: Date.now() + 86_400_000 });
  await stateOf(running).toBe('cancelled');
  await stateOf(waiting).toBe('cancelled');
  await stateOf(other).toBe('waiting');

  await jobs.retry(root, running.id);
  await stateOf(running).toBe('running');
});
