import { utf8 } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { describeWrite } from './changes.ts';
import type { AuditOrigin } from './record.ts';

const SYSTEM: AuditOrigin = { actor: { type: 'system' } };
const put = (key: string, json: object, isNew = true, origin = SYSTEM) =>
  describeWrite({ kind: OpKind.put, key: utf8(key), value: utf8(JSON.stringify(json)) }, isNew, origin);

it('records a write of an unknown kind, without its name and content', () => {
  expect(put('session/secret', { token: 'secret' })).toEqual({
    action: 'record.create',
    resource: 'session',
  });
});

it('copies only the members that it knows', () => {
  const extra = { digest: 'secret', rootProof: 'secret', added: 'secret' };
  const parameters = {
    keyspace: 'a',
    where: "x = 'secret'",
    prefix: 'secret',
    place: 's3://id:secret@bucket',
  };
  const events = [
    ...['keyspace/a', 'api-key/1', 'token/1', 'cluster/membership', 'audit/settings'].map((key) =>
      put(key, extra),
    ),
    put('index/1/a', { fields: ['+a.b'], where: "a = 'secret'", compiled: 'secret', reason: 'secret' }),
    put('job/1', { parameters, checkpoint: 'secret', result: 'secret', error: { message: 'secret' } }),
  ];
  expect(events).not.toContain(undefined);
  expect(JSON.stringify(events)).not.toContain('secret');
});

it('records the fields of an index, and whether it has a condition', () => {
  const fields = ['+"first-name"', '-LOWER(email)', '+items[*].sku'];
  expect(put('index/1/a', { fields })?.details).toMatchObject({ fields, partial: false });
  const partial = put('index/1/a', { fields, where: 'a = 1' });
  expect(partial?.details).toMatchObject({ fields, partial: true });
});

it('records the end of a job, but not its progress', () => {
  expect(put('job/1', { state: 'running' }, false)).toBeUndefined();
  expect(put('job/1', { state: 'failed' }, false)).toMatchObject({
    action: 'job.end',
    details: { state: 'failed' },
  });
});
