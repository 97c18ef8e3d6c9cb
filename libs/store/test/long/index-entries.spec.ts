import { EMPTY_BYTES, keyText, Prng, randomInteger, randomPick, utf8 } from '@holdfast/io';
import { Tree } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import type { IndexVerification } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { AppliedRange } from '../../testing/applied-range.ts';
import type { CommandBuilder } from '../../src/log/commands/command-builder.ts';
import { ConditionKind, MutationKind } from '../../src/log/commands/command.ts';
import { readExpiry } from '../../src/base/stored-value.ts';
import { verifyIndex } from '../../src/serve/maintenance/verify-index.ts';
import { dataKey, entryKeys, encodeExpiryKey } from '../../src/base/tree-keys.ts';
import { encodeIndexChange, type IndexChange } from '../../src/range/state/indexes/index-change.ts';
import { nextClear, nextFill } from '../../src/control/indexes/step-bounds.ts';
import { decodeFields } from '../../testing/index-fields.ts';
import { keyspaceRowBounds } from '../../src/range/state/indexes/row-bounds.ts';

const KEYSPACE = 7;
const JSON_TYPE = utf8('application/json');
const INDEX = 3;

async function newRange(): Promise<AppliedRange> {
  return new AppliedRange(await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' }));
}

const change = (range: AppliedRange, of: IndexChange): Promise<unknown> =>
  range.apply((command) => command.write(MutationKind.index, KEYSPACE, EMPTY_BYTES, encodeIndexChange(of)));

const define = (range: AppliedRange, ...fields: readonly string[]): Promise<unknown> =>
  change(range, { kind: 'define', id: INDEX, name: 'x', fields: decodeFields(fields) });

const indexOf = (range: AppliedRange) => range.descriptor.indexes.find(({ id }) => id === INDEX);

/** One step of what the leader does. @returns false when nothing is left to do */
async function step(range: AppliedRange): Promise<boolean> {
  const index = indexOf(range);
  if (index === undefined || index.state === 'ready') return false;
  const { tree, descriptor } = range;
  if (index.state === 'building') {
    const { end, count } = await nextFill(tree, keyspaceRowBounds(descriptor, KEYSPACE), index, 1000, {
      ofStored: () => 0,
    });
    await change(range, { kind: 'fill', id: INDEX, end, rows: count });
  } else {
    const { end } = await nextClear(tree, AppliedRange.id, index);
    await change(range, { kind: 'clear', id: INDEX, end });
  }
  return true;
}

async function verify(
  range: AppliedRange,
): Promise<{ rows: number; entries: number; missing: string[]; foreign: string[] }> {
  const index = indexOf(range);
  if (index === undefined) throw new Error('no index');
  const bounds = keyspaceRowBounds(range.descriptor, KEYSPACE);
  const sum = { rows: 0, entries: 0, missing: [] as string[], foreign: [] as string[] };
  for (let from: Uint8Array | undefined = EMPTY_BYTES; from !== undefined;) {
    const part: IndexVerification = await verifyIndex(
      range.tree,
      AppliedRange.id,
      bounds,
      index,
      from,
      range.revision,
    );
    sum.rows += part.rows;
    sum.entries += part.entries;
    sum.missing.push(...part.missing.map((key) => keyText(key)));
    sum.foreign.push(...part.foreign.map((key) => keyText(key)));
    from = part.next;
  }
  return sum;
}

async function entriesLeft(range: AppliedRange): Promise<number> {
  let count = 0;
  for await (const _ of range.tree.scan(entryKeys(AppliedRange.id, INDEX))) count++;
  return count;
}

const put = (command: CommandBuilder, key: string, document: unknown, expiresAtMs = 0): void =>
  command.put(KEYSPACE, utf8(key), JSON_TYPE, utf8(JSON.stringify(document)), expiresAtMs);

/** Anything that changes rows, on few keys. */
async function anything(range: AppliedRange, random: Prng): Promise<void> {
  const key = (): string => `k${randomInteger(random, 0, 40)}`;
  const document = (): unknown =>
    randomPick(random, [
      { a: randomInteger(random, 0, 5) },
      { a: [1, 2, randomInteger(random, 0, 5)], b: 'x' },
      { b: null },
      { a: randomInteger(random, 0, 5), b: 'x'.repeat(2000) },
      'text',
    ]);
  const write = (command: CommandBuilder): void => {
    switch (randomInteger(random, 0, 5)) {
      case 0:
        command.delete(KEYSPACE, utf8(key()));
        break;
      case 1:
        command.increment(KEYSPACE, utf8(key()), 1);
        break;
      case 2:
        // What is no JSON has no fields.
        command.put(KEYSPACE, utf8(key()), utf8('text/plain'), utf8('{"a":1}'), 0);
        break;
      default:
        put(command, key(), document(), randomPick(random, [0, 1, 2 ** 50]));
    }
  };
  switch (randomInteger(random, 0, 7)) {
    case 0:
      await range.apply((command) =>
        command.deleteRange(KEYSPACE, utf8('k1'), dataKey(KEYSPACE, utf8('k2')), randomInteger(random, 1, 9)),
      );
      break;
    case 1:
      await range.apply((command) => {
        command.transaction(1, 2, 1);
        command.check(KEYSPACE, utf8(key()), ConditionKind.exists, 0, EMPTY_BYTES);
        const same = key();
        put(command, same, document());
        put(command, same, document());
        command.delete(KEYSPACE, utf8(key()));
      });
      break;
    case 2:
      // Each transaction reads what the others have left, which can have expired.
      await range.apply((command) => {
        const same = key();
        for (let count = randomInteger(random, 1, 3); count > 0; count--) {
          command.transaction(1, 1, 1);
          command.check(KEYSPACE, utf8(same), ConditionKind.absent, 0, EMPTY_BYTES);
          put(command, same, document(), randomPick(random, [0, 1]));
          if (randomInteger(random, 0, 1) === 0) command.delete(KEYSPACE, utf8(same));
          else put(command, same, document(), randomPick(random, [0, 1]));
        }
      });
      break;
    case 3: {
      const found = [];
      for await (const row of range.tree.scan(keyspaceRowBounds(range.descriptor, KEYSPACE))) {
        const dueMs = readExpiry(row.value);
        if (dueMs !== 0) found.push({ ...row, dueMs });
      }
      const due = found.at(0);
      if (due === undefined) break;
      const { key: treeKey, revision, dueMs } = due;
      await range.apply((command) =>
        command.expire(encodeExpiryKey(AppliedRange.id, dueMs, treeKey), revision),
      );
      break;
    }
    default:
      await range.apply((command) => {
        for (let ops = randomInteger(random, 1, 6); ops > 0; ops--) write(command);
      });
  }
}

describe('the entries of an index', () => {
  it.each([['+a'], ['-a', '+b'], ['+a', '-b']])(
    'are those of the rows, whatever writes them: %s %s',
    async (...fields) => {
      for (let seed = 1; seed <= 6; seed++) {
        const random = new Prng(seed);
        const range = await newRange();
        const writes = async (count: number): Promise<void> => {
          for (let i = 0; i < count; i++) await anything(range, random);
        };
        await writes(30);
        await define(range, ...fields.filter((field) => field !== undefined));
        await writes(10);
        while (await step(range)) await writes(3);
        await writes(60);
        const { rows } = await verify(range);
        expect({ seed, ...(await verify(range)) }).toMatchObject({ seed, missing: [], foreign: [] });
        expect(rows).toBe((await range.keys(KEYSPACE)).length);
      }
    },
  );

  it('are built in steps, between which rows change on both sides', async () => {
    const range = await newRange();
    const keyOf = (i: number): string => `k${String(i).padStart(5, '0')}`;
    for (let i = 0; i < 2500; i += 500) {
      await range.apply((command) => {
        for (let j = i; j < i + 500; j++) put(command, keyOf(j), { a: j });
      });
    }
    await define(range, '+a');
    await step(range);
    expect(indexOf(range)).toMatchObject({ state: 'building', rows: 1000 });
    await range.apply((command) => {
      put(command, keyOf(5), { a: -5 });
      command.delete(KEYSPACE, utf8(keyOf(6)));
      put(command, keyOf(2000), { a: -2000 });
      command.delete(KEYSPACE, utf8(keyOf(2001)));
    });
    while (await step(range));
    expect(indexOf(range)).toMatchObject({ state: 'ready', rows: 2499 });
    expect(await verify(range)).toEqual({ rows: 2498, entries: 2498, missing: [], foreign: [] });
  });

  it('go when the index is dropped, and it is forgotten then', async () => {
    const range = await newRange();
    await range.apply((command) => {
      for (let i = 0; i < 1500; i++) put(command, `k${i}`, { a: i });
    });
    await define(range, '+a');
    while (await step(range));
    expect(await entriesLeft(range)).toBe(1500);
    await change(range, { kind: 'drop', id: INDEX });
    await range.apply((command) => put(command, 'k1', { a: 'later' }));
    while (await step(range));
    expect([await entriesLeft(range), range.descriptor.indexes]).toEqual([0, []]);
  });

  it('go with their keyspace', async () => {
    const range = await newRange();
    await range.apply((command) => put(command, 'k', { a: 1 }));
    await define(range, '+a');
    while (await step(range));
    await range.drop(KEYSPACE);
    while (await step(range));
    expect([await entriesLeft(range), range.descriptor.indexes]).toEqual([0, []]);
  });
});

it('lets other work run while it computes the entries of large rows, and writes them all', async () => {
  const range = await newRange();
  await define(range, '+a');
  while (await step(range));
  const write = (rows: number, text: string): Promise<unknown> =>
    range.apply((command) => {
      for (let i = 0; i < rows; i++) put(command, `k${i % 150}`, { a: [i, text.length], text });
    });
  await write(200, '');
  expect(range.turns).toBe(0);
  await write(300, 'x'.repeat(3000));
  expect(range.turns).toBeGreaterThan(3);
  expect(await verify(range)).toMatchObject({ rows: 150, missing: [], foreign: [] });
});

it('writes many entries in pieces that no reader sees, and repeats them after a crash', async () => {
  const range = await newRange();
  await define(range, '+a');
  while (await step(range));
  const write = (to: AppliedRange, length: number): Promise<unknown> =>
    to.apply((command) => {
      const a = Array.from({ length }, (_, i) => i + 1);
      for (let i = 0; i < 60; i++) put(command, `k${i % 50}`, { a: [...a, -i] });
    });
  await write(range, 10);
  const before = await verify(range);
  const entries = await entriesLeft(range);
  // The process ends at the first turn after a piece. Rows are written last, so the tree has only new entries.
  const crash = Promise.withResolvers<void>();
  range.onTurn = async () => {
    if ((await entriesLeft(range)) === entries) return;
    crash.resolve();
    await new Promise(() => undefined);
  };
  void write(range, 100).catch(crash.reject);
  await crash.promise;
  const restarted = new AppliedRange(range.tree, range.descriptor);
  restarted.revision = range.revision - 1;
  expect(await verify(restarted)).toEqual(before);
  restarted.revision++;
  await write(restarted, 100);
  expect(await verify(restarted)).toEqual({ rows: 50, entries: 50 * 102, missing: [], foreign: [] });
});
