import type { SystemRecords } from '@holdfast/access';
import type { Owner } from '@holdfast/catalog';
import { expect, it } from 'vitest';
import { newJob } from './job-changes.ts';
import { JobStore, OPEN_JOBS_MAX, PRINCIPAL_OPEN_JOBS_MAX } from './job-store.ts';

const ROOT = { id: 'root', tenant: 'root', isAdministrator: true };
const ADA = { id: 'ada', tenant: 'acme' };

/** Creates jobs in a store that has `count` open ones of `other`. */
function beside(count: number, other: Owner): (owner: Owner) => Promise<void> {
  let open = count;
  const records = {
    list: async (_prefix: string, _after: undefined, limit: number) =>
      Array.from({ length: Math.min(limit, open) }, () => ({
        json: { target: '', dueAtMs: 0, owner: other },
      })),
    change: async () => ++open,
  } as unknown as SystemRecords;
  const store = new JobStore(records, 1000);
  return (owner) =>
    store.create(newJob({ id: '0', kind: 'purge', parameters: {}, target: 'purge', owner }, 0));
}

it.each([
  ['the limit of the cluster', ROOT, OPEN_JOBS_MAX, ROOT, 'The cluster has'],
  ['the limit of a principal', ADA, PRINCIPAL_OPEN_JOBS_MAX, ADA, 'This token has'],
  ['the share of a tenant with several keys', ADA, 875, { id: 'bob', tenant: 'acme' }, 'its share'],
  ['the reserve of administrators', ADA, 1749, { id: 'cy', tenant: 'beta' }, 'its share'],
])('admits jobs up to %s, also among concurrent requests', async (_, owner, most, other, reason) => {
  const create = beside(most - 1, other);
  expect(await Promise.allSettled([create(owner), create(owner)])).toMatchObject([
    { status: 'fulfilled' },
    { reason: { code: 'HF_QUOTA_EXCEEDED', detail: expect.stringContaining(reason) } },
  ]);
});
