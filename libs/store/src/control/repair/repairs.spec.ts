import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { BrokenError, CorruptionError, type DamagedSpan, Tree, WriteBatch } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { setImmediate as turn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { Replica } from '../../range/replica.ts';
import { Repairs, type RepairsContext } from './repairs.ts';

const SPAN: DamagedSpan = { start: utf8('b'), end: utf8('d'), table: 7 };

const IDLE = { wake: () => undefined, leaving: 0, listOwnedSpans: () => [] };

/** A tree with one damaged span that no range claims; `failures` are what giving it up meets, one after the other. */
function contextWith(failures: readonly Error[]): {
  context: RepairsContext;
  fatal: Error[];
  attempts: () => number;
} {
  const fatal: Error[] = [];
  let attempts = 0;
  let spans: readonly DamagedSpan[] = [SPAN];
  const context: RepairsContext = {
    tree: {
      damagedSpans: () => spans,
      quarantine: async () => undefined,
      excise: async () => {
        const failure = failures[attempts++];
        if (failure !== undefined) throw failure;
        spans = [];
      },
    },
    life: { fail: (error) => fatal.push(error) },
    observer: {},
  };
  return { context, fatal, attempts: () => attempts };
}

const repairsOf = (context: RepairsContext): Repairs =>
  new Repairs(
    context,
    { due: [], get: () => undefined, values: () => [].values(), ...IDLE },
    { ask: () => undefined },
  );

it('forgets a damaged range that has left the node', () => {
  const { context } = contextWith([]);
  context.tree.damagedSpans = () => [];
  const replica = {
    id: 5,
    isLeader: false,
    leader: 0,
    applier: { isStuck: true, hold: () => undefined },
  } as unknown as Replica;
  const ranges = new Map([[replica.id, replica]]);
  let visits = 0;
  const all = (): MapIterator<Replica> => {
    visits++;
    return ranges.values();
  };
  const repairs = new Repairs(
    context,
    { due: [replica], get: (id) => ranges.get(id), values: all, ...IDLE },
    { ask: () => undefined },
  );
  repairs.tick();
  repairs.tick();
  expect(visits).toBe(1);
  ranges.delete(replica.id);
  Object.assign(replica.applier, { isStuck: false });
  repairs.tick();
  repairs.tick();
  // A healthy node only checks the ranges that are due.
  expect(visits).toBe(1);
});

it.each([
  ['removes a damaged table although an empty replica has no other voter', 0, [SPAN.table]],
  ['keeps a damaged table while a replica with data has no other voter', 1, []],
])('%s', (_, generation, expected) => {
  const { context } = contextWith([]);
  const quarantined: number[] = [];
  context.tree.damagedSpans = () => [];
  context.tree.quarantine = async (table) => void quarantined.push(table);
  const replica = {
    descriptor: { id: 5, generation, start: utf8('a'), end: utf8('c') },
    applier: { hasOtherVoters: false },
  } as unknown as Replica;
  const repairs = new Repairs(
    context,
    { due: [], get: () => replica, values: () => [replica].values(), ...IDLE },
    { ask: () => undefined },
  );
  const table = { ...SPAN, start: EMPTY_BYTES, end: Uint8Array.of(0xff) };
  repairs.treeEvent({
    type: 'corruption',
    error: new CorruptionError('table', '000007.sst', 0, 'checksum'),
    table,
  });
  repairs.tick();
  expect(quarantined).toEqual(expected);
});

describe('giving up a damaged span that belongs to no range', () => {
  it('is tried again when a neighbouring table turns out to be damaged too', async () => {
    const { context, fatal, attempts } = contextWith([
      new CorruptionError('table', '000171.sst', 12_328, 'checksum'),
    ]);
    const repairs = repairsOf(context);
    for (let tick = 0; tick < 3; tick++) {
      repairs.tick();
      await turn();
    }
    expect(fatal).toEqual([]);
    expect(attempts()).toBe(2);
    expect(context.tree.damagedSpans()).toEqual([]);
  });

  it('spares the rows of a snapshot that is installed while it waits for the tree', async () => {
    const disk = new SimDisk({ seed: 1 });
    const tree = await Tree.open({ disk, directory: '/tree' });
    const batch = new WriteBatch();
    for (const key of ['b', 'c', 'x']) batch.put(utf8(key), 1, utf8('row'));
    tree.apply(batch);
    await tree.flush();
    const range = { start: utf8('a'), end: utf8('d') };
    const { tables } = await tree.exportRange('/snapshot', range.start, range.end);
    const [table] = (await disk.list('/tree')).filter((name) => name.endsWith('.sst'));
    await tree.quarantine(Number.parseInt(table, 10));

    const installed = tree.ingest(
      tables.map(({ path }) => path),
      { replace: [range] },
    );
    repairsOf({ ...contextWith([]).context, tree }).tick();
    await installed;
    await tree.compactionIdle();
    expect(tree.damagedSpans()).toEqual([]);
    expect(await tree.latest(utf8('c'))).toMatchObject({ revision: 1 });
    await tree.close();
  });

  it('ends the node when the disk fails', async () => {
    const failure = new BrokenError('the tree', new Error('EIO'));
    const { context, fatal } = contextWith([failure]);
    repairsOf(context).tick();
    await turn();
    expect(fatal).toEqual([failure]);
  });
});
