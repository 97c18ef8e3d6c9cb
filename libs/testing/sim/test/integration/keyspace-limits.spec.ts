import { type KeyspaceId, pureKernels, type RangeId, utf8 } from '@holdfast/io';
import {
  Consistency,
  DataRequestBuilder,
  DataResponseReader,
  encodeTransaction,
  OpKind,
  PROTOCOL_VERSION_MAX,
} from '@holdfast/wire';
import { expect, it } from 'vitest';
import { SimulatedCluster } from '../../src/cluster/simulated-cluster.ts';
import { RawClient } from '../../testing/raw-client.ts';

const HEAD = { deadlineMs: 5000, consistency: Consistency.strong, maxStalenessMs: 0, minRevision: 0 };
/** Of every keyspace but the default one. */
const RANGE = 6 as RangeId;
const ELSEWHERE = new Set(['HF_NOT_LEADER', 'HF_WRONG_RANGE']);

it('a node holds writes against the limits of their keyspace, whatever the client does, and knows them when they are raised', async () => {
  const cluster = new SimulatedCluster().startAll();
  const { keyspaces } = cluster.connect(0);
  const { id } = await cluster.settle(keyspaces.create('small', { keyBytesMax: 4, valueBytesMax: 8 }));
  const keyspace = id as KeyspaceId;
  const clients = cluster.addresses.map(
    (address) => new RawClient(cluster.addClientMachine(1).network, address),
  );
  await cluster.pass(1000);

  /** What the leader answers to a client that looks at nothing. */
  const write = async (fill: (batch: DataRequestBuilder) => void): Promise<string> => {
    for (const client of clients) {
      const batch = new DataRequestBuilder();
      fill(batch);
      const known = client.frames.length;
      client.send(batch.toFrame(pureKernels, known + 2, PROTOCOL_VERSION_MAX, HEAD));
      while (client.frames.length === known) await cluster.pass(1);
      const answer = DataResponseReader.read(client.frames[known]!.payload, 1);
      const code = answer.ok(0) ? 'applied' : answer.error(0).code;
      if (!ELSEWHERE.has(code)) return code;
    }
    return 'no leader';
  };
  const put = (key: string, value: string): Promise<string> =>
    write((batch) => batch.put(RANGE, keyspace, utf8(key), utf8(value), {}));
  const transact = (key: string, text: string): Promise<string> => {
    const step = { kind: OpKind.put, keyspace, key: utf8(key), value: utf8(text), contentType: utf8('') };
    const steps = { checks: [], success: [], failure: [{ ...step, ttlMs: 0 }] };
    const value = encodeTransaction(steps);
    return write((batch) => batch.write(OpKind.transaction, RANGE, keyspace, utf8(key), value, {}));
  };

  expect(await put('1234', '12345678')).toBe('applied');
  expect(await put('12345', '1')).toBe('HF_KEY_TOO_LARGE');
  expect(await put('1234', '123456789')).toBe('HF_VALUE_TOO_LARGE');
  expect(await transact('1234', '12345678')).toBe('applied');
  expect(await transact('1234', '123456789')).toBe('HF_VALUE_TOO_LARGE');
  expect(await write((batch) => batch.increment(RANGE, keyspace, utf8('12345'), 1, {}))).toBe(
    'HF_KEY_TOO_LARGE',
  );
  expect(await write((batch) => batch.delete(RANGE, keyspace, utf8('12345'), {}))).toBe('applied');
  for (let valueBytesMax = 9; valueBytesMax < 30; valueBytesMax++) {
    await cluster.settle(keyspaces.update('small', { valueBytesMax }));
    expect(await put('1234', 'x'.repeat(valueBytesMax))).toBe('applied');
  }
});
