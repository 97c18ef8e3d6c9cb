import type { DirectClient } from '@holdfast/client/direct';
import type { PlanStep } from '@holdfast/query';
import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

const ROWS = 3000;
const WAIT_MS_MAX = 600_000;
const START_MS = Date.UTC(2020, 0, 1);

/** Runs a test on real nodes, whose statistics are estimates. */
function withTickets(
  indexes: readonly string[],
  test: (client: DirectClient) => Promise<void>,
): Promise<void> {
  const world = new SimulatedCluster({ nodes: 1 }).startAll();
  const client = world.connect(0);
  const ticket = (i: number): object => ({
    tenant: 'acme',
    tie: 7,
    created: new Date(START_MS + 1000 * i).toISOString(),
    // Every other one is written in a zone five hours behind UTC.
    due: new Date(START_MS + 60_000 * i - (i % 2) * 18_000_000)
      .toISOString()
      .replace('Z', i % 2 === 0 ? 'Z' : '-05:00'),
    words: ['the', i % 300 === 0 ? 'zebra' : `w${i % 50}`],
    state: i < 200 ? 'old' : 'new',
  });
  const run = async (): Promise<void> => {
    await client.ready(WAIT_MS_MAX);
    await client.keyspaces.create('t');
    for (let first = 0; first < ROWS; first += 500) {
      const numbers = Array.from({ length: 500 }, (_, i) => first + i);
      await client.keyspace('t').setMany(numbers.map((i) => [`r${10_000 + i}`, ticket(i)]));
    }
    for (const [i, fields] of indexes.entries()) await client.query(`CREATE INDEX i${i} ON t (${fields})`);
    await test(client);
  };
  return world.settle(run(), WAIT_MS_MAX);
}

/** The results of a statement, and the entries or rows that it reads, whichever are more. */
async function measure(
  client: DirectClient,
  rest: string,
): Promise<readonly [results: number, reads: number]> {
  const text = `SELECT * FROM t ${rest}`;
  const findReads = ({ actual, from = [] }: PlanStep): number =>
    Math.max(actual?.entries ?? 0, actual?.rows ?? 0, ...from.map(findReads));
  return [
    (await client.query(text)).length,
    findReads((await client.query(`EXPLAIN ANALYZE ${text}`).plan()) as PlanStep),
  ];
}

it('reads little more than the rows of a page', () =>
  withTickets(
    ['tenant, created DESC', 'tenant, words, created DESC', 'tenant, tie', 'state'],
    async (client) => {
      for (const [rest, results, readsMax] of [
        ["AND 'zebra' IN words ORDER BY created DESC LIMIT 21", 10, 10],
        ["AND 'the' IN words ORDER BY created DESC LIMIT 21", 21, 22],
        ["AND (tie, _key) > (7, 'r12000') ORDER BY tie, _key LIMIT 10", 10, 11],
        ["AND created < '2020-01-01T00:20:00.000Z' ORDER BY created DESC LIMIT 10", 10, 11],
        // The matching rows are the last ones of the order, which no statistics show.
        ["AND state = 'old' ORDER BY created DESC LIMIT 5", 5, 800],
      ] as const) {
        const [found, reads] = await measure(client, `WHERE tenant = 'acme' ${rest}`);
        expect.soft(found, rest).toBe(results);
        expect.soft(reads, rest).toBeLessThanOrEqual(readsMax);
      }
    },
  ));

it.each(['due::timestamptz', 'TIME_MS(due)'])(
  'finds and sorts times with offsets by an index on %s',
  (field) =>
    withTickets([field], async (client) => {
      const [found, reads] = await measure(client, "WHERE due::timestamptz < '2020-01-01 02:09:30+02'");
      expect([found, reads]).toEqual([10, 10]);
      expect(await measure(client, `WHERE due < NOW() ORDER BY ${field} DESC LIMIT 3`)).toEqual([3, 3]);
      for (const order of [field, 'due::timestamptz'])
        expect(await client.query(`SELECT _key FROM t WHERE due < NOW() ORDER BY ${order} LIMIT 3`)).toEqual(
          ['r10000', 'r10001', 'r10002'].map((key) => ({ _key: key })),
        );
      expect(await client.indexes.verify('t', 'i0')).toMatchObject({
        entries: ROWS,
        missing: [],
        foreign: [],
      });
    }),
);
