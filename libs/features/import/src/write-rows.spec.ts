import { Readable } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { writeRows } from './write-rows.ts';

const ROWS = Array.from({ length: 1000 }, (_, i) => ({ line: i + 1, key: String(Math.floor(i / 2)) }));

it.each([
  [true, 4],
  [false, 501],
])(
  'writes adjacent rows of a key in order; with mayReorder %s, in %i requests',
  async (mayReorder, expected) => {
    const stored = new Map<string, number>();
    const sent = new Set<number>();
    const refused: number[] = [];
    let [requests, announced, finished] = [0, 0, 0];
    await writeRows<(typeof ROWS)[number]>(Readable.from(ROWS), {
      async write(rows) {
        requests++;
        await Promise.resolve();
        return rows
          .toReversed()
          .map(({ key, line }) => {
            expect(line).toBeLessThanOrEqual(announced);
            sent.add(line);
            stored.set(key, line);
            return [2, 3].includes(line)
              ? { code: 'HF_SCHEMA_VIOLATION', message: '', retryable: false }
              : ('written' as const);
          })
          .toReversed();
      },
      keyOf: ({ key }) => key,
      sizeOf: () => 1,
      batchRowsMax: 500,
      batchBytesMax: 1000,
      concurrency: 4,
      mayReorder,
      onRefused: ({ line }) => refused.push(line),
      onSending: (rows) => (announced = rows),
      onProgress(rows) {
        expect(ROWS.slice(finished, rows).filter(({ line }) => !sent.has(line))).toEqual([]);
        finished = rows;
      },
    });
    expect(stored).toEqual(new Map(ROWS.map(({ key, line }) => [key, line])));
    expect([requests, refused, finished]).toEqual([expected, [2, 3], 1000]);
  },
);

it.each([
  ['finishes while a busy cluster takes one row of each request', 1, { written: 20, skipped: 0 }],
  ['gives up when the cluster takes no row', 0, new Error('overloaded')],
])('%s', async (_title, taken, expected) => {
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const refusal = { code: 'HF_OVERLOADED', message: '', retryable: true, fatal: new Error('overloaded') };
  const state = { isOver: false };
  const end = writeRows<(typeof ROWS)[number]>(Readable.from(ROWS.slice(0, 20)), {
    write: (rows) => Promise.resolve(rows.map((_, i) => (i < taken ? 'written' : refusal))),
    keyOf: ({ line }) => String(line),
    sizeOf: () => 1,
    batchRowsMax: 500,
    batchBytesMax: 1000,
    concurrency: 1,
    mayReorder: true,
    onRefused: () => undefined,
  })
    .catch((error: unknown) => error)
    .finally(() => (state.isOver = true));
  while (!state.isOver) await vi.runAllTimersAsync();
  expect(await end).toEqual(expected);
});
