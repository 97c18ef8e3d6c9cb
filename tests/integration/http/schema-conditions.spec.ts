import { afterAll, beforeAll, expect, it } from 'vitest';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

let cluster: InProcessCluster;
beforeAll(async () => {
  cluster = await InProcessCluster.start();
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function request(method: string, schema?: object, version?: number) {
  const { status, body } = await cluster.http.request(method, '/v1/keyspaces/default/schema', {
    body: JSON.stringify(schema),
    headers: {
      'content-type': 'application/json',
      ...(version !== undefined && { 'if-match': `"${version}"` }),
    },
  });
  return { ...JSON.parse(body.toString()), httpStatus: status };
}

it('lets one of two simultaneous changes of a version win', async () => {
  const first = await request('PUT', { type: 'object' }, 0);
  expect(first.httpStatus).toBe(200);
  expect((await request('PUT', { type: 'array' }, 0)).code).toBe('HF_PRECONDITION_FAILED');
  const both = await Promise.all(
    ['string', 'integer'].map((type) => request('PUT', { type }, first.version)),
  );
  expect(both.map(({ httpStatus }) => httpStatus).toSorted((a, b) => a - b)).toEqual([200, 412]);
  expect((await request('GET')).schema).toEqual(both.find(({ httpStatus }) => httpStatus === 200).schema);
});
