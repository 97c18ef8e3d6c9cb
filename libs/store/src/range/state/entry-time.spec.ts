import { EMPTY_BYTES, rangeId, utf8 } from '@holdfast/io';
import { Tree } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { COMMAND_VERSION_MAX } from '../../base/format-version.ts';
import { REVISION_EPOCH_MS, revisionOfWallMs } from '@holdfast/wire';
import { dataKey, encodeExpiryKey } from '../../base/tree-keys.ts';
import { type AppliedMark, decodeAppliedMark, encodeAppliedMark } from './applied-mark.ts';
import { CommandBuilder } from '../../log/commands/command-builder.ts';
import { CommandReader } from '../../log/commands/command-reader.ts';
import { ConditionKind } from '../../log/commands/command.ts';
import { StateMachine } from './state-machine.ts';

const RANGE = rangeId(2);
const NOW_MS = REVISION_EPOCH_MS + 3_600_000;
const KEY = utf8('session');

let tree: Tree;
let machine: StateMachine;
let index = 0;
beforeEach(async () => {
  tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
  machine = new StateMachine(tree, RANGE);
  index = 0;
});
afterEach(() => tree.close());

/** Applies one command at `timeMs`, and gives the verdicts of its ops. */
async function applyAt(
  timeMs: number,
  revision: number,
  fill: (builder: CommandBuilder) => void,
): Promise<readonly string[]> {
  const builder = new CommandBuilder();
  fill(builder);
  const verdicts: string[] = [];
  const mark: AppliedMark = {
    index: ++index,
    term: 1,
    revision,
    commandVersion: COMMAND_VERSION_MAX,
    timeMs,
  };
  await machine.apply(new CommandReader(builder.finish(revision, timeMs)), mark, {
    applied: () => verdicts.push('applied'),
    settled: (_, { verdict }) => verdicts.push(verdict),
  });
  return verdicts;
}

const put =
  (expiresAtMs: number, condition: ConditionKind = ConditionKind.none) =>
  (builder: CommandBuilder): void =>
    builder.put(1, KEY, EMPTY_BYTES, utf8('x'), expiresAtMs, condition);

describe('what has expired', () => {
  // A clock that was an hour ahead has left its mark, which every later revision is above.
  const ahead = revisionOfWallMs(NOW_MS + 3_600_000);

  it('is decided by the time of the entry, however far revisions have run ahead of it', async () => {
    await applyAt(NOW_MS, ahead, put(NOW_MS + 2000));
    expect(await applyAt(NOW_MS + 1999, ahead + 1, put(0, ConditionKind.absent))).toEqual([
      'condition-failed',
    ]);
    expect(await applyAt(NOW_MS + 2000, ahead + 2, put(0, ConditionKind.absent))).toEqual(['applied']);
  });
});

describe('a sweep', () => {
  const dueMs = NOW_MS + 2000;
  const expiryKey = encodeExpiryKey(RANGE, dueMs, dataKey(1, KEY));
  const live = async (): Promise<boolean> => (await tree.get(dataKey(1, KEY))) !== undefined;

  it('removes a counter that was incremented after it had been read: both versions expire together', async () => {
    await applyAt(NOW_MS, 10, put(dueMs));
    await applyAt(NOW_MS + 1, 20, (builder) => builder.put(1, KEY, EMPTY_BYTES, utf8('1'), dueMs));
    await applyAt(NOW_MS + 2, 30, (builder) => builder.increment(1, KEY, 1));
    await applyAt(dueMs, 40, (builder) => builder.expire(expiryKey, 10));
    expect([await live(), await tree.get(expiryKey)]).toEqual([false, undefined]);
  });

  it('leaves a newer version that expires later, with its own entry', async () => {
    await applyAt(NOW_MS, 10, put(dueMs));
    await applyAt(NOW_MS, 20, put(dueMs + 1));
    await applyAt(dueMs, 30, (builder) => builder.expire(expiryKey, 10));
    expect(await live()).toBe(true);
    expect(await tree.get(encodeExpiryKey(RANGE, dueMs + 1, dataKey(1, KEY)))).toBeDefined();
  });
});

it('the time of a range is kept with its mark', () => {
  const mark = {
    index: 3,
    term: 2,
    revision: revisionOfWallMs(NOW_MS),
    commandVersion: COMMAND_VERSION_MAX,
    timeMs: NOW_MS - 5,
  };
  expect(decodeAppliedMark(encodeAppliedMark(mark))).toEqual(mark);
});
