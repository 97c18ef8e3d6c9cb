import type { OpResult, RequestedStep } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { copyBytes, utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { BIGINT_TYPE, keyOfNextRevision, keyWithRevision, OpKind, StepKind, U64_TYPE } from '@holdfast/wire';
import { beforeEach, expect, it } from 'vitest';

let cluster: SimulatedCluster;
let client: DirectClient;
beforeEach(() => {
  cluster = new SimulatedCluster().startAll();
  client = cluster.connect(0);
});

const number = (kind: StepKind, key: string, value: string, contentType = U64_TYPE): RequestedStep => ({
  kind,
  key: utf8(key),
  value: utf8(value),
  contentType,
});
const atRevision = (prefix: string): RequestedStep => ({
  kind: StepKind.putAtRevision,
  key: keyOfNextRevision(utf8(prefix)),
  value: utf8(prefix),
});
const commit = (...success: readonly RequestedStep[]): Promise<OpResult> =>
  client.execute({
    kind: OpKind.transaction,
    keyspace: 'default',
    key: success[0].key,
    transaction: { checks: [], success, failure: [] },
  });
const text = async (key: string): Promise<string> => {
  const { value } = await client.execute({ kind: OpKind.get, keyspace: 'default', key: utf8(key) });
  return Buffer.from(value).toString();
};

it('sums, minima and maxima are decided in the log, in one range and in several', async () => {
  const { sum, min, max } = StepKind;
  // Two ranges.
  const clients = Array.from({ length: 20 }, () => commit(number(sum, 'ant', '1'), number(sum, 'yak', '2')));
  await cluster.settle(Promise.all([...clients, commit(number(sum, 'ant', '5'))]));
  expect([await cluster.settle(text('ant')), await cluster.settle(text('yak'))]).toEqual(['25', '40']);
  await cluster.settle(commit(number(max, 'ant', '7'), number(min, 'yak', '7'), number(min, 'fox', '9')));
  const all = Promise.all([text('ant'), text('yak'), text('fox')]);
  expect(await cluster.settle(all)).toEqual(['25', '7', '9']);
});

it('a sum of another type fails the whole transaction', async () => {
  await cluster.settle(commit(number(StepKind.sum, 'yak', '2', BIGINT_TYPE)));
  const failing = commit(number(StepKind.sum, 'ant', '1'), number(StepKind.sum, 'yak', '1'));
  await expect(cluster.settle(failing)).rejects.toMatchObject({ code: 'HF_VALUE_NOT_INTEGER' });
  expect(await cluster.settle(text('ant'))).toBe('');
});

it('a key ends in the revision of its own transaction, which no other one has', async () => {
  // In two ranges, alone and beside others. Every transaction adds a key to `yak`.
  const works = Array.from({ length: 60 }, (_, i) =>
    i % 3 === 0
      ? commit(atRevision('yak'))
      : commit(atRevision('yak'), i % 3 === 1 ? atRevision('ant') : number(StepKind.sum, 'zebu', '1')),
  );
  const results = await cluster.settle(Promise.all(works));
  const rows = await cluster.settle(
    client.execute({ kind: OpKind.scan, keyspace: 'default', key: utf8('yak'), endKey: utf8('yal') }),
  );
  const found: { key: Uint8Array; revision: number }[] = [];
  for (const row = rows.rows(); row.next();) found.push({ key: copyBytes(row.key), revision: row.revision });
  const revisions = results.map(({ revision }) => revision).sort((a, b) => a - b);
  expect(found).toEqual(
    revisions.map((revision) => ({ key: keyWithRevision(utf8('yak'), revision), revision })),
  );
  expect(new Set(revisions).size).toBe(60);
});

it('a key that ends in its revision can be read, scanned and deleted as soon as its transaction has committed', async () => {
  const found = async (operation: (key: Uint8Array) => Promise<boolean>): Promise<boolean> => {
    // The range of `yak` decides, and that of `ant` writes its part after the response.
    const { revision } = await commit(atRevision('ant'), atRevision('yak'));
    return operation(keyWithRevision(utf8('ant'), revision));
  };
  const keyspace = 'default';
  const uses: readonly ((key: Uint8Array) => Promise<boolean>)[] = [
    async (key) => (await client.execute({ kind: OpKind.get, keyspace, key })).found,
    async (key) =>
      (await client.execute({ kind: OpKind.scan, keyspace, key, endKey: Uint8Array.of(...key, 0) }))
        .rowCount === 1,
    async (key) => (await client.execute({ kind: OpKind.delete, keyspace, key, returnExisted: true })).found,
    async (key) =>
      (await commit({ kind: OpKind.get, key }, { kind: OpKind.get, key: utf8('yak') })).transaction()
        .results[0].found,
  ];
  for (const use of uses) expect(await cluster.settle(found(use))).toBe(true);
});

it('no range begins at the key by which the puts at a revision are routed', async () => {
  const split = client.cluster.split('default', keyOfNextRevision(utf8('ant')));
  await expect(cluster.settle(split)).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
});
