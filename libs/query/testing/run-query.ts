import { type KeyInterval, utf8 } from '@holdfast/io';
import { type Place, gather } from '../src/execute/gather.ts';
import { SelectRunner } from '../src/execute/page.ts';
import type { Row } from '../src/evaluate/row-view.ts';
import { parseQuery } from '../src/language/parse-query.ts';
import { planSelect } from '../src/plan/select-plan.ts';
import { valueOfJson } from '../src/value/value.ts';
import type { MemorySource } from './memory-source.ts';

export const NOW_MS = Date.UTC(2026, 11, 18);

export function rowOf(key: string | Uint8Array, document: unknown, revision = 1): Row {
  const bytes = utf8(typeof document === 'string' ? document : JSON.stringify(document));
  const { length } = bytes;
  return {
    key: typeof key === 'string' ? utf8(key) : key,
    revision,
    contentType: 'application/json',
    expiresAtMs: 0,
    bytes,
    start: 0,
    end: length,
    epoch: 0,
  };
}

/** Runs a SELECT over several sources, as over several ranges, in pages of a few rows. */
export async function runQuery(
  text: string,
  sources: readonly MemorySource[],
  parameters: readonly unknown[] = [],
  readsMax = 7,
  keys?: readonly KeyInterval[],
): Promise<readonly string[]> {
  const values = parameters.map((parameter) => valueOfJson(JSON.stringify(parameter)));
  const { statement } = parseQuery(text, { parameters: values, nowMs: NOW_MS });
  if (statement.kind !== 'select') throw new Error('runs SELECT only');
  const plan = planSelect(text, statement);
  const places = sources.map((source): Place => {
    const runner = new SelectRunner(plan, keys);
    return {
      page: (request) =>
        runner.run(source, source.surroundings, { ...request, readsMax, readBytesMax: 1_000_000 }),
    };
  });
  const rows: string[] = [];
  for await (const row of gather(plan, places)) rows.push(row.text);
  return rows;
}
