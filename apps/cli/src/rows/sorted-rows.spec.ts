import { Prng, randomInteger } from '@holdfast/io';
import { afterEach, expect, it, vi } from 'vitest';
import { SortedRows, SortSpaceError } from './sorted-rows.ts';

afterEach(() => vi.unstubAllEnvs());

const random = new Prng(1);
const RECORDS = Array.from({ length: 2000 }, (_, i) => {
  const line = i + 1;
  if (line % 97 === 0) return { line, reason: `é ${line}` };
  const key = Buffer.of(randomInteger(random, 0, 255), randomInteger(random, 0, 255), line % 3);
  const expiresAtMs = [undefined, Number.POSITIVE_INFINITY, line][line % 3];
  return { line, entry: { key, bytes: Buffer.of(255, line % 256), contentType: 'a/b', expiresAtMs } };
});

async function* read() {
  yield* RECORDS;
}

it.each([3000, 30_000, 1e9])('sorts rows by their bytes, with runs of %d bytes', async (runBytes) => {
  using rows = new SortedRows({ runBytes, pageBytes: 1500 });
  await rows.addAll(read(), () => undefined);
  const getKey = (record: (typeof RECORDS)[number]) => record.entry?.key ?? Buffer.alloc(0);
  expect(rows.count).toBe(RECORDS.length);
  expect(await Array.fromAsync(rows.read())).toEqual(
    RECORDS.toSorted((a, b) => getKey(a).compare(getKey(b))),
  );
});

it('names a temporary directory that cannot be written', async () => {
  vi.stubEnv('TMPDIR', '/no/such/directory');
  using rows = new SortedRows({ runBytes: 1000, pageBytes: 1000 });
  const error = await rows.addAll(read(), () => undefined).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(SortSpaceError);
  expect(String(error)).toContain('/no/such/directory cannot hold');
});
