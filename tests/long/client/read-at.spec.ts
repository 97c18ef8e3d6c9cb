import { connectSync } from '@holdfast/client/sync';
import { wallMsOfRevision } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { sharedProcess, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';

it('the blocking client and every read route return the state at a time', async () => {
  const { nodesUrl, gatewayUrl, rootKey } = await sharedProcess();
  using db = connectSync(nodesUrl, { token: rootKey, deadlineMs: WAIT_MS_MAX });
  const texts = db.keyspace<string>('default');
  texts.set('a', 'old');
  const at = new Date(wallMsOfRevision(texts.set('b', 'old').revision));
  while (wallMsOfRevision(texts.delete('clock').revision) === at.getTime());
  for (const key of ['a', 'b']) texts.set(key, 'new');

  expect(texts.get('a', { at })?.value).toBe('old');
  expect(Array.from(texts.scan({ at, pageSize: 1 }), ({ value }) => value)).toEqual(['old', 'old']);

  const headers = {
    authorization: `Bearer ${rootKey}`,
    'content-type': 'application/json',
    'holdfast-deadline-ms': String(WAIT_MS_MAX),
  };
  for (const [path, body] of [
    ['keyspaces/default/keys/a?'],
    ['keyspaces/default/keys?prefix=a&'],
    ['batch?', '{"operations": [{"op": "get", "key": "a"}]}'],
    ['query?', '{"query": "SELECT * FROM default"}'],
  ]) {
    const request = body === undefined ? { headers } : { headers, method: 'POST', body };
    const response = await fetch(`${gatewayUrl}/v1/${path}at=${at.toISOString()}`, request);
    expect(await response.text()).toContain('"old"');
  }

  const body = '{"operations": [{"op": "delete", "key": "a"}, {"op": "get", "key": "a"}]}';
  const mixed = await fetch(`${gatewayUrl}/v1/batch?at=${at.toISOString()}`, {
    headers,
    method: 'POST',
    body,
  });
  expect([mixed.status, texts.get('a')?.value]).toEqual([400, 'new']);
});
