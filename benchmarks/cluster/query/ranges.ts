import type { Client } from '@holdfast/client';
import { cpuSeconds } from '../process-usage.ts';
import { type Document, fill, index, keyOf, median } from './documents.ts';

const ROWS = 20_000;
const LOOKS = 300;
const KEYSPACE = 'parted';

/** A query for one row by index, over ranges of the same keyspace. */
export interface RangeTimes extends QueryTime {
  readonly ranges: number;
}

interface QueryTime {
  /** Median duration. */
  readonly ms: number;
  /** Processor time of nodes and client, which other work on the machine changes less. */
  readonly cpuMs: number;
}

/**
 * The same query while the keyspace is divided into more and more ranges.
 * @param nodes their process ids
 */
export async function timesByRanges(
  db: Client,
  nodes: readonly number[],
  counts: readonly number[],
): Promise<readonly RangeTimes[]> {
  await db.keyspaces.create(KEYSPACE);
  await fill(db.keyspace<Document>(KEYSPACE), ROWS);
  await index(db, KEYSPACE, 'by-n', 'n');
  // The nodes are still busy with the rows.
  await timeOf(db, nodes);
  const times: RangeTimes[] = [];
  const starts = new Set<string>();
  for (const ranges of counts) {
    const wanted = Array.from({ length: ranges - 1 }, (_, i) => keyOf(Math.floor(((i + 1) * ROWS) / ranges)));
    for (const key of middleFirst(wanted.filter((start) => !starts.has(start)))) {
      await db.cluster.split(KEYSPACE, key, { deadlineMs: 60_000 });
      starts.add(key);
    }
    times.push({ ranges, ...(await timeOf(db, nodes)) });
  }
  return times;
}

/** An order in which each split copies half of a range, instead of all that is behind it. */
export function middleFirst(keys: readonly string[]): readonly string[] {
  if (keys.length < 2) return keys;
  const middle = keys.length >> 1;
  return [keys[middle]!, ...middleFirst(keys.slice(0, middle)), ...middleFirst(keys.slice(middle + 1))];
}

/** The first half of the queries warms up. */
async function timeOf(db: Client, nodes: readonly number[]): Promise<QueryTime> {
  const used = (): number => [process.pid, ...nodes].reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const times: number[] = [];
  let before = 0;
  for (let i = 0; i < 2 * LOOKS; i++) {
    if (i === LOOKS) before = used();
    const row = (i * 7919) % ROWS;
    const startMs = performance.now();
    const found = await db.query(`SELECT n FROM ${KEYSPACE} WHERE n = $1`, [row]).all();
    if (found.length !== 1) throw new Error(`${found.length} rows with n = ${row}`);
    times.push(performance.now() - startMs);
  }
  return { ms: median(times.slice(LOOKS)), cpuMs: ((used() - before) * 1000) / LOOKS };
}
