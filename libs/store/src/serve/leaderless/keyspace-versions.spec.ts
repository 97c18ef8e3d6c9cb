import { type KeyspaceValues, REPLICA_PLACES } from '@holdfast/catalog';
import { EMPTY_BYTES, type KeyspaceId, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { addToCounter, sumCounter, NO_VALUES } from '@holdfast/leaderless';
import { CorruptionError, Tree, type WriteBatch } from '@holdfast/lsm';
import { Pacer, TURN_STEPS } from '@holdfast/expression';
import { SimDisk } from '@holdfast/sim';
import { StoredRowsBuilder, StoredRowsReader } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { encodeStoredValue } from '../../base/stored-value.ts';
import { KeyspaceVersions } from './keyspace-versions.ts';
import type { KeyVersion } from './key-version.ts';
import { mergeStates, decodeState, versionOfState } from './merged-state.ts';

const KEY = utf8('k');

/** A replica that has everything. @param observed gets the revisions that raise its clock */
async function getReplica(values: KeyspaceValues, observed: number[] = []) {
  const disk = new SimDisk({ seed: 1 });
  const tree = await Tree.open({ disk, directory: 'tree', wal: true });
  const opening = { isNew: true, values, observe: (revision: number) => observed.push(revision) };
  const steps: string[] = [];
  const leaderlessTree = {
    tree,
    read: (key: Uint8Array) => Promise.resolve(tree.get(key)),
    write: (batch: WriteBatch) => tree.write(batch, { sync: true }),
    pacing: new Pacer(async () => void steps.push('turn')),
  };
  const versions = await KeyspaceVersions.open(leaderlessTree as never, 2 as KeyspaceId, opening);
  return { disk, tree, versions, steps };
}

function rowsOf({ stored, revision }: KeyVersion): Uint8Array {
  const rows = new StoredRowsBuilder(64);
  rows.add(KEY, stored, revision);
  return rows.bytes;
}

const rowsAt = (revision: number): Uint8Array =>
  rowsOf({ stored: encodeStoredValue(EMPTY_BYTES, utf8('pen'), 0), revision });

it('versions from other replicas raise the clock, whichever way they come', async () => {
  const observed: number[] = [];
  const { tree, versions } = await getReplica('latest', observed);
  await versions.write(rowsAt(5));
  await versions.merge(rowsAt(7));
  await versions.repair(rowsAt(9), 0);
  expect(observed).toEqual([7, 9]);
  expect(await versions.read(KEY)).toMatchObject({ revision: 9 });
  await tree.close();
});

it('nothing is settled when an early write arrives together with a later one of the same key', async () => {
  const { tree, versions } = await getReplica('counter');
  const early = addToCounter(NO_VALUES, 10 * REPLICA_PLACES, 5, REPLICA_PLACES)!;
  const late = addToCounter(NO_VALUES, 100 * REPLICA_PLACES + 1, 1, REPLICA_PLACES)!;
  const both = mergeStates(early, late, 'counter');
  const upTo = 50 * REPLICA_PLACES;
  versions.watch.begin(upTo);
  await versions.merge(rowsOf(versionOfState(late, 'counter')));
  expect(versions.watch.isCalm(upTo)).toBe(true);
  await versions.merge(rowsOf(versionOfState(both, 'counter')));
  expect(versions.watch.isCalm(upTo)).toBe(false);
  // Now it is known.
  versions.watch.begin(upTo + 1);
  await versions.merge(rowsOf(versionOfState(both, 'counter')));
  expect(versions.watch.isCalm(upTo + 1)).toBe(true);
  expect(sumCounter(decodeState((await versions.read(KEY)).stored))).toBe(6);
  await tree.close();
});

it('changes of many large states are written one batch after the other', FULL_SCALE_ONLY, async () => {
  const { tree, versions } = await getReplica('concurrent');
  const value = new Uint8Array(2 ** 20);
  const changes = Array.from({ length: 6 }, (_, i) => {
    const revision = (i + 1) * REPLICA_PLACES;
    return { key: utf8(`k${i}`), apply: () => ({ dots: [{ revision, value }], seen: [revision] }) };
  });
  const steps: string[] = [];
  await versions.change(changes, {
    writing: () => steps.push('writing'),
    written: (rows) => steps.push(`${Math.round(rows.length / 2 ** 20)} MiB`),
  });
  expect(steps).toEqual(['writing', '4 MiB', 'writing', '2 MiB']);
  expect(await versions.read(utf8('k5'))).toMatchObject({ revision: 6 * REPLICA_PLACES });
  await tree.close();
});

it('other work gets turns while a large set is changed many times, which is written once', async () => {
  const { tree, versions, steps } = await getReplica('set');
  const dots = Array.from({ length: 4096 }, (_, i) => ({ revision: (i + 1) * REPLICA_PLACES, value: KEY }));
  const seen = [dots.at(-1)!.revision];
  const changes = Array.from({ length: 20 }, () => ({ key: KEY, apply: () => ({ dots, seen }) }));
  await versions.change(changes, {
    writing: () => steps.push('writing'),
    written: () => steps.push('written'),
  });
  expect(steps).toEqual(['turn', 'turn', 'writing', 'written']);
  await tree.close();
});

it('other work gets turns while large states are summed up and compared', FULL_SCALE_ONLY, async () => {
  const { tree, versions, steps } = await getReplica('concurrent');
  const state = {
    dots: [{ revision: REPLICA_PLACES, value: new Uint8Array(TURN_STEPS) }],
    seen: [REPLICA_PLACES],
  };
  await versions.change(Array.from({ length: 4 }, (_, i) => ({ key: utf8(`k${i}`), apply: () => state })));
  await versions.refresh();
  expect(steps.splice(0)).toEqual(['turn', 'turn', 'turn', 'turn']);
  await versions.visit({ start: EMPTY_BYTES, end: EMPTY_BYTES }, () => steps.push('visit') > 0);
  expect(steps.join()).toBe('visit,turn,visit,turn,visit,turn,visit,turn');
  await tree.close();
});

it('what is left in a damaged part can be rescued, unless every replica has it', async () => {
  const { disk, tree, versions } = await getReplica('latest');
  await versions.write(rowsAt(5));
  await tree.flush();
  const table = disk.files().find(({ path }) => path.endsWith('.sst'))!;
  await tree.quarantine(Number(/(\d+)\.sst$/.exec(table.path)![1]));
  await versions.write(rowsAt(9));
  await expect(versions.read(KEY)).rejects.toThrow(CorruptionError);
  const rescued: number[] = [];
  const send = async (rows: Uint8Array): Promise<void> => {
    for (const reader = new StoredRowsReader(rows); reader.next();) rescued.push(reader.revision);
  };
  await versions.rescue(tree.damagedSpans(), send);
  expect(rescued).toEqual([9]);
  await versions.raiseHorizon(9);
  await versions.rescue(tree.damagedSpans(), send);
  expect(rescued).toEqual([9]);
  await tree.close();
});
