import { compareBytes, Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { type IndexFields, parsePath } from '@holdfast/index';
import { expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { randomCondition, randomDocument, randomOrder } from '../../testing/random-query.ts';
import { makeRow, runQuery } from '../../testing/run-query.ts';

const SEEDS = 1500;
/** Keys with the bytes that are special in bounds and in the complemented keys of descending indexes. */
const BINARY_KEYS = [
  [0],
  [0, 0],
  [0, 0xff],
  [0x6b, 0],
  [0x6b, 0xff],
  [0xfe, 1],
  [0xff],
  [0xff, 0],
  [0xff, 0xff],
];
const KEYS = [
  ...Array.from({ length: 40 }, (_, i) => `k${i}`),
  ...BINARY_KEYS.map((bytes) => Uint8Array.from(bytes)),
];

function randomIndex(random: Prng): IndexFields {
  const paths = ['a', 'b', 'c', 'd.x', 'tags'];
  return Array.from({ length: randomInteger(random, 1, 2) }, () => {
    const [path] = paths.splice(randomInteger(random, 0, paths.length - 1), 1);
    return { path: parsePath(path), descending: randomChance(random, 0.3) };
  });
}

/** The result must not depend on the indexes or the number of partitions. */
it.each(Array.from({ length: Number(process.env['HOLDFAST_TEST_PLAN_PARTS'] ?? 2) }, (_, i) => i))(
  'every plan gives the rows of a full scan, part %i',
  async (part) => {
    for (let seed = part * SEEDS; seed < (part + 1) * SEEDS; seed += 10) {
      const random = new Prng(seed);
      const rows = KEYS.map((key) => makeRow(key, randomDocument(random)));
      const plain = [new MemorySource(rows)];
      const indexes = Array.from({ length: randomInteger(random, 1, 3) }, () => randomIndex(random));
      const cut = randomInteger(random, 0, rows.length);
      const sorted = rows.toSorted((a, b) => compareBytes(a.key, b.key));
      const partitions = [sorted.slice(0, cut), sorted.slice(cut)].map(
        (half) => new MemorySource(half, indexes),
      );
      for (let i = 0; i < 10; i++) {
        const where = randomCondition(random);
        const order = randomChance(random, 0.5) ? randomOrder(random) : '';
        const limit =
          order !== '' && randomChance(random, 0.5) ? ` LIMIT ${randomInteger(random, 1, 8)}` : '';
        const columns = randomPick(random, ['_key', '_key, a, b', '_key, d.x', '*']);
        const query = `SELECT ${columns} FROM k WHERE ${where}${order}${limit}`;
        const expected = await runQuery(query, plain, [], 1000);
        const found = await runQuery(query, partitions, [], randomInteger(random, 1, 50));
        const inOrder = (all: readonly string[]): readonly string[] => (order === '' ? all.toSorted() : all);
        expect(inOrder(found), `seed ${seed}: ${query}`).toEqual(inOrder(expected));
        // Aggregates read in the order of the path, and nothing hides a row that is read twice.
        const grouped = [
          `SELECT b, COUNT(*) AS n, SUM(CAST(a AS NUMERIC)) AS total FROM k WHERE ${where} GROUP BY b ORDER BY b`,
          `SELECT ${randomPick(random, ['MIN', 'MAX'])}(${randomPick(random, ['a', 'b', 'd.x'])}) FROM k WHERE ${where}`,
          `SELECT DISTINCT ON (c) ${columns} FROM k WHERE ${where}${order}`,
          `SELECT _key, t FROM k, UNNEST(tags) AS t WHERE ${where} AND t <> 1`,
        ];
        for (const text of grouped) {
          expect(
            await runQuery(text, partitions, [], randomInteger(random, 1, 50)),
            `seed ${seed}: ${text}`,
          ).toEqual(await runQuery(text, plain, [], 1000));
        }
      }
    }
  },
);
