import { utf8 } from '@holdfast/io';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { MessageError } from './message-reader.ts';
import {
  type KvEntry,
  MutationType,
  readAtomicWrite,
  readSnapshotRead,
  readSnapshotReadOutput,
  readWatch,
  ValueEncoding,
  writeSnapshotRead,
  writeSnapshotReadOutput,
} from './messages.ts';
import { decodeVersionstamp, encodeVersionstamp } from './versionstamp.ts';

const hex = (digits: string): Uint8Array => Uint8Array.from(Buffer.from(digits.replaceAll(' ', ''), 'hex'));

it('reads a write of Deno', () => {
  // check { key: "k" }, mutation { key: "k", value { data, encoding: LE64 }, type: SUM, expire_at_ms: 300 }
  const write = readAtomicWrite(hex('0a03 0a016b 1216 0a016b 120c 0a08 0500000000000000 1002 1803 20ac02'));
  expect(write).toEqual({
    checks: [{ key: utf8('k'), versionstamp: new Uint8Array(0) }],
    mutations: [
      {
        type: MutationType.sum,
        key: utf8('k'),
        value: { encoding: ValueEncoding.u64, data: hex('0500000000000000') },
        expiresAtMs: 300,
        isLimited: false,
      },
    ],
    enqueues: 0,
  });
});

it('merges a value that is sent in two parts', () => {
  const [{ value }] = readAtomicWrite(hex('120e 0a016b 1203 0a0178 1202 1003 1801')).mutations;
  expect(value).toEqual({ encoding: ValueEncoding.bytes, data: utf8('x') });
});

it.each([
  ['a versionstamp of another length', '0a06 0a016b 120101'],
  ['a short KvU64', '120e 0a016b 1205 0a0101 1002 1803 2000'],
  ['an unknown mutation', '1205 0a016b 1863'],
  ['an unknown encoding', '1209 0a016b 1202 1009 1801'],
  ['a field of another type', '0801'],
  ['a field that ends too early', '0a05 0a016b'],
  ['a length of more than 32 bits', '0a07 0a 8180808010 6b'],
  ['a group', '7b 7c'],
  ['an unknown number without an end', `78 ${'80'.repeat(10)} 00`],
])('refuses %s', (_, digits) => {
  expect(() => readAtomicWrite(hex(digits))).toThrow(MessageError);
});

it('ends with any bytes', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      for (const read of [readAtomicWrite, readSnapshotRead, readWatch, readSnapshotReadOutput]) {
        try {
          read(bytes);
        } catch (error) {
          expect(error).toBeInstanceOf(MessageError);
        }
      }
    }),
  );
});

it('writes what it reads', () => {
  const ranges = [{ start: utf8('a'), end: utf8('b'), limit: 500, reverse: true }];
  expect(readSnapshotRead(writeSnapshotRead(ranges))).toEqual(ranges);
  const entry = (bytes: number): KvEntry => ({
    key: utf8('k'),
    data: new Uint8Array(bytes).fill(7),
    encoding: ValueEncoding.bytes,
    versionstamp: encodeVersionstamp(2 ** 50 + 3),
  });
  const output = [[], [entry(0), entry(300), entry(70_000)]];
  expect(readSnapshotReadOutput(writeSnapshotReadOutput(output, true))).toEqual(output);
});

it('gives versionstamps the order of revisions', () => {
  const revisions = [1, 255, 256, 2 ** 32, Number.MAX_SAFE_INTEGER];
  const stamps = revisions.map((revision) => Buffer.from(encodeVersionstamp(revision)).toString('hex'));
  expect(stamps).toEqual(stamps.toSorted());
  expect(revisions.map((revision) => decodeVersionstamp(encodeVersionstamp(revision)))).toEqual(revisions);
  expect(decodeVersionstamp(hex('0000000000000001 0001'))).toBeUndefined();
  expect(decodeVersionstamp(hex('ffffffffffffffff 0000'))).toBeUndefined();
});

it.each([
  ['checks', readAtomicWrite, '0a00'.repeat(101), 'more than 100 checks'],
  ['mutations', readAtomicWrite, '12021802'.repeat(1001), 'more than 1000 mutations'],
  ['ranges', readSnapshotRead, '0a00'.repeat(11), 'more than 10 ranges'],
  ['watched keys', readWatch, '0a00'.repeat(11), 'more than 10 keys'],
  ['unknown fields', readAtomicWrite, '7800'.repeat(2049), 'more than 2048 fields'],
  ['fields of a check', readAtomicWrite, `0a22${'0a00'.repeat(17)}`, 'more than 16 fields'],
])('stops decoding at the limit of %s', (_what, read, digits, reason) => {
  // The last byte is not a field, so decoding any further would fail with another error.
  expect(() => read(hex(`${digits}00`))).toThrow(reason);
});
