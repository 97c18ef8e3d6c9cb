import { Caller, toGrant } from '@holdfast/access';
import { expect, it } from 'vitest';
import { checkQuota } from './job-quota.ts';

it.each([
  ['orders', ['ada'], true],
  ['orders', ['ada', 'ada'], false],
  ['orders', ['bob', 'bob'], true],
  ['orders', ['bob', 'bob', 'cy'], false],
  ['*', ['ada', 'ada', 'ada', 'bob', 'cy'], true],
  ['*', ['ada', 'ada', 'ada', 'ada', 'bob', 'cy'], false],
])('lets the administrator of %s add a job to those of %j: %s', (keyspace, creators, isAllowed) => {
  const grants = [toGrant({ role: 'admin', keyspace, prefix: '' })];
  const caller = new Caller({ id: 'ada', tenant: 'acme', grants, limits: {} });
  const check = expect(() => checkQuota(caller, creators, { what: 'jobs', clusterMax: 6, principalMax: 2 }));
  (isAllowed ? check.not : check).toThrow('HF_QUOTA_EXCEEDED');
});
