import { OpenAccess, type SystemRecords } from '@holdfast/access';
import { expect, it } from 'vitest';
import { newJob } from './job-changes.ts';
import { JobStore } from './job-store.ts';

it('rejects a job that could never run, also among concurrent requests', async () => {
  let open = 1999;
  const records = {
    list: async (_prefix: string, _after: undefined, limit: number) =>
      Array.from({ length: Math.min(limit, open) }, () => ({ json: {} })),
    change: async () => ++open,
  } as unknown as SystemRecords;
  const store = new JobStore(records, 1000);
  const asked = { id: '0', kind: 'purge', parameters: {}, target: 'purge', createdBy: 'root' };
  const create = (): Promise<void> =>
    store.create(newJob(asked, 0, Number.MAX_SAFE_INTEGER), new OpenAccess().authenticate());
  expect(await Promise.allSettled([create(), create()])).toMatchObject([
    { status: 'fulfilled' },
    { reason: { code: 'HF_QUOTA_EXCEEDED' } },
  ]);
});
