import { setImmediate } from 'node:timers/promises';
import { keyspaceId } from '@holdfast/io';
import { beforeEach, expect, it } from 'vitest';
import { revisionOfWallMs } from '@holdfast/wire';
import { Retention } from './retention.ts';
import type { HorizonHold } from '@holdfast/lsm';
import { decodeKeyspaceId } from '../../base/tree-keys.ts';

const DEFAULT_MS = 600_000;
const [brief, plain, long] = [keyspaceId(1), keyspaceId(2), keyspaceId(3)];

let nowMs = 0;
/** The revision up to which the tree drops old versions. */
let dropped = 0;
/** The keyspaces of which it keeps more, with their revisions. */
let held: (readonly number[])[] = [];
let rowsDropped = 0;
let isShort = false;
let isConnected = true;
let canCatchUp = true;
let retention: Retention;
beforeEach(async () => {
  nowMs = Date.UTC(2026, 5, 1);
  rowsDropped = 0;
  isShort = false;
  isConnected = true;
  canCatchUp = true;
  retention = retentionOf(DEFAULT_MS);
  await tryToCatchUp();
});

async function tryToCatchUp(): Promise<void> {
  retention.tick();
  await setImmediate();
}

function retentionOf(retentionMs: number): Retention {
  const tree = {
    horizon: 0,
    horizonOf: () => rowsDropped,
    setHorizon(revision: number, holds: readonly HorizonHold[] = []) {
      dropped = revision;
      held = holds.map((hold) => [decodeKeyspaceId(hold.start), hold.revision]);
    },
  };
  const diskSpace = {
    get isShort() {
      return isShort;
    },
  };
  return new Retention(
    { time: { nowMs: () => nowMs }, tree, settings: { retentionMs } },
    { diskSpace, memberList: { recoveredAt: 0 } },
    { isConnected: () => isConnected, catchUp: () => Promise.resolve(canCatchUp) },
  );
}

/** Up to which revision the tree may drop old versions. */
function dropHorizon(of = retention): number {
  of.tick();
  return dropped;
}

/** The revision of a moment, in milliseconds from now. */
const at = (ms: number): number => revisionOfWallMs(nowMs + ms);
const own = (keyspace: typeof long, retentionMs: number) => [keyspace, { retentionMs }] as const;

it('drops nothing before the keyspaces are known, and gives what every keyspace has', () => {
  expect(dropHorizon()).toBe(0);
  expect(retention.horizon(plain)).toBe(at(-DEFAULT_MS));
});

it('keeps more only of a keyspace with a longer retention, and reads by the retention of each', () => {
  retention.learn(new Map([own(brief, 1000), own(plain, 0), own(long, 10 * DEFAULT_MS)]));
  expect(dropHorizon()).toBe(at(-DEFAULT_MS));
  expect(held).toEqual([[long, at(-10 * DEFAULT_MS)]]);
  expect(retention.horizon(brief)).toBe(at(-1000));
  expect(retention.horizon(plain)).toBe(at(-DEFAULT_MS));
  expect(retention.horizon(long)).toBe(at(-10 * DEFAULT_MS));
});

it('never drops earlier than by itself: a keyspace with less only refuses to read', () => {
  retention.learn(new Map([own(brief, 1000)]));
  expect(dropHorizon()).toBe(at(-DEFAULT_MS));
});

it('drops nothing further while it is cut off from the leader of meta, which may have a new hold', async () => {
  retention.learn(new Map([]));
  const before = dropHorizon();
  isConnected = false;
  for (let second = 0; second < 60; second++, nowMs += 1000) expect(dropHorizon()).toBe(before);
  isConnected = true;
  expect(dropHorizon()).toBe(before);
  await tryToCatchUp();
  expect(dropHorizon()).toBe(at(-DEFAULT_MS));
});

it.each(['start', 'pause'])(
  'keeps and serves old rows after a %s, until it has caught up with meta',
  async (event) => {
    const before = event === 'start' ? 0 : at(-DEFAULT_MS);
    if (event === 'start') retention = retentionOf(DEFAULT_MS);
    retention.learn(new Map([]));
    nowMs += 10 * DEFAULT_MS;
    canCatchUp = false;
    await tryToCatchUp();
    canCatchUp = true;
    expect([dropHorizon(), retention.rowHorizon(plain)]).toEqual([before, before]);
    await tryToCatchUp();
    expect([dropHorizon(), retention.rowHorizon(plain)]).toEqual([at(-DEFAULT_MS), at(-DEFAULT_MS)]);
  },
);

it('drops within seconds on a disk that is nearly full, and never keeps longer for that', () => {
  isShort = true;
  expect(dropHorizon()).toBe(0);
  retention.learn(new Map([own(long, 10 * DEFAULT_MS)]));
  expect(dropHorizon()).toBe(at(-10_000));
  const short = retentionOf(1_000);
  short.learn(new Map([]));
  expect(dropHorizon(short)).toBe(at(-1_000));
});

it('keeps versions longer only as long as the keyspace that needs them exists', () => {
  retention.learn(new Map([own(long, 10 * DEFAULT_MS)]));
  retention.learn(new Map([]));
  expect(dropHorizon()).toBe(at(-DEFAULT_MS));
  expect(held).toEqual([]);
  expect(retention.horizon(long)).toBe(at(-DEFAULT_MS));
});

it('keeps the rows of one keyspace for its holds, until the disk is nearly full', () => {
  const hold = (keyspace: number, agoMs: number) => ({ keyspace, revision: at(-agoMs) });
  const [older, old] = [3 * DEFAULT_MS, 2 * DEFAULT_MS];
  retention.learn(new Map(), [hold(long, old), hold(plain, older), hold(plain, old)]);
  expect(dropHorizon()).toBe(at(-DEFAULT_MS));
  expect(held).toEqual([
    [plain, at(-older)],
    [long, at(-old)],
  ]);
  expect(retention.rowHorizon(plain)).toBe(at(-older));
  expect(retention.horizon(plain)).toBe(at(-DEFAULT_MS));
  expect(retention.rowHorizon(brief)).toBe(at(-DEFAULT_MS));
  // The hold has come too late for these versions.
  rowsDropped = at(-old);
  expect(retention.rowHorizon(plain)).toBe(at(-old));
  isShort = true;
  retention.tick();
  expect(held).toEqual([]);
});
