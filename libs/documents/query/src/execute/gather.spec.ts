import { EMPTY_BYTES } from '@holdfast/io';
import { expect, it } from 'vitest';
import { planText } from '../../testing/run-query.ts';
import { gather, type Place, type PlacePage, type PlaceRequest } from './gather.ts';
import { GroupMemory } from './group-memory.ts';

/** Places with one row each. Records which are asked at the same time. */
class Places {
  readonly all: readonly Place[];
  readonly rounds: number[][] = [];
  #round: number[] | undefined;

  constructor(count: number, rows: (place: number) => number, reads: number) {
    this.all = Array.from({ length: count }, (_, i): Place => {
      let first: Promise<PlacePage> | undefined;
      const load = (): Promise<PlacePage> => this.#load(i, rows(i), reads);
      return {
        prepare: () => void (first = load()),
        page: (request: PlaceRequest) => (request.resume === undefined && first) || load(),
      };
    });
  }

  async #load(place: number, rows: number, reads: number): Promise<PlacePage> {
    if (this.#round === undefined) {
      this.#round = [];
      this.rounds.push(this.#round);
    }
    this.#round.push(place);
    await new Promise((resolve) => setImmediate(resolve));
    this.#round = undefined;
    const row = { order: EMPTY_BYTES, text: `{"place":${place}}` };
    const cost = { entries: 0, rows: reads };
    return {
      rows: Array.from({ length: rows }, () => row),
      groups: [],
      resume: undefined,
      isSorted: true,
      cost,
    };
  }
}

async function read(places: Places, limit: string): Promise<readonly string[]> {
  const { plan } = planText(`SELECT place FROM x ${limit}`);
  const texts: string[] = [];
  for await (const { text } of gather(plan, places.all)) texts.push(text);
  return texts;
}

it('asks all places together when the first one costs little, and keeps their order', async () => {
  const places = new Places(100, (place) => (place % 50 === 7 ? 1 : 0), 1);
  expect(await read(places, '')).toEqual(['{"place":7}', '{"place":57}']);
  expect(places.rounds.map(({ length }) => length)).toEqual([1, 99]);
});

it('asks no place that a limit makes needless, and few at a time when they have much to read', async () => {
  const enough = new Places(100, () => 1, 1);
  expect(await read(enough, 'LIMIT 1')).toHaveLength(1);
  expect(enough.rounds).toEqual([[0]]);
  const dear = new Places(100, (place) => (place === 4 ? 1 : 0), 50_000);
  expect(await read(dear, 'LIMIT 1')).toEqual(['{"place":4}']);
  expect(dear.rounds.map(({ length }) => length)).toEqual([1, 2, 4]);
});

it('limits the groups of concurrent statements together, but not those of small ones', async () => {
  const { plan } = planText('SELECT COUNT(*) AS n FROM x GROUP BY a');
  const memory = new GroupMemory(3_000_000);
  const start = (chars: number) => {
    const groups = [{ key: 'k'.repeat(chars), values: ['1'], parts: [[1]] }];
    const page = async (): Promise<PlacePage> => ({ rows: [], groups, resume: undefined, isSorted: false });
    return gather(plan, [{ page }], undefined, undefined, memory);
  };
  const first = start(2_900_000);
  await first.next();
  await expect(start(2_000_000).next()).rejects.toMatchObject({ code: 'HF_OVERLOADED' });
  expect((await start(500_000).next()).value?.text).toBe('{"n":1}');
  await first.return();
  expect((await start(2_000_000).next()).value?.text).toBe('{"n":1}');
});
