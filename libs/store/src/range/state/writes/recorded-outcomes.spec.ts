import { EMPTY_BYTES, rangeId, utf8 } from '@holdfast/io';
import { Tree } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import {
  encodeSequencedKey,
  IDEMPOTENCY_BRIEF_WINDOW_MS,
  revisionOfWallMs,
  SESSION_ID_BYTES,
  wallMsOfRevision,
} from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';
import { AppliedRange } from '../../../../testing/applied-range.ts';
import { DATA_KEYS_END, localKeys } from '../../../base/tree-keys.ts';
import { findDue } from '../../../control/expiry-sweep.ts';
import type { CommandBuilder } from '../../../log/commands/command-builder.ts';
import { ConditionKind, MutationKind } from '../../../log/commands/command.ts';
import { encodeMergeStep, type MergeStep } from '../../../log/commands/merging.ts';
import { encodeDescriptor } from '../descriptor.ts';
import type { MutationOutcome } from './outcome.ts';

const [LEFT, RIGHT] = [3, 2000];
const SESSION = new Uint8Array(SESSION_ID_BYTES).fill(9);

let tree: Tree;
let range: AppliedRange;

beforeEach(async () => {
  tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
  range = new AppliedRange(tree);
});

/** Makes the next op a write of the session, as the leader of the range does. */
function addKey(command: CommandBuilder, sequence: number, watermark = 0): void {
  const expiresAtMs = wallMsOfRevision(range.revision) + IDEMPOTENCY_BRIEF_WINDOW_MS;
  command.idempotencyKey(encodeSequencedKey(SESSION, sequence, watermark), EMPTY_BYTES, expiresAtMs);
}

async function increment(sequence: number, watermark = 0, on = range): Promise<MutationOutcome> {
  const outcomes = await on.apply((command) => {
    addKey(command, sequence, watermark);
    command.increment(on === range ? LEFT : RIGHT, utf8('n'), -1);
  });
  return outcomes.get(1) as MutationOutcome;
}

async function listLocalValues(): Promise<readonly number[]> {
  const lengths: number[] = [];
  for await (const { value } of tree.scan(localKeys(AppliedRange.id))) lengths.push(value.length);
  return lengths;
}

it('every kind of outcome is repeated as it was, in the same command and in a later one', async () => {
  const addWrites = (command: CommandBuilder): void => {
    addKey(command, 0);
    command.put(LEFT, utf8('a'), EMPTY_BYTES, utf8('text'), 0, ConditionKind.absent);
    addKey(command, 1);
    command.put(LEFT, utf8('a'), EMPTY_BYTES, utf8('other'), 0, ConditionKind.absent);
    addKey(command, 2);
    command.increment(LEFT, utf8('a'), 1);
    addKey(command, 3);
    command.increment(LEFT, utf8('n'), Number.MIN_SAFE_INTEGER);
    addKey(command, 4);
    command.delete(LEFT, utf8('a'));
  };
  const twice = await range.apply((command) => {
    addWrites(command);
    addWrites(command);
  });
  const first = [...twice.values()].slice(0, 5) as MutationOutcome[];
  const verdicts = ['applied', 'condition-failed', 'not-integer', 'applied', 'applied'];
  expect(first).toMatchObject(verdicts.map((verdict) => ({ verdict, replayed: false })));
  const repeated = first.map((outcome) => ({ ...outcome, replayed: true }));
  expect([...twice.values()].slice(5)).toEqual(repeated);
  expect([...(await range.apply(addWrites)).values()]).toEqual(repeated);
  expect(await range.keys(LEFT)).toEqual(['n']);
});

it('a write below the watermark is never applied, and its outcome is dropped', async () => {
  await increment(0);
  const ofOne = await listLocalValues();
  for (let sequence = 2; sequence < 100; sequence++) await increment(sequence, sequence);
  expect((await listLocalValues()).at(-1)).toBe(ofOne.at(-1));
  expect(await increment(0)).toMatchObject({ verdict: 'abandoned' });
  expect(await increment(1)).toMatchObject({ verdict: 'abandoned' });
  expect(await increment(100, 50)).toMatchObject({ counter: -100 });
  expect(await increment(98, 50)).toMatchObject({ verdict: 'abandoned' });
});

describe('the expiry of a session', () => {
  const expire = async (before: (command: CommandBuilder) => void): Promise<void> => {
    await increment(0);
    const nowMs = wallMsOfRevision(range.revision) + 2 * IDEMPOTENCY_BRIEF_WINDOW_MS;
    range.revision = revisionOfWallMs(nowMs);
    const { due } = await findDue(tree, AppliedRange.id, 0, nowMs);
    await range.apply((command) => {
      before(command);
      for (const { expiryKey, revision } of due) command.expire(expiryKey, revision);
    });
  };

  it('leaves nothing', async () => {
    await expire(() => undefined);
    expect(await listLocalValues()).toEqual([]);
  });

  it('keeps a write of the same command', async () => {
    await expire((command) => {
      addKey(command, 1);
      command.increment(LEFT, utf8('n'), -1);
    });
    expect(await increment(1)).toMatchObject({ replayed: true, counter: -2 });
  });
});

it('a merge keeps the outcomes of both ranges', async () => {
  const right = new AppliedRange(tree, { id: rangeId(7), start: AppliedRange.end, end: DATA_KEYS_END });
  const outcomes = [await increment(0), await increment(1, 0, right), await increment(2)];
  const step = (content: MergeStep): Promise<unknown> =>
    range.apply((command) => command.note(MutationKind.merge, encodeMergeStep(content)));
  await step({ kind: 'begin', right: right.descriptor.id, generation: 1 });
  const frozen = { attempt: range.descriptor.merging?.attempt ?? 0, left: AppliedRange.id };
  const text = new TextDecoder().decode(encodeDescriptor({ ...right.descriptor, frozen }));
  await step({ kind: 'absorb', right: text, index: 1, term: 1 });
  for (const [sequence, outcome] of outcomes.entries())
    expect(await increment(sequence)).toEqual({ ...outcome, replayed: true });
});
