/**
 * `npm run bench -- footprint [--against <commit>] [--single] [--rounds 5] [--rows 100000]`: starts what `npm start` starts, and
 * measures all its processes together: memory (PSS) at rest, processor time while idle, and memory after a load. Needs `/proc`.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { requireOk, HOST, until } from '@holdfast/launcher';
import { ROOT } from '../root.ts';
import { HttpRows } from './cold/http-rows.ts';
import { type Figures, printFigures } from './harness/figures.ts';
import { buildOther, findBootstrap } from './harness/other-build.ts';
import { cpuSeconds, listProcessTree, proportionalBytes } from './harness/process-usage.ts';
import { ROOT_KEY } from './harness/systems/cluster-id.ts';
import { VALUE_BYTES } from './harness/workloads.ts';

const PORT = 17_700;
/** The first start of a checkout builds its bundles. In milliseconds, like the next two. */
const START_MS_MAX = 180_000;
const SETTLE_MS = 4000;
const IDLE_MS = 5000;

const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    single: { type: 'boolean', default: false },
    rounds: { type: 'string', default: '5' },
    rows: { type: 'string', default: '100000' },
  },
});
const ROWS = Number(values.rows);

async function measure(root: string, isSingle: boolean): Promise<Figures> {
  await using stack = new AsyncDisposableStack();
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-footprint-'));
  stack.defer(() => rmSync(directory, { recursive: true, force: true }));
  const settings = {
    HOLDFAST_PORT_BASE: String(PORT),
    HOLDFAST_DATA_DIR: directory,
    HOLDFAST_ROOT_KEY: ROOT_KEY,
  };
  const startMs = performance.now();
  const child = spawn(process.execPath, [findBootstrap(root), 'start', ...(isSingle ? ['--single'] : [])], {
    cwd: root,
    env: { ...process.env, ...settings },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const ended = once(child, 'exit');
  stack.defer(async () => {
    child.kill();
    await ended;
  });
  await until('the gateway is ready', START_MS_MAX, () => requireOk(`http://${HOST}:${PORT}/readyz`));
  const readyMs = performance.now() - startMs;
  await delay(SETTLE_MS);
  const pids = listProcessTree(child.pid!);
  const sum = (read: (pid: number) => number): number => pids.reduce((total, pid) => total + read(pid), 0);
  const cpuBefore = sum(cpuSeconds);
  await delay(IDLE_MS);
  const idle = {
    'ready after, ms': readyMs,
    'idle, % of a core': ((sum(cpuSeconds) - cpuBefore) * 100_000) / IDLE_MS,
    'memory at rest, MiB': sum(proportionalBytes) / 2 ** 20,
  };
  if (ROWS === 0) return idle;
  const rows = stack.use(new HttpRows(`${HOST}:${PORT}`, VALUE_BYTES));
  await rows.load(ROWS);
  await rows.get(ROWS, 2);
  return { ...idle, 'memory after the load, MiB': sum(proportionalBytes) / 2 ** 20 };
}

const other = values.against === undefined ? undefined : buildOther(values.against);
const ours: Figures[] = [];
const theirs: Figures[] = [];
for (let round = 0; round < Number(values.rounds); round++) {
  const turns = [
    async () => ours.push(await measure(ROOT, values.single)),
    async () => other && theirs.push(await measure(other.root, false)),
  ];
  for (const turn of round % 2 === 0 ? turns : turns.toReversed()) await turn();
}
printFigures(
  `medians of ${values.rounds} rounds`,
  ours,
  other && { revision: other.revision, rounds: theirs },
);
