/** The recorded durations of jobs, by their ids. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../root.ts';
import type { Duration } from './selection.ts';

export type Durations = ReadonlyMap<string, Duration>;

/** The table from which runs are planned. */
export const COMMITTED: string = join(import.meta.dirname, 'durations.json');
/** What the runs in this checkout have measured last. */
export const MEASURED: string = join(ROOT, '.holdfast', 'test', 'durations.json');

export function readDurations(file: string): Durations {
  const table = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Record<string, Duration>) : {};
  return new Map(Object.entries(table));
}

/** Writes one line for each job, in whole seconds. Of equal ids, the last one counts. */
export function writeDurations(file: string, durations: Iterable<readonly [string, Duration]>): void {
  const lines = [...new Map(durations)].map(
    ([id, duration]) => `  ${JSON.stringify(id)}: [${duration.map(Math.ceil).join(', ')}]`,
  );
  writeFileSync(file, `{\n${lines.toSorted().join(',\n')}\n}\n`);
}
