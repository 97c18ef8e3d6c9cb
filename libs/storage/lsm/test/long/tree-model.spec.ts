import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { type DiskTimer, SimDisk, ssdDelayMs } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { TreeHistory } from '../../testing/tree-history.ts';
import type { BlockCodec } from '../../src/table/codec.ts';
import type { TreeOptions } from '../../src/tree/options.ts';

const tiny: TreeOptions = {
  memtableBytes: 8_192,
  blockBytes: 256,
  restartInterval: 4,
  tableBytes: 2_048,
  levelBaseBytes: 8_192,
  levelRatio: 3,
  blockCacheBytes: 32_768,
  openTablesMax: 8,
  emptyKeysMin: 2,
  readsPerTurn: 20,
};

/** Any codec suffices: the test checks that blocks can be read, also with different compression per level. */
const codec: BlockCodec = {
  name: 'zstd',
  compress: (input, bytesMax) => {
    const packed = deflateRawSync(input);
    return packed.length < bytesMax ? packed : undefined;
  },
  decompress: (input, output) => {
    const bytes = inflateRawSync(input);
    output.set(bytes);
    return bytes.length === output.length;
  },
};

interface OptionSet {
  readonly tree: TreeOptions;
  readonly wal?: boolean;
  readonly map?: 'none' | 'evicting';
  /** One whose history reopens the tree. Default: the position in the list. */
  readonly seed?: number;
}

/** The same operations must have the same results with all of these options. */
const optionSets: Readonly<Record<string, OptionSet>> = {
  mapped: { tree: tiny },
  'cached reads': { tree: tiny, map: 'none' },
  'synchronous reads': { tree: { ...tiny, syncReads: true }, map: 'none' },
  'no filter, one entry a restart': { tree: { ...tiny, bloomBitsPerKey: 0, restartInterval: 1 } },
  'large blocks': { tree: { ...tiny, blockBytes: 8_192, tableBytes: 32_768 }, map: 'none', seed: 26 },
  'no automatic compaction': {
    tree: { ...tiny, manualCompaction: true, level0StallTables: 100_000 },
    seed: 16,
  },
  'everything in memory': { tree: { memtableBytes: 16 * 2 ** 20 } },
  'compression by level': { tree: { ...tiny, codecs: [codec], compression: ['none', 'none', 'zstd'] } },
  'compression, cached reads': { tree: { ...tiny, codecs: [codec], compression: ['zstd'] }, map: 'none' },
  'few open tables, small memory': {
    tree: { ...tiny, openTablesMax: 2, tableMemoryBytes: 1_024 },
    map: 'none',
  },
  WAL: { tree: { ...tiny, walSegmentBytes: 65_536 }, wal: true },
  'a mapping that is partly resident': { tree: tiny, map: 'evicting', seed: 1 },
  'compression, partly resident': {
    tree: { ...tiny, codecs: [codec], compression: ['none', 'zstd'] },
    map: 'evicting',
  },
};

describe('a tree against a sorted map', () => {
  for (const [position, [name, { tree, wal, map, seed = position }]] of Object.entries(
    optionSets,
  ).entries()) {
    it(`agrees: ${name}`, async () => {
      const disk = new SimDisk({ seed, ...(map === undefined ? {} : { map }) });
      const options = { seed, steps: 200, disk, tree, ...(wal === undefined ? {} : { wal }) };
      const report = await new TreeHistory(options).run();
      expect(report.writes).toBeGreaterThan(700);
      expect(report.reopenings).toBeGreaterThan(0);
      expect(disk.openFiles).toBe(0);
    });
  }

  // A scan seeks among tombstones only where many of them lie between two values.
  it.each([1, 2, 3])('agrees when most writes are deletions, seed %i', async (seed) => {
    const options = { seed, steps: 300, disk: new SimDisk({ seed }), tree: tiny, deletions: 0.85 };
    expect((await new TreeHistory(options).run()).scanned).toBeGreaterThan(0);
  });

  for (const [map, seeds] of [
    ['copy', [3]],
    ['none', [4, 5]],
  ] as const) {
    it(`agrees while everything takes time and overtakes, map ${map}`, async () => {
      for (const seed of seeds) {
        const disk = new SimDisk({ seed, map, timer: virtualTimer(), delayMs: ssdDelayMs });
        const tree = { ...tiny, level0CompactionTables: 2 };
        const report = await new TreeHistory({ seed, steps: 300, disk, tree, concurrent: true }).run();
        expect(report.compactions).toBeGreaterThan(5);
        expect(disk.openFiles).toBe(0);
      }
    });
  }
});

/** Virtual time: when the event loop is idle, the earliest task runs. */
function virtualTimer(): DiskTimer {
  const tasks: { readonly at: number; readonly task: () => void }[] = [];
  let now = 0;
  const turn = (): void => {
    tasks.sort((a, b) => a.at - b.at);
    const next = tasks.shift()!;
    now = next.at;
    next.task();
    if (tasks.length > 0) setImmediate(turn);
  };
  return {
    schedule: (delayMs, task) => {
      tasks.push({ at: now + delayMs, task });
      if (tasks.length === 1) setImmediate(turn);
    },
  };
}
