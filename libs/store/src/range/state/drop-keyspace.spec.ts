import { EMPTY_BYTES, type KeyspaceId, utf8 } from '@holdfast/io';
import { Tree } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { FINGERPRINT_BYTES } from '@holdfast/wire';
import { beforeEach, expect, it } from 'vitest';
import { AppliedRange } from '../../../testing/applied-range.ts';
import { dataKey, encodeRecordKey } from '../../base/tree-keys.ts';
import { descriptorMarkId } from './applied-mark.ts';
import type { CommandBuilder } from '../../log/commands/command-builder.ts';
import { ConditionKind } from '../../log/commands/command.ts';
import { decodeDescriptor } from './descriptor.ts';
import type { MutationOutcome } from './writes/outcome.ts';

const RANGE = AppliedRange.id;
const [CLOSED, OPEN] = [7, 8];
const END = AppliedRange.end;

const put = (command: CommandBuilder, keyspace: number, key: string): void =>
  command.put(keyspace, utf8(key), EMPTY_BYTES, utf8('v'), 0);

let range: AppliedRange;
beforeEach(async () => {
  range = new AppliedRange(await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' }));
});

it('refuses every write to a closed keyspace, and does what stands beside it in the same command', async () => {
  await range.drop(CLOSED);
  const name = utf8('request');
  const outcomes = await range.apply((command) => {
    put(command, CLOSED, 'put');
    put(command, OPEN, 'put');
    command.delete(CLOSED, utf8('delete'), ConditionKind.none, 0, true);
    command.increment(CLOSED, utf8('increment'), 1);
    command.idempotencyKey(name, new Uint8Array(FINGERPRINT_BYTES), 2 ** 50);
    put(command, CLOSED, 'once');
    command.transaction(0, 2, 0);
    put(command, OPEN, 'beside');
    put(command, CLOSED, 'inside');
    command.transaction(1, 1, 0);
    command.check(CLOSED, utf8('checked'), ConditionKind.absent, 0, EMPTY_BYTES);
    put(command, OPEN, 'checked');
    command.increment(OPEN, utf8('increment'), 1);
  });
  const verdicts = [...outcomes].map(([op, outcome]) => [
    op,
    outcome === 'applied' ? outcome : outcome.verdict,
  ]);
  expect(verdicts).toEqual([
    [0, 'keyspace-closed'],
    [1, 'applied'],
    [2, 'keyspace-closed'],
    [3, 'keyspace-closed'],
    [5, 'keyspace-closed'],
    [6, 'keyspace-closed'],
    [9, 'keyspace-closed'],
    [12, 'applied'],
  ]);
  expect(await range.keys(CLOSED)).toEqual([]);
  expect(await range.keys(OPEN)).toEqual(['increment', 'put']);
  // The request may come again, for the next keyspace of that name.
  expect(await range.tree.get(encodeRecordKey(RANGE, name))).toBeUndefined();
  const deletion = await range.apply((command) => command.deleteRange(CLOSED, utf8('a'), END, 10));
  expect(deletion.get(0)).toMatchObject({ verdict: 'keyspace-closed' });
});

it('takes a write under the name of one that went with its keyspace', async () => {
  const write = async (keyspace: number): Promise<unknown> => {
    const outcomes = await range.apply((command) => {
      command.idempotencyKey(utf8('request'), new Uint8Array(FINGERPRINT_BYTES).fill(keyspace), 2 ** 50);
      command.increment(keyspace, utf8('n'), 1);
    });
    return outcomes.get(1);
  };
  await write(CLOSED);
  expect(await write(OPEN)).toMatchObject({ verdict: 'key-reused' });
  await range.drop(CLOSED);
  expect(await write(OPEN)).toMatchObject({ verdict: 'applied', counter: 1, replayed: false });
  expect(await write(OPEN)).toMatchObject({ verdict: 'applied', counter: 1, replayed: true });
});

it('removes the keys of a closed keyspace step by step, and no others', async () => {
  await range.apply((command) => {
    for (const key of ['a', 'b', 'c'])
      for (const keyspace of [CLOSED - 1, CLOSED, OPEN]) put(command, keyspace, key);
  });
  expect(await range.drop(CLOSED)).toMatchObject({ verdict: 'applied', counter: 0, payload: EMPTY_BYTES });
  expect(await range.keys(CLOSED)).toEqual(['a', 'b', 'c']);
  expect(await range.drop(CLOSED, '', 2)).toMatchObject({ counter: 2, payload: utf8('c') });
  expect(await range.drop(CLOSED, 'c', 2)).toMatchObject({ counter: 1, payload: EMPTY_BYTES });
  expect(await range.keys(CLOSED)).toEqual([]);
  for (const keyspace of [CLOSED - 1, OPEN]) expect(await range.keys(keyspace)).toEqual(['a', 'b', 'c']);
});

it('returns the next start key when the range ends inside the keyspace', async () => {
  const border = dataKey(CLOSED, utf8('m'));
  const drop = (limit: number): Promise<Map<number, MutationOutcome | 'applied'>> =>
    range.apply((command) => command.dropKeyspace(CLOSED, EMPTY_BYTES, border, limit));
  expect((await drop(0)).get(0)).toMatchObject({ payload: utf8('m') });
  expect((await drop(10)).get(0)).toMatchObject({ payload: utf8('m') });
});

it('writes down with the entry itself that the keyspace is closed', async () => {
  await range.drop(CLOSED);
  const descriptor = decodeDescriptor(range.tree.mark(descriptorMarkId(RANGE)) ?? EMPTY_BYTES);
  expect(descriptor?.closed.has(CLOSED)).toBe(true);
  expect(descriptor?.closed.has(OPEN as KeyspaceId)).toBe(false);
});
