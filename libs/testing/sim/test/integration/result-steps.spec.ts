import { createBackup, DirectoryStore, restoreBackup } from '@holdfast/backup';
import { utf8 } from '@holdfast/io';
import {
  Condition,
  FINGERPRINT_BYTES,
  NEEDS_FORMAT_7,
  OpKind,
  readTransactionAnswer,
  RESULT_TYPE,
  StepKind,
  TRANSACTION_BYTES_MAX,
} from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { SimDisk } from '../../src/index.ts';
import { BackupCluster } from '../../testing/backup-cluster.ts';

type Request = NonNullable<Parameters<BackupCluster['client']['execute']>[0]['transaction']>;
type RequestedCheck = Request['checks'][number];
type RequestedStep = Request['success'][number];

const createStore = (): DirectoryStore => new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
const absent = (key: string): RequestedCheck => ({ key: utf8(key), condition: Condition.absent });
const result = (value: Uint8Array, key = 'zz'): RequestedStep => ({
  kind: StepKind.result,
  key: utf8(key),
  value,
});
const put = (key: string, document: object = {}): RequestedStep => ({
  kind: OpKind.put,
  key: utf8(key),
  value: utf8(JSON.stringify(document)),
  contentType: utf8('application/json'),
});

async function attempt(
  { client }: BackupCluster,
  name: string,
  checks: RequestedCheck[],
  success: RequestedStep[],
) {
  const { succeeded, replayed, value } = await client.execute({
    kind: OpKind.transaction,
    keyspace: 'default',
    key: success[0].key,
    transaction: { checks, success, failure: [] },
    isStatement: true,
    idempotencyKey: utf8(name),
    fingerprint: new Uint8Array(FINGERPRINT_BYTES),
  });
  return { succeeded, replayed, last: readTransactionAnswer(value).results.at(-1) };
}

it.each([
  ['one range', 'z1', 'z2'],
  ['several ranges', 'a', 'm'],
])('records only the attempt that succeeds, in %s', async (_, taken, free) => {
  const cluster = new BackupCluster(1, createStore());
  const run = async (): Promise<void> => {
    await cluster.client.indexes.create('default', 'by_u', ['u'], { unique: true });
    await attempt(cluster, 'first', [], [put(taken, { u: 1 }), result(utf8(''))]);
    const conflicting = () => attempt(cluster, 'once', [absent(taken)], [put(taken), result(utf8('no'))]);
    const duplicate = () => attempt(cluster, 'once', [], [put(`${free}2`, { u: 1 }), result(utf8('no'))]);
    expect(await conflicting()).toMatchObject({ succeeded: false, replayed: false });
    await expect(duplicate()).rejects.toMatchObject({ code: 'HF_NOT_UNIQUE' });

    const last = { found: false, value: utf8('yes'), contentType: RESULT_TYPE };
    const copies = await Promise.all(
      [2, 3, 4].map((u) => attempt(cluster, 'once', [], [put(free, { u }), result(utf8('yes'))])),
    );
    expect(copies.filter(({ replayed }) => !replayed)).toMatchObject([{ succeeded: true, last }]);
    for (const repeat of [conflicting, duplicate, () => attempt(cluster, 'once', [], [result(utf8('no'))])])
      expect(await repeat()).toMatchObject({ succeeded: true, replayed: true, last });
  };
  await cluster.settle(run());
});

describe.each([
  ['one range', 'z1', 'z2'],
  ['several ranges', 'a', 'z2'],
])('an optimistic check in %s', (_, taken, free) => {
  const outdated = { ...absent(taken), isOptimistic: true };
  const current = { ...outdated, condition: Condition.exists };
  /** What two attempts with one idempotency key get. */
  async function send(first: RequestedCheck[], commandVersion: 6 | 7) {
    const cluster = new BackupCluster(1, createStore(), { commandVersion, finalize: 'manual' });
    await cluster.settle(attempt(cluster, 'first', [], [put(taken), put(free)]));
    const failed = await cluster.settle(attempt(cluster, 'once', first, [put(free)]));
    expect(failed).toMatchObject({ succeeded: false, replayed: false });
    return cluster.settle(attempt(cluster, 'once', [current], [put(free)]));
  }

  it('leaves no record if it fails', async () => {
    expect(await send([outdated, absent(free)], 7)).toMatchObject({ succeeded: true, replayed: false });
  });

  it('does not keep the failure of a later check from being recorded', async () => {
    expect(await send([current, absent(free)], 7)).toMatchObject({ succeeded: false, replayed: true });
  });

  it('is an ordinary check until the upgrade is finalized', async () => {
    expect(await send([outdated], 6)).toMatchObject({ succeeded: false, replayed: true });
  });
});

it('refuses a result that is not last, or not in the deciding range', async () => {
  const cluster = new BackupCluster(1, createStore());
  for (const steps of [
    [result(utf8('')), put('a')],
    [put('z'), result(utf8(''), 'a')],
  ])
    await expect(cluster.settle(attempt(cluster, 'once', [], steps))).rejects.toMatchObject({
      code: 'HF_BAD_REQUEST',
      outcome: 'not_applied',
    });
});

it('refuses a result until the upgrade is finalized', async () => {
  const cluster = new BackupCluster(1, createStore(), { commandVersion: 6, finalize: 'manual' });
  await expect(cluster.settle(attempt(cluster, 'once', [], [result(utf8(''))]))).rejects.toMatchObject({
    code: 'HF_UNSUPPORTED',
    outcome: 'not_applied',
    detail: NEEDS_FORMAT_7,
  });
});

it('keeps the largest result through a split, a merge and a restore', async () => {
  const objects = createStore();
  const source = new BackupCluster(1, objects);
  const value = utf8('{"changes":{"failures":[]}}'.padEnd(TRANSACTION_BYTES_MAX - 200));
  const expectKept = async (cluster: BackupCluster): Promise<void> => {
    const { replayed, last } = await attempt(cluster, 'once', [], [result(utf8(''))]);
    expect([replayed, last?.value.length]).toEqual([true, value.length]);
  };
  const run = async (): Promise<string> => {
    await attempt(source, 'once', [], [put('z1'), result(value)]);
    await source.client.cluster.split('default', 'z5');
    await expectKept(source);
    await source.client.cluster.merge('default', 'z5');
    await expectKept(source);
    expect(await source.client.operation('once')).toMatchObject({ succeeded: true });
    return (await createBackup(source.backups)).id;
  };
  const backup = await source.settle(run());
  const target = new BackupCluster(2, objects);
  await target.settle(restoreBackup(target.backups, { backup }).then(() => expectKept(target)));
});
