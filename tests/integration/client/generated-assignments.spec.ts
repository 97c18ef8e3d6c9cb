/**
 * An old version changes a document through its model, while a new one changes the members that the old one does not know.
 * The reference makes the same change in the whole current document.
 */
import { model } from '@holdfast/client';
import { Prng, type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { WAYS } from '../../framework/gateway-cluster.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

const SEEDS = 300;
const Pay = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('card'), n: z.int() }),
  z.object({ kind: z.literal('bank'), n: z.int(), holder: z.int().optional() }),
]);
const Line = z.object({ id: z.int(), n: z.int(), pay: Pay });
const Order = z.object({
  note: z.int().optional(),
  pay: Pay,
  lines: z.array(Line),
  byName: z.record(z.string(), Pay),
});
type Order = z.output<typeof Order>;
type Pay = z.output<typeof Pay>;

const ORDER: Order = {
  note: 1,
  pay: { kind: 'card', n: 0 },
  lines: (['card', 'bank', 'card'] as const).map((kind, id) => ({ id, n: 0, pay: { kind, n: 0 } })),
  byName: { a: { kind: 'card', n: 0 }, b: { kind: 'bank', n: 0, holder: 7 } },
};

const CHANGES: Readonly<Record<string, (order: Order) => Order>> = {
  removeNote: ({ note: _note, ...order }) => order,
  changePay: (order) => ({ ...order, pay: { ...order.pay, n: 1 } }),
  switchPay: (order) => ({ ...order, pay: { kind: 'bank', n: 2 } }),
  removeEntry: ({ byName: { a: _a, ...byName }, ...order }) => ({ ...order, byName }),
  removeHolder: (order) =>
    order.byName.b === undefined
      ? order
      : { ...order, byName: { ...order.byName, b: { ...order.byName.b, holder: undefined } as Pay } },
  reverseLines: (order) => ({ ...order, lines: order.lines.toReversed() }),
  removeLine: (order) => ({ ...order, lines: order.lines.slice(1) }),
  renameEntry: ({ byName: { b, ...others }, ...order }) => ({
    ...order,
    byName: { ...others, ...(b && { c: b }) },
  }),
  moveLinePay: (order) => ({
    ...order,
    byName: { ...order.byName, d: order.lines[0].pay },
    lines: order.lines.slice(1),
  }),
  addLine: (order) => ({ ...order, lines: [...order.lines, { id: 9, n: 0, pay: { kind: 'card', n: 0 } }] }),
  changeLine: (order) => ({
    ...order,
    lines: order.lines.map((line) => (line.id === 2 ? { ...line, n: 1 } : line)),
  }),
};

/** With `isUnique`, no two members have the same value, so a changed element can be recognized by them. */
function addUnknown(random: Random, isUnique: boolean, mayOmit: boolean): Order {
  const add = <T>(object: T, name: string): T =>
    mayOmit && randomChance(random, 0.3)
      ? object
      : { ...object, [name]: randomInteger(random, 0, isUnique ? 1e9 : 2) };
  const addToPay = (pay: Pay): Pay => add(pay, pay.kind === 'card' ? 'holder' : 'branch');
  const lines = ORDER.lines.map((line) => add({ ...line, pay: addToPay(line.pay) }, 'tax'));
  const byName = { a: addToPay(ORDER.byName.a), b: addToPay(ORDER.byName.b) };
  return add({ ...ORDER, pay: addToPay(ORDER.pay), lines, byName }, 'cents');
}

let cluster: InProcessCluster;
beforeAll(async () => void (cluster = await InProcessCluster.start()));
afterAll(() => cluster[Symbol.asyncDispose]());

it('changes what the model knows and nothing else, or refuses the write', async () => {
  await using db = await cluster.connect(WAYS[0]);
  const [plain, orders] = [db.keyspace('default'), db.keyspace('default', model(Order))];
  const run = async (seed: number): Promise<void> => {
    const random = new Prng(seed);
    const key = String(seed);
    const names = [...new Set([0, 1, 2].map(() => randomPick(random, Object.keys(CHANGES))))];
    const [isCarried, isOutdated] = [randomChance(random, 0.7), randomChance(random, 0.5)];
    const isEdited = names.includes('changeLine');
    const generate = (): Order => addUnknown(random, isEdited && isOutdated, !isEdited);
    const change = (order: Order): Order => names.reduce((result, name) => CHANGES[name](result), order);

    const first = generate();
    await plain.set(key, first);
    const read = (await orders.get(key))!.value;
    const current = isOutdated ? generate() : first;
    await plain.set(key, current);
    const [outcome] = await Promise.allSettled([
      orders.set(key, change(isCarried ? read : structuredClone(read))),
    ]);

    const removes = names.some((name) => /^(remove(Line|Entry)|move|switch)/.test(name));
    const mayFail =
      isOutdated ||
      !isCarried ||
      (removes && names.length > 1) ||
      names.includes('removeHolder') ||
      names.includes('switchPay');
    const context = JSON.stringify({ seed, names, isCarried, isOutdated, outcome });
    if (outcome.status === 'rejected')
      expect([mayFail, outcome.reason.code], context).toEqual([true, 'HF_PATCH_FAILED']);
    expect((await plain.get(key))?.value, context).toEqual(
      outcome.status === 'rejected' ? current : change(current),
    );
  };
  await Promise.all(Array.from({ length: SEEDS }, (_, seed) => run(seed)));
});
