import { EMPTY_BYTES, rangeId, utf8 } from '@holdfast/io';
import { Tree } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import {
  FINGERPRINT_BYTES,
  readExportPage,
  StoredRowsBuilder,
  StoredRowsReader,
  wallMsOfRevision,
} from '@holdfast/wire';
import { beforeEach, expect, it } from 'vitest';
import { AppliedRange } from '../../../../testing/applied-range.ts';
import { MutationKind } from '../../../log/commands/command.ts';
import type { MutationOutcome } from '../writes/outcome.ts';
import { exportRecords } from '../../../serve/export/export-page.ts';
import { encodeDescriptor } from '../descriptor.ts';
import { DATA_KEYS_END } from '../../../base/tree-keys.ts';
import { encodeMergeStep, type MergeStep } from '../../../log/commands/merging.ts';

const [DELETED, KEPT] = [3, 4];
/** After the end of the left range. */
const BEHIND = 2000;
const NEVER = 2 ** 50;

let left: AppliedRange;
let right: AppliedRange;

beforeEach(async () => {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
  left = new AppliedRange(tree);
  right = new AppliedRange(tree, { id: rangeId(7), start: AppliedRange.end, end: DATA_KEYS_END });
});

/** An increment with an idempotency key. */
async function add(
  range: AppliedRange,
  keyspace: number,
  name: string,
  expiresAtMs = NEVER,
): Promise<MutationOutcome> {
  const outcomes = await range.apply((command) => {
    command.idempotencyKey(utf8(name), new Uint8Array(FINGERPRINT_BYTES).fill(keyspace), expiresAtMs);
    command.increment(keyspace, utf8('n'), 1);
  });
  return [...outcomes.values()][0] as MutationOutcome;
}

async function merge(): Promise<void> {
  left.revision = Math.max(left.revision, right.revision);
  const step = (content: MergeStep): Promise<unknown> =>
    left.apply((command) => command.note(MutationKind.merge, encodeMergeStep(content)));
  await step({ kind: 'begin', right: right.descriptor.id, generation: 1 });
  const frozen = { attempt: left.descriptor.merging?.attempt ?? 0, left: AppliedRange.id };
  const text = new TextDecoder().decode(encodeDescriptor({ ...right.descriptor, frozen }));
  await step({ kind: 'absorb', right: text, index: 1, term: 1 });
  expect(left.descriptor.end).toEqual(DATA_KEYS_END);
}

it('requests of both ranges with the same idempotency key get their own outcomes after a merge', async () => {
  await add(left, KEPT, 'other');
  await add(left, KEPT, 'same');
  await add(right, BEHIND, 'same');
  await merge();
  expect(await add(left, KEPT, 'same')).toMatchObject({ verdict: 'applied', replayed: true, counter: 2 });
  expect(await add(left, BEHIND, 'same')).toMatchObject({ verdict: 'applied', replayed: true, counter: 1 });
  expect(await add(left, DELETED, 'same')).toMatchObject({ verdict: 'key-reused' });
});

it('a merge leaves out records that have expired, and those of deleted keyspaces', async () => {
  await add(left, DELETED, 'same');
  // The next keyspace of that name is in the other range, where the request was repeated.
  await left.drop(DELETED);
  await add(right, BEHIND, 'same');
  await add(left, KEPT, 'late', wallMsOfRevision(left.revision) + 1);
  await add(right, BEHIND, 'late');
  left.revision += 2 ** 20;
  await merge();
  expect(await add(left, KEPT, 'same')).toMatchObject({ verdict: 'key-reused' });
  expect(await add(left, KEPT, 'late')).toMatchObject({ verdict: 'key-reused' });
  expect(await add(left, BEHIND, 'late')).toMatchObject({ replayed: true, counter: 2 });
});

it('a backup of a revision before a merge has the records of both ranges', async () => {
  await add(left, KEPT, 'left');
  await add(right, BEHIND, 'right');
  const revision = Math.max(left.revision, right.revision);
  await merge();
  await add(left, KEPT, 'later');
  const versions = { after: 0, below: 0, revision };
  const page = await exportRecords(
    new StoredRowsBuilder(),
    left.tree,
    AppliedRange.id,
    EMPTY_BYTES,
    versions,
    0,
  );
  const names: string[] = [];
  for (const rows = new StoredRowsReader(readExportPage(page).rows); rows.next();)
    names.push(new TextDecoder().decode(rows.key));
  expect(names).toEqual(['left', 'right']);
});
