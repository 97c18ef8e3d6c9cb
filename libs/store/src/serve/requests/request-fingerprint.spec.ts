import { EMPTY_BYTES, type KeyspaceId, pureKernels, rangeId, utf8 } from '@holdfast/io';
import {
  Condition,
  Consistency,
  DataRequestBuilder,
  DataRequestReader,
  encodeTransaction,
  FINGERPRINT_BYTES,
  FRAME_HEADER_BYTES,
  OpKind,
  type TransactionStep,
} from '@holdfast/wire';
import { expect, it } from 'vitest';
import { RequestFingerprints } from './request-fingerprint.ts';

const RANGE = rangeId(2);
const SPACE = 1 as KeyspaceId;
const HEAD = { deadlineMs: 0, consistency: Consistency.strong, maxStalenessMs: 0, minRevision: 0 };
const fingerprints = new RequestFingerprints(pureKernels);

/** The fingerprint of the operation that `add` adds, in hexadecimal. */
function of(add: (batch: DataRequestBuilder) => void): string {
  const batch = new DataRequestBuilder();
  add(batch);
  const frame = batch.toFrame(pureKernels, 1, 2, HEAD);
  return Buffer.from(fingerprints.of(DataRequestReader.read(frame.subarray(FRAME_HEADER_BYTES)), 0)).toString(
    'hex',
  );
}
const put = (value: string, options = {}, key = 'k'): string =>
  of((batch) => batch.put(RANGE, SPACE, utf8(key), utf8(value), options));

it('covers the request of the caller, and nothing that the system adds', () => {
  const asked = put('v');
  expect(asked).toHaveLength(32);
  expect(put('v', { idempotencyKey: utf8('x'), deadlineMs: 9, briefRecord: true, returnExisted: true })).toBe(
    asked,
  );
  const byDefault = put('v', { ttlByDefault: true });
  expect(put('v', { ttlMs: 60_000, ttlByDefault: true })).toBe(byDefault);
  expect(byDefault).not.toBe(asked);
});

it('differs for everything that a caller can change', () => {
  const others = [
    put('v'),
    put('w'),
    put('v', { ttlMs: 60_000 }),
    put('v', { contentType: utf8('text/plain') }),
    put('v', { condition: Condition.absent }),
    put('v', { condition: Condition.revisionEquals, revision: 7 }),
    put('v', { condition: Condition.revisionEquals, revision: 8 }),
    // The same bytes, split at another position.
    put('', {}, 'kv'),
    of((batch) => batch.put(RANGE, 2 as KeyspaceId, utf8('k'), utf8('v'))),
    of((batch) => batch.delete(RANGE, SPACE, utf8('k'))),
    of((batch) => batch.increment(RANGE, SPACE, utf8('k'), 1)),
    of((batch) => batch.increment(RANGE, SPACE, utf8('k'), 2)),
    of((batch) => batch.deleteRange(RANGE, SPACE, utf8('k'), utf8('v'))),
    of((batch) => batch.deleteRange(RANGE, SPACE, utf8('k'), utf8('v'), { limit: 1 })),
    // Larger than the reusable buffer.
    put('x'.repeat(100_000)),
    put(`${'x'.repeat(99_999)}y`),
  ];
  expect(new Set(others).size).toBe(others.length);
});

it('distinguishes the default time to live from one in the steps of a transaction', () => {
  const step = {
    kind: OpKind.put,
    keyspace: SPACE,
    key: utf8('a'),
    value: utf8('1'),
    contentType: EMPTY_BYTES,
  };
  const transaction = (...steps: readonly TransactionStep[]): string =>
    of((batch) =>
      batch.write(
        OpKind.transaction,
        RANGE,
        SPACE,
        utf8('a'),
        encodeTransaction({ checks: [], success: steps, failure: [] }),
      ),
    );
  const asked = { ...step, key: utf8('b'), ttlMs: 5 };
  const byDefault = transaction({ ...step, ttlMs: 0, ttlByDefault: true }, asked);
  expect(transaction({ ...step, ttlMs: 60_000, ttlByDefault: true }, asked)).toBe(byDefault);
  for (const ttlMs of [0, 60_000]) expect(transaction({ ...step, ttlMs }, asked)).not.toBe(byDefault);
});

it('is that of the request and its keyspaces, if the sender supplies one', () => {
  const compiled = (request: number, key: string, keyspace = SPACE): string => {
    const step = {
      kind: OpKind.delete,
      keyspace,
      key: utf8(key),
      value: EMPTY_BYTES,
      contentType: EMPTY_BYTES,
    };
    const steps = encodeTransaction({ checks: [], success: [{ ...step, ttlMs: 0 }], failure: [] });
    const fingerprint = new Uint8Array(FINGERPRINT_BYTES).fill(request);
    return of((batch) => batch.write(OpKind.transaction, RANGE, keyspace, utf8(key), steps, { fingerprint }));
  };
  expect(compiled(1, 'b')).toBe(compiled(1, 'a'));
  expect(compiled(2, 'a')).not.toBe(compiled(1, 'a'));
  expect(compiled(1, 'a', 2 as KeyspaceId)).not.toBe(compiled(1, 'a'));
});
