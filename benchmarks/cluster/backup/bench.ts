/**
 * What a backup and a restore take beside what they could take at best: `npm run bench:backup [-- --quick] [--json FILE]`.
 * Figures with a bar are ratios of one run; exits with 1 beyond a bar.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, fsyncSync, mkdtempSync, openSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { constants, setPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { setTimeout as delay } from 'node:timers/promises';
import { constants as zlib, zstdCompressSync } from 'node:zlib';
import { type BackupWorld, createBackup, listBackups, restoreBackup, verifyBackup } from '@holdfast/backup';
import { backupWorld, openDirectory } from '@holdfast/backup/node';
import { bytes, type Client } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import { Prng } from '@holdfast/io';
import { holdfast } from '../systems/holdfast.ts';

const { values: options } = parseArgs({
  options: {
    quick: { type: 'boolean' },
    json: { type: 'string' },
    task: { type: 'string' },
    target: { type: 'string', default: '' },
    directory: { type: 'string', default: '' },
  },
});
const isQuick = options.quick === true;
const ROWS = isQuick ? 200_000 : 1_000_000;
const VALUE_BYTES = 256;
const BATCH = 1000;
const BATCHES_AT_ONCE = 8;
const WRITERS = 64;
const PHASE_MS = isQuick ? 2000 : 5000;
const ROUNDS = 3;
/** For flushes and compactions: what is measured is a cluster at rest. */
const SETTLE_MS = 8000;
const BLOCK_BYTES = 1024 * 1024;

interface Figure {
  readonly value: number;
  readonly atLeast?: number;
}

const random = new Prng(1);
const SYLLABLES = Array.from({ length: 1024 }, () => random.nextU32().toString(36).slice(0, 4));

/** Text that compresses to about half. */
function valueOf(row: number): Uint8Array {
  let text = `{"id":${row},"note":"`;
  while (text.length < VALUE_BYTES - 2) text += SYLLABLES[random.nextU32() % SYLLABLES.length] ?? '';
  return Buffer.from(`${text.slice(0, VALUE_BYTES - 2)}"}`);
}

const keyOf = (row: number): string => `user/${String(row).padStart(9, '0')}`;

async function secondsOf(work: () => Promise<unknown> | void): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1000;
}

/** As fast as the batch API takes them. */
async function fill(db: Client, values: readonly Uint8Array[]): Promise<void> {
  const rows = db.keyspace('default', bytes);
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < values.length) {
      const first = next;
      next += BATCH;
      await rows.setMany(
        values.slice(first, first + BATCH).map((value, i) => [keyOf(first + i), value] as const),
      );
    }
  };
  await Promise.all(Array.from({ length: BATCHES_AT_ONCE }, work));
}

/** `zstd` of the same rows on one thread, into a file that is synced. */
function compress(values: readonly Uint8Array[], path: string): void {
  const file = openSync(path, 'w');
  const params = { [zlib.ZSTD_c_compressionLevel]: 3 };
  const perBlock = Math.floor(BLOCK_BYTES / VALUE_BYTES);
  for (let first = 0; first < values.length; first += perBlock) {
    const rows = values.slice(first, first + perBlock);
    const block = Buffer.concat(rows.flatMap((value, i) => [Buffer.from(keyOf(first + i)), value]));
    writeSync(file, zstdCompressSync(block, { params }));
  }
  fsyncSync(file);
  closeSync(file);
}

