import type { Row } from '@holdfast/expression';
import { DefinitionError, type IndexDefinition, parseIndexExpression } from '@holdfast/index';
import { Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { FULL_SCALE_ONLY, scaled } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import {
  EXPRESSIONS,
  randomCondition,
  randomDocument,
  randomExpressionCondition,
} from '../../testing/random-query.ts';
import { makeRow, runQuery, toIndexCondition } from '../../testing/run-query.ts';

const randomRows = (random: Prng): readonly Row[] =>
  Array.from({ length: 40 }, (_, i) => makeRow(`k${i}`, randomDocument(random)));

/** A condition that a partial index accepts. */
function randomWhere(random: Prng): string {
  for (;;) {
    const text = randomChance(random, 0.1)
      ? randomPick(random, ['a', 'NOT b'])
      : randomCondition(random, 1, ['a', 'a', 'b']);
    try {
      toIndexCondition(text);
      return text;
    } catch (error) {
      if (!(error instanceof DefinitionError)) throw error;
    }
  }
}

/** Its statistics make a scan so expensive that any usable index is chosen. */
function preferringIndexes(rows: readonly Row[], indexes: readonly IndexDefinition[]): MemorySource {
  const source = new MemorySource(rows, indexes);
  Object.assign(source.environment.rows, { count: 1_000_000 });
  return source;
}

it('a partial index has exactly the rows that its condition selects in a statement', async () => {
  for (let seed = 0; seed < scaled(300); seed++) {
    const random = new Prng(seed);
    const [rows, where] = [randomRows(random), randomWhere(random)];
    const index = { fields: [{ path: ['id'], descending: false }], where: toIndexCondition(where) };
    const { count } = new MemorySource(rows, [index]).environment.indexes[0].statistics;
    const selected = await runQuery(`SELECT _key FROM k WHERE ${where}`, [new MemorySource(rows)]);
    expect(count, `seed ${seed}: ${where}`).toBe(selected.length);
  }
});

it.each([0, 1])(
  'indexes with expressions and conditions give the rows of a full scan, part %i',
  FULL_SCALE_ONLY,
  async (part) => {
    for (let seed = 100 * part; seed < 100 * (part + 1); seed++) {
      const random = new Prng(seed);
      const [rows, where] = [randomRows(random), randomWhere(random)];
      const indexes = EXPRESSIONS.map((text) => ({
        fields: [
          ...(randomChance(random, 0.15) ? ['c'] : []),
          text,
          ...(randomChance(random, 0.2) ? ['d'] : []),
        ].map((field) => ({
          ...parseIndexExpression(field),
          descending: randomChance(random, 0.3),
        })),
        where: randomChance(random, 0.3) ? toIndexCondition(where) : undefined,
      }));
      const [plain, indexed] = [new MemorySource(rows), preferringIndexes(rows, indexes)];
      for (let i = 0; i < 10; i++) {
        const more = randomPick(random, [
          '',
          '',
          ` AND ${where}`,
          ` AND ${randomWhere(random)}`,
          ` OR ${where}`,
        ]);
        const condition = randomExpressionCondition(random) + more;
        const order = `${randomPick(random, EXPRESSIONS)} ${randomPick(random, ['ASC', 'DESC', 'NULLS LAST'])}`;
        for (const text of [
          `SELECT _key, a FROM k WHERE ${condition}`,
          `SELECT COUNT(*) FROM k WHERE ${condition}`,
          `SELECT _key, a FROM k WHERE ${randomPick(random, [condition, where, 'TRUE'])} ORDER BY ${order} LIMIT 9`,
          `SELECT COUNT(*) FROM k, UNNEST(items) AS e WHERE ${randomCondition(random, 2, ['e.x'])}${more}`,
        ]) {
          expect(
            await runQuery(text, [indexed], [], randomInteger(random, 1, 50)),
            `seed ${seed}: ${text}`,
          ).toEqual(await runQuery(text, [plain], [], 1000));
        }
      }
    }
  },
);
