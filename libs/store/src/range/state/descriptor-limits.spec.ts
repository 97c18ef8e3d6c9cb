import { EMPTY_BYTES, nodeId, rangeId } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { MARK_BYTES_MAX, Tree } from '@holdfast/lsm';
import { createConfState } from '@holdfast/raft';
import { SimDisk } from '@holdfast/sim';
import { KEY_BYTES_MAX, REPLICAS_MAX } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { AppliedRange } from '../../../testing/applied-range.ts';
import { testMark } from '../../../testing/test-mark.ts';
import { MutationKind } from '../../log/commands/command.ts';
import { indexMarkId } from './applied-mark.ts';
import { CLOSED_RUNS_MAX, ClosedKeyspaces } from './closed-keyspaces.ts';
import { encodeDescriptor, type RangeDescriptor } from './descriptor.ts';
import { findExcess, RANGE_FENCES_MAX, RANGE_INDEX_BYTES_MAX } from './descriptor-limits.ts';
import { readDescriptor } from './descriptor-marks.ts';
import { encodeIndexChange, type IndexChange } from './indexes/index-change.ts';
import { decodeFields } from '../../../testing/index-fields.ts';
import { encodeRangeIndex, newIndex, RANGE_INDEXES_MAX } from './indexes/range-index.ts';
import { encodeSnapshotHead, SNAPSHOT_HEAD_BYTES_MAX } from './snapshot-head.ts';

const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const openTree = (): Promise<Tree> => Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/t' });
const ID_MAX = 2 ** 31 - 1;

/** Runs of two ids with the most digits. */
const closedRuns = (count: number): ClosedKeyspaces =>
  ClosedKeyspaces.parse(times(count, (i) => `${4e9 + 3 * i}-${4e9 + 3 * i + 1}`).join());
const fences = (count: number): RangeDescriptor['fences'] =>
  times(count, (i) => ({ keyspace: ID_MAX - i, owner: ID_MAX }));

function change(range: AppliedRange, indexChange: IndexChange): Promise<unknown> {
  const keyspace = 2 + indexChange.id;
  return range.apply((command) =>
    command.write(MutationKind.index, keyspace, EMPTY_BYTES, encodeIndexChange(indexChange)),
  );
}

/** @param bytes about the size of its definition */
function define(range: AppliedRange, id: number, bytes = 0): Promise<unknown> {
  const where = [{ path: ['a'], spans: [{ start: new Uint8Array(bytes / 2), end: EMPTY_BYTES }] }];
  return change(range, { kind: 'define', id, name: `i${id}`, fields: decodeFields(['+a']), where });
}

describe('the marks of a descriptor', () => {
  it('have one index each, and a change writes only those that differ', async () => {
    const tree = await openTree();
    const range = new AppliedRange(tree);
    const marks = (): unknown[] => times(4, (position) => tree.mark(indexMarkId(AppliedRange.id, position)));
    for (const id of [1, 2, 3]) await define(range, id);
    const before = marks();
    await change(range, { kind: 'drop', id: 1 });
    await change(range, { kind: 'clear', id: 1, end: EMPTY_BYTES });
    expect(marks()).toEqual([before[2], before[1], undefined, undefined]);
    expect(marks()[1]).toBe(before[1]);
    expect(readDescriptor(tree, AppliedRange.id)).toEqual(range.descriptor);
  });
});

describe('a command that would exceed a limit of the descriptor', () => {
  it('is refused at its place in the log, and changes nothing', async () => {
    const range = new AppliedRange(await openTree(), { closed: closedRuns(CLOSED_RUNS_MAX - 1) });
    expect(await range.drop(5)).toMatchObject({ verdict: 'applied' });
    await range.apply((command) => command.put(9, Uint8Array.of(97), EMPTY_BYTES, EMPTY_BYTES, 0));
    expect(await range.drop(9, '', 100)).toMatchObject({ verdict: 'range-full' });
    expect([range.descriptor.closed.has(9), await range.keys(9)]).toEqual([false, ['a']]);
    // It extends a run.
    expect(await range.drop(6)).toMatchObject({ verdict: 'applied' });
  });

  it('can be a fence', async () => {
    const { descriptor } = new AppliedRange(await openTree());
    const [full, beyond] = [0, 1].map((more) => ({ ...descriptor, fences: fences(RANGE_FENCES_MAX + more) }));
    expect([findExcess(descriptor, full), findExcess(full, beyond)?.verdict]).toEqual([
      undefined,
      'range-full',
    ]);
  });
});

it('the largest descriptor fits into its mark and into the head of a snapshot', FULL_SCALE_ONLY, () => {
  const key = new Uint8Array(KEY_BYTES_MAX + 5);
  // An index entry: eight values, each escaped to twice its length, and a key.
  const localKey = new Uint8Array(8 * 1100 + key.length);
  const [id, revision] = [rangeId(ID_MAX), Number.MAX_SAFE_INTEGER];
  const nodes = times(REPLICAS_MAX, (i) => nodeId(ID_MAX - i));
  const descriptor: RangeDescriptor = {
    id,
    start: key,
    end: key,
    generation: revision,
    conf: createConfState(nodes),
    confRevision: revision,
    closed: closedRuns(CLOSED_RUNS_MAX),
    indexes: [],
    fences: fences(RANGE_FENCES_MAX),
    splitting: { right: id, key, copied: localKey },
    foreignFrom: localKey,
    origins: times(8, () => ({ range: id, until: revision, start: key, end: key })),
  };
  expect(encodeDescriptor(descriptor).length).toBeLessThan(MARK_BYTES_MAX);
  const head = encodeSnapshotHead({
    mark: testMark({ index: 1, term: 1, revision }),
    descriptor,
    rangeTombstones: [],
    horizon: 0,
    files: [],
  });
  const index = { ...newIndex(ID_MAX, { id, name: '', fields: [] }), next: localKey, completeAt: revision };
  const stateBytes = JSON.stringify(encodeRangeIndex(index)).length;
  // The head has the descriptor in hexadecimal.
  expect(head.length + 2 * (RANGE_INDEX_BYTES_MAX + RANGE_INDEXES_MAX * stateBytes)).toBeLessThan(
    SNAPSHOT_HEAD_BYTES_MAX,
  );
});
