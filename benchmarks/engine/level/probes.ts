import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AbstractLevel } from 'abstract-level';
import { median } from '../report.ts';

export type Level = AbstractLevel<string | Buffer | Uint8Array>;
/** Figures by the name of their row. */
export type Figures = Readonly<Record<string, number>>;
type Probe = (create: (location: string) => Level, directory: string) => Promise<Figures>;

const DATABASES = 60;
const ENTRIES = 400_000;
const GETS = 50_000;
const LARGE_VALUES = 800;
const LARGE_BYTES = 1_000_000;
/** What `level-read-stream` asks `nextv` for. */
const STREAM_ENTRIES = 1_000;
const BYTES = { valueEncoding: 'buffer' } as const;

/** Each runs in a process of its own. `pauses` reads what `fillSmall` has written, `memory` what `fillLarge` has. */
export const PROBES = {
  async fillSmall(create, directory) {
    const small = create(join(directory, 'small'));
    for (let from = 0; from < ENTRIES; from += 1_000) {
      const keys = Array.from({ length: 1_000 }, (_, i) => keyOf(from + i));
      await small.batch(keys.map((key) => ({ type: 'put', key, value: key.repeat(8) })));
    }
    await small.close();
    return {};
  },

  async fillLarge(create, directory) {
    const large = create(join(directory, 'large'));
    for (let i = 0; i < LARGE_VALUES; i++) await large.put(keyOf(i), randomBytes(LARGE_BYTES), BYTES);
    await large.close();
    return {};
  },

  async open(create, directory) {
    const times = new Map<string, number[]>();
    const timed = async (row: string, work: () => Promise<void>): Promise<void> => {
      const startMs = performance.now();
      await work();
      times.set(row, [...(times.get(row) ?? []), performance.now() - startMs]);
    };
    for (let i = 0; i < DATABASES; i++) {
      const location = join(directory, `open-${process.pid}-${i}`);
      const db = create(location);
      await timed('open, new', () => db.open());
      for (let n = 0; n < 100; n++) await db.put(keyOf(n), 'value');
      await timed('close after 100 puts', () => db.close());
      const again = create(location);
      await timed('open, existing', () => again.open());
      await again.get(keyOf(0));
      await timed('close after a get', () => again.close());
    }
    const medians = Object.fromEntries([...times].map(([row, ms]) => [row, median(ms)]));
    return { ...medians, 'open, first of a process': times.get('open, new')?.[0] ?? Number.NaN };
  },

  async pauses(create, directory) {
    const db = create(join(directory, 'small'));
    const iterate = async (): Promise<void> => {
      let count = 0;
      for await (const [key] of db.iterator()) if (key !== '') count++;
      if (count !== ENTRIES) throw new Error(`${count} entries instead of ${ENTRIES}`);
    };
    const get = async (): Promise<void> => {
      for (let i = 0; i < GETS; i++) {
        if ((await db.get(keyOf((i * 7_919) % ENTRIES))) === undefined) throw new Error('a key is missing');
      }
    };
    await db.open();
    // The first loop of a process also compiles its code.
    const first = await longestPauseMs(iterate);
    await db.close();
    const startMs = performance.now();
    await db.open();
    const figures = {
      'open, 400,000 entries': performance.now() - startMs,
      'pause in for await': await longestPauseMs(iterate),
      'pause in for await, first of a process': first,
      'pause in awaited gets': await longestPauseMs(get),
    };
    await db.close();
    return figures;
  },

  async memory(create, directory) {
    const db = create(join(directory, 'large'));
    const values = db.values<string, Buffer>(BYTES);
    const stream = new Readable({
      objectMode: true,
      highWaterMark: STREAM_ENTRIES,
      read(size) {
        values.nextv(size).then(
          (some) => {
            for (const value of some.length === 0 ? [null] : some) this.push(value);
          },
          (error: Error) => this.destroy(error),
        );
      },
    });
    let [count, anonymousMb] = [0, 0];
    stream.on('data', () => {
      count++;
      anonymousMb = Math.max(anonymousMb, statusMb('RssAnon'));
    });
    await new Promise((resolve, reject) => stream.on('end', resolve).on('error', reject));
    if (count !== LARGE_VALUES) throw new Error(`${count} values instead of ${LARGE_VALUES}`);
    await db.close();
    return { 'read stream, anonymous': anonymousMb, 'read stream, with mapped files': statusMb('VmHWM') };
  },
} satisfies Record<string, Probe>;

function keyOf(n: number): string {
  return `key${String(n).padStart(9, '0')}`;
}

/** The longest time between two calls of a timer of 1 ms during the work. */
async function longestPauseMs(work: () => Promise<void>): Promise<number> {
  let [lastMs, longestMs] = [performance.now(), 0];
  const timer = setInterval(() => {
    const nowMs = performance.now();
    longestMs = Math.max(longestMs, nowMs - lastMs);
    lastMs = nowMs;
  }, 1);
  await work();
  // The last pause ends with the next call.
  await sleep(2);
  clearInterval(timer);
  return longestMs;
}

/** Linux only. */
function statusMb(field: string): number {
  const kib = new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync('/proc/self/status', 'utf8'))?.[1];
  return (Number(kib) * 1_024) / 1e6;
}