/** Puts a second. */
async function putsPerSecond(db: Client): Promise<number> {
  const rows = db.keyspace('default', bytes);
  const value = valueOf(0);
  const startMs = performance.now();
  let puts = 0;
  const writer = async (): Promise<void> => {
    while (performance.now() < startMs + PHASE_MS) await rows.set(`put/${++puts % 10_000}`, value);
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
  return puts / ((performance.now() - startMs) / 1000);
}

/** What another process does, as the command line does it: without the rows of this one in its memory. */
const TASKS: Readonly<Record<string, (world: BackupWorld) => Promise<unknown>>> = {
  create: (world) => createBackup(world),
  verify: (world) => verifyBackup(world),
  restore: async (world) => restoreBackup(world, { backup: (await listBackups(world)).backups.at(-1)?.id }),
  async repeat(world) {
    // Behind everything else, as the command.
    setPriority(constants.priority.PRIORITY_BELOW_NORMAL);
    for (;;) await createBackup(world);
  },
};

/** Starts a task. `begun` resolves when it is connected, `ended` to its duration in seconds. */
function startTask(
  task: string,
  target: string,
  directory: string,
): { readonly process: ChildProcess; readonly begun: Promise<unknown>; readonly ended: Promise<number> } {
  const flags = ['--conditions=source', '--disable-warning=ExperimentalWarning'];
  const args = [...flags, import.meta.filename, '--task', task, '--target', target, '--directory', directory];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  let printed = '';
  child.stdout.on('data', (chunk: Buffer) => (printed += chunk.toString()));
  const ended = once(child, 'exit').then(() => Number(printed.trim().split('\n').at(-1)));
  return { process: child, begun: once(child.stdout, 'data'), ended };
}

async function runTask(task: string, target: string, directory: string): Promise<never> {
  const world = backupWorld(await connect(target), openDirectory(directory));
  process.stdout.write('connected\n');
  const seconds = await secondsOf(() => TASKS[task]?.(world));
  process.stdout.write(`${seconds}\n`);
  process.exit();
}

/** Another process makes one backup after the other meanwhile. */
async function withBackups<T>(target: string, directory: string, work: () => Promise<T>): Promise<T> {
  const backups = startTask('repeat', target, directory);
  await backups.begun;
  try {
    return await work();
  } finally {
    backups.process.kill('SIGKILL');
    await backups.ended;
  }
}

interface RunningCluster extends AsyncDisposable {
  readonly db: Client;
  readonly target: string;
}

async function clusterIn(directory: string): Promise<RunningCluster> {
  const system = await holdfast.start({ directory });
  const { target } = system;
  if (target.kind !== 'holdfast') throw new Error('the nodes have addresses');
  const url = `holdfast://${target.addresses.join(',')}`;
  const db = await connect(url);
  return {
    db,
    target: url,
    async [Symbol.asyncDispose]() {
      await db.close();
      await system.stop();
    },
  };
}

async function measure(directory: string): Promise<Readonly<Record<string, Figure>>> {
  const values = Array.from({ length: ROWS }, (_, row) => valueOf(row));
  const place = join(directory, 'backups');
  const compressS = await secondsOf(() => compress(values, join(directory, 'rows.zst')));
  let [fillS, backupS, putsAlone, putsBeside] = [0, 0, 0, 0];
  {
    await using source = await clusterIn(join(directory, 'source'));
    fillS = await secondsOf(() => fill(source.db, values));
    await delay(SETTLE_MS);
    backupS = await startTask('create', source.target, place).ended;
    const ratios: (readonly [alone: number, beside: number])[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      const alone = await putsPerSecond(source.db);
      const beside = join(directory, `beside-${round}`);
      ratios.push([alone, await withBackups(source.target, beside, () => putsPerSecond(source.db))]);
    }
    [putsAlone, putsBeside] = ratios.toSorted(([a, b], [c, d]) => b / a - d / c)[ROUNDS >>> 1] ?? [1, 0];
  }
  await using target = await clusterIn(join(directory, 'target'));
  const verifyS = await startTask('verify', target.target, place).ended;
  const restoreS = await startTask('restore', target.target, place).ended;
  const mb = (ROWS * VALUE_BYTES) / 1e6;
  return {
    rows: { value: ROWS },
    'backup, MB/s': { value: mb / backupS },
    'verify, MB/s': { value: mb / verifyS },
    'restore, MB/s': { value: mb / restoreS },
    'backup / zstd of the same rows, speed': { value: compressS / backupS, atLeast: 0.5 },
    'puts during backups / without': { value: putsBeside / putsAlone, atLeast: 0.8 },
    'restore / batches, speed': { value: fillS / restoreS, atLeast: 3 },
  };
}

if (options.task !== undefined) await runTask(options.task, options.target, options.directory);
const directory = mkdtempSync(join(tmpdir(), 'holdfast-bench-backup-'));
try {
  const results = await measure(directory);
  for (const [name, { value, atLeast }] of Object.entries(results)) {
    const bar = atLeast === undefined ? '' : `   at least ${atLeast}`;
    process.stdout.write(`${name.padEnd(40)} ${value.toFixed(Number.isInteger(value) ? 0 : 2)}${bar}\n`);
    if (atLeast !== undefined && !(value >= atLeast)) process.exitCode = 1;
  }
  if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(results, null, 2)}\n`);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
