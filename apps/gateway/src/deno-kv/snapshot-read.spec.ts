import { OpenAccess } from '@holdfast/access';
import type { OpResult } from '@holdfast/client';
import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { Consistency, ScanRowsBuilder, ScanRowsReader } from '@holdfast/wire';
import { expect, it } from 'vitest';
import type { ResponseWriter } from '../core/exchange/response-writer.ts';
import { RequestContext } from '../core/exchange/request-context.ts';
import { HeldBytes } from '../core/exchange/held-bytes.ts';
import { LongWork } from '../core/exchange/long-work.ts';
import { grantedParts, readSnapshot } from './snapshot-read.ts';
import { createServices } from '../../test/create-app.ts';

const span = (start: string, end: string) => ({ start: utf8(start), end: utf8(end) });

it('shows only granted keys, and none of other clients', () => {
  expect(grantedParts(span('\x02a', '\x02m'), undefined)).toEqual([span('\x02a', '\x02m')]);
  expect(grantedParts(span('\x00', '\xff'), undefined)).toEqual([span('\x00', '(')]);
  expect(grantedParts(span('users/', 'users0'), undefined)).toEqual([]);
  const granted = [span('\x02a', '\x02b'), span('\x02bb', '\x02e'), span('\x02k', '\x02z')];
  expect(grantedParts(span('\x02c', '\x02m'), granted)).toEqual([
    span('\x02c', '\x02e'),
    span('\x02k', '\x02m'),
  ]);
});

/** Reads ranges that each have 500 values of 1,000 bytes, in pages of 100. */
function list(memory: HeldBytes, rangeCount = 1, valueBytes = 1000) {
  const rows = new ScanRowsBuilder();
  for (let i = 0; i < 100; i++) rows.add(utf8(`\x02k${i}`), new Uint8Array(valueBytes), 7, EMPTY_BYTES);
  const page = {
    revision: 7,
    rowCount: rows.count,
    resumeKey: utf8('\x02l'),
    rows: () => new ScanRowsReader(rows.bytes, rows.count),
  };
  const caller = new OpenAccess().authenticate();
  const exchange = new RequestContext({} as ResponseWriter, {
    caller,
    accounts: undefined,
    memory,
    services: createServices({ execute: async () => page as unknown as OpResult }),
  });
  const range = { ...span('\x02', '\x03'), limit: 500, reverse: false };
  const snapshot = readSnapshot(new Array<typeof range>(rangeCount).fill(range), {
    keyspace: 'default',
    consistency: Consistency.strong,
    deadlineMs: 10_000,
    isDeno: true,
    exchange,
    longWork: new LongWork(),
  });
  return { snapshot, exchange };
}

it('holds memory for many small values like for a large one', async () => {
  const memory = new HeldBytes();
  await list(memory).snapshot;
  expect(memory.total).toBeGreaterThan(480_000);
});

it.each([1, 2])(
  'finishes concurrent reads of %i ranges that do not fit into memory together',
  async (ranges) => {
    const memory = new HeldBytes(1_100_000 * ranges);
    const counts = await Promise.all(
      [1, 2, 3, 4].map(async () => {
        const { snapshot, exchange } = list(memory, ranges);
        const entries = (await snapshot).ranges.flat();
        exchange.settle();
        return entries.length / ranges;
      }),
    );
    expect(counts).toEqual([500, 500, 500, 500]);
    expect(memory.total).toBe(0);
  },
);

it('limits the size of a response over all of its ranges', async () => {
  await expect(list(new HeldBytes(), 2, 35_000).snapshot).rejects.toMatchObject({
    code: 'HF_BATCH_TOO_LARGE',
  });
});
