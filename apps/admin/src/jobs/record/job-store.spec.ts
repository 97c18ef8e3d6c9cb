import { OpenAccess, type SystemRecords } from '@holdfast/access';
import { expect, it } from 'vitest';
import { newJob } from './job-changes.ts';
import { JobStore } from './job-store.ts';

it('rejects a job that could never run', async () => {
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
  await create();
  await expect(create()).rejects.toMatchObject({ code: 'HF_QUOTA_EXCEEDED' });
});
