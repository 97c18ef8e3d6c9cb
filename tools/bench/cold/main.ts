/**
 * `npm run bench -- cold [--against <commit>] [--rows 1000000] [--bytes 4096] [--rounds 5] [--seconds 3] [--batch 1]`: loads three data nodes
 * over HTTP, then reads random rows while their tables are evicted from the page cache. Needs Linux, and disk space for four times
 * the data of each build. Exits with 1 when a cold get of this build reads more than 16 KiB from the device.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../../root.ts';
import { trailingCpuSeconds } from '../against/trailing-work.ts';
import { type Figures, listSamples, printFigures } from '../harness/figures.ts';
import { buildOther, findHarness } from '../harness/other-build.ts';
import { deviceBytesRead, residentBytes } from '../harness/process-usage.ts';
import { median } from '../harness/statistics.ts';
import type { System } from '../harness/systems/system.ts';
import { evictTables } from './evict.ts';
import { HttpRows } from './http-rows.ts';

/** Size of the rows that count as cached, in bytes. They are the first ones. */
const CACHED_BYTES = 8 * 2 ** 20;
/** Interval between two evictions, and between two samples of the memory, in milliseconds. */
const INTERVAL_MS = 500;
const COLD_GET_KIB_MAX = 16;
/** The reads of compactions that the load has left would count as those of the gets. */
const COMPACTION_MS_MAX = 300_000;

const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    rows: { type: 'string', default: '1000000' },
    bytes: { type: 'string', default: '4096' },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '3' },
    batch: { type: 'string', default: '1' },
  },
});
const [ROWS, BYTES, ROUNDS, SECONDS] = [values.rows, values.bytes, values.rounds, values.seconds].map(Number);
const CACHED_ROWS = Math.min(ROWS, Math.ceil(CACHED_BYTES / BYTES));

interface Loaded {
  readonly rows: HttpRows;
  readonly directory: string;
  readonly nodePids: readonly number[];
  readonly figures: Figures[];
}

async function during<T>(work: Promise<T>, repeated: () => void): Promise<T> {
  using _ = setInterval(repeated, INTERVAL_MS);
  return await work;
}

async function load(root: string, stack: AsyncDisposableStack): Promise<Loaded> {
  const { holdfastHttp } = (await import(join(findHarness(root), 'systems', 'holdfast-http.ts'))) as {
    readonly holdfastHttp: System;
  };
  const directory = join(root, '.holdfast', 'bench-cold');
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  remove();
  mkdirSync(directory, { recursive: true });
  stack.defer(remove);
  const { target, children } = stack.adopt(await holdfastHttp.start({ directory }), (system) =>
    system.stop(),
  );
  if (target.kind !== 'holdfast-http') throw new Error(`${root} has no gateway`);
  const rows = stack.use(new HttpRows(target.address, BYTES));
  const nodePids = children.filter(({ name }) => name !== 'gateway').map(({ pid }) => pid);
  let anonymousBytes = 0;
  const sinceMs = performance.now();
  await during(rows.load(ROWS, Number(values.batch)), () => {
    for (const { total, files } of nodePids.map(residentBytes))
      anonymousBytes = Math.max(anonymousBytes, total - files);
  });
  const figures = {
    'load, MB/s': (ROWS * BYTES) / 1000 / (performance.now() - sinceMs),
    'anonymous memory of a node, MiB': anonymousBytes / 2 ** 20,
  };
  await trailingCpuSeconds(nodePids, COMPACTION_MS_MAX);
  // For the compilers, and to open all tables.
  await measure({ rows, directory, nodePids, figures: [] });
  return { rows, directory, nodePids, figures: [figures] };
}

async function measure({ rows, directory, nodePids }: Loaded): Promise<Figures> {
  const bytesRead = (): number => nodePids.reduce((sum, pid) => sum + deviceBytesRead(pid), 0);
  evictTables(directory);
  await rows.get(CACHED_ROWS, 1);
  const cached = await rows.get(CACHED_ROWS, SECONDS);
  const before = bytesRead();
  const cold = await during(rows.get(ROWS, SECONDS), () => evictTables(directory));
  const kibPerGet = (bytesRead() - before) / 1024 / cold.gets;
  const paced = await during(rows.get(CACHED_ROWS, SECONDS, cold.perSecond), () => evictTables(directory));
  return {
    'cached gets/s': cached.perSecond,
    'cold gets/s': cold.perSecond,
    'cold over cached': cold.perSecond / cached.perSecond,
    'KiB read per cold get': kibPerGet,
    'p99 of a cached key beside cold gets, ms': cold.probeP99Ms,
    'the same over its p99 beside cached gets at that rate': cold.probeP99Ms / paced.probeP99Ms,
  };
}

const other = values.against === undefined ? undefined : buildOther(values.against);
await using stack = new AsyncDisposableStack();
const ours = await load(ROOT, stack);
const theirs = other && (await load(other.root, stack));
const builds = theirs === undefined ? [ours] : [ours, theirs];
for (let round = 0; round < ROUNDS; round++) {
  for (const build of round % 2 === 0 ? builds : builds.toReversed())
    build.figures.push(await measure(build));
}
printFigures(
  `${ROWS} rows of ${BYTES} bytes, medians of ${ROUNDS} rounds`,
  ours.figures,
  other && theirs && { revision: other.revision, rounds: theirs.figures },
);
if (!(median(listSamples(ours.figures, 'KiB read per cold get')) <= COLD_GET_KIB_MAX)) process.exitCode = 1;
