import { Caller, FULL_GRANT, type Grant, toGrant } from '@holdfast/access';
import { EMPTY_BYTES, type KeyspaceId, utf8 } from '@holdfast/io';
import { HoldfastError, type OperationRecord, OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { KeyspaceNames } from './keyspace-names.ts';
import { mayKnow, recordedWrite } from './recorded-write.ts';

const named = (key: string, keyspace = 1, endKey = ''): OperationRecord['keys'][number] => ({
  keyspace: keyspace as KeyspaceId,
  key: utf8(key),
  endKey: utf8(endKey),
});
const record = (parts: Partial<OperationRecord>): OperationRecord => ({
  kind: OpKind.increment,
  refusal: undefined,
  revision: 7,
  counter: 0,
  existed: false,
  succeeded: false,
  expiresAtMs: 100,
  keys: [named('acme/a')],
  payload: EMPTY_BYTES,
  ...parts,
});

describe('what became of a write', () => {
  const removal = (counter: number, revision: number, expiresAtMs: number) =>
    record({
      kind: OpKind.deleteRange,
      counter,
      revision,
      expiresAtMs,
      payload: utf8(counter === 1000 ? 'next' : ''),
    });
  const records: Readonly<Record<string, OperationRecord>> = {
    single: record({ counter: 5 }),
    removal: removal(1000, 7, 300),
    'removal#1': removal(1000, 9, 301),
    'removal#2': removal(12, 8, 302),
    'batch#0': record({}),
    'batch#1': removal(1, 1, 1),
  };
  const find = (key: string) => Promise.resolve(records[key]);

  it('is that of its record, or of all parts of a removal together', async () => {
    expect(await recordedWrite(find, 'single')).toBe(records['single']);
    expect(await recordedWrite(find, 'removal')).toMatchObject({
      kind: OpKind.deleteRange,
      counter: 2012,
      revision: 9,
      expiresAtMs: 300,
    });
    expect(await recordedWrite(find, 'removal#2')).toBe(records['removal#2']);
  });

  it('is not known of a batch as a whole, nor of what was never recorded', async () => {
    expect(await recordedWrite(find, 'batch')).toBeUndefined();
    expect(await recordedWrite(find, 'other')).toBeUndefined();
  });
});

describe('rights to read the record of a write', () => {
  let listed = 0;
  const names = new KeyspaceNames(() => {
    listed++;
    return Promise.resolve([
      { id: 1, name: 'default' },
      { id: 4, name: 'users' },
    ]);
  });
  const callerWith = (...grants: Grant[]): Caller => new Caller({ id: 'x', tenant: 'x', grants, limits: {} });
  const acme = callerWith(toGrant({ role: 'write', keyspace: 'default', prefix: 'acme/' }));

  it('takes the right to read every key that the write named', async () => {
    expect(await mayKnow(acme, record({}), names)).toBe(true);
    expect(await mayKnow(acme, record({ keys: [named('acme/a'), named('globex/a')] }), names)).toBe(false);
    expect(await mayKnow(acme, record({ keys: [named('acme/a', 4)] }), names)).toBe(false);
    expect(listed).toBe(1);
    // The keyspace was deleted.
    expect(await mayKnow(acme, record({ keys: [named('acme/a', 5)] }), names)).toBe(false);
  });

  it('takes the right to read all of an interval', async () => {
    const kind = OpKind.deleteRange;
    expect(await mayKnow(acme, record({ kind, keys: [named('acme/a', 1, 'acme/z')] }), names)).toBe(true);
    expect(await mayKnow(acme, record({ kind, keys: [named('acme/a', 1, 'b')] }), names)).toBe(false);
    expect(await mayKnow(acme, record({ kind, keys: [named('acme/a')] }), names)).toBe(false);
  });

  it('takes the right to read everything where the record names no keys', async () => {
    await expect(mayKnow(acme, record({ keys: [] }), names)).rejects.toThrow(HoldfastError);
    expect(await mayKnow(callerWith(FULL_GRANT), record({ keys: [] }), names)).toBe(true);
  });
});
