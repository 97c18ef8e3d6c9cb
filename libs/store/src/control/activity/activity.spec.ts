import { Latencies, rangeId, utf8 } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { beforeEach, expect, it } from 'vitest';
import type { NodeContext } from '../../base/node-context.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { Activity, type ActivityParts, HEAT_WINDOW_MS } from './activity.ts';
import { RangeLoad } from '../../range/range-load.ts';
import { ServedOperations } from './served-operations.ts';

const [start, end] = [dataKey(1, utf8('a')), dataKey(1, utf8('m'))];
let nowMs: number;
let load: RangeLoad;
let activity: Activity;

beforeEach(() => {
  nowMs = 100;
  load = new RangeLoad(7);
  const stats = {
    levels: [{ bytes: 10 }, { bytes: 20 }],
    flushedBytes: 15,
    compaction: { bytesWritten: 25 },
    memtableBytes: 5,
  };
  const tree = {
    stats: () => stats,
    spanBytes: (spans: readonly unknown[]) => new Float64Array(spans.length).fill(8),
  } as unknown as Tree;
  const context = { clock: { monotonicMs: () => nowMs }, tree } as unknown as NodeContext;
  const replica = { id: rangeId(7), load, descriptor: { id: rangeId(7), start, end } };
  activity = new Activity(context, {
    ranges: { values: () => [replica].values() },
    requests: { served: new ServedOperations() },
    turnLoop: { syncs: new Latencies() },
    diskSpace: { space: undefined },
    log: { diskBytes: 3, spareBytes: 2 },
  } as unknown as ActivityParts);
});

it('adds up what the parts of a node count', () => {
  load.reads.count = 4;
  expect(activity.report()).toMatchObject({
    tableBytes: 30,
    memtableBytes: 5,
    logBytes: 3,
    logSpareBytes: 2,
    flushedBytes: 15,
    compactedBytes: 25,
    // The keys of the range, and what it keeps beside them.
    ranges: [{ id: 7, reads: 4, writes: 0, bytes: 16 }],
  });
});

it('measures how long writes stall, once for several reasons, and while they do', () => {
  const at = (ms: number, type: 'stall-begin' | 'stall-end', reason: 'memtables' | 'level-0'): void => {
    nowMs = ms;
    activity.treeEvent({ type, reason });
  };
  at(200, 'stall-begin', 'memtables');
  at(250, 'stall-begin', 'level-0');
  at(300, 'stall-end', 'memtables');
  at(320, 'stall-end', 'level-0');
  nowMs = 1000;
  expect(activity.report().stalledMs).toBe(120);
  at(1000, 'stall-begin', 'level-0');
  nowMs = 1010;
  expect(activity.report().stalledMs).toBe(130);
});

it('keeps the keys of the last complete window', () => {
  const ask = (key: string): void => {
    load.reads.count++;
    if (load.reads.sample.isNext()) load.reads.sample.take(1, utf8(key));
  };
  ask('b');
  activity.tick();
  expect(activity.heat).toEqual({ window: 0, ranges: [] });
  nowMs += HEAT_WINDOW_MS;
  activity.tick();
  ask('c');
  const reads = { count: 1, keys: [dataKey(1, utf8('b'))] };
  expect(activity.heat).toEqual({
    window: 1,
    ranges: [{ id: 7, start, reads, writes: { count: 0, keys: [] } }],
  });
  nowMs += HEAT_WINDOW_MS;
  activity.tick();
  expect(activity.heat).toMatchObject({ window: 2, ranges: [{ reads: { keys: [dataKey(1, utf8('c'))] } }] });
});
