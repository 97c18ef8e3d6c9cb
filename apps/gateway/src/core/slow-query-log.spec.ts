import { setImmediate as nextTurn } from 'node:timers/promises';
import type { StatementPage, StatementRequest } from '@holdfast/client';
import { type ErrorCode, HoldfastError } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { SLOW_QUERIES_MAX, SlowQueryLog } from './slow-query-log.ts';

const revision = 1 as StatementPage['revision'];

function openLog(thresholdMs: number) {
  const explained: StatementRequest[] = [];
  let nowMs = 0;
  let next: { readonly ms: number; readonly code: ErrorCode | undefined };
  const page = (request: StatementRequest): Promise<StatementPage> => {
    if (request.text.startsWith('EXPLAIN')) {
      explained.push(request);
      return Promise.resolve({ rows: [], revision, plan: { step: 'full scan' } });
    }
    nowMs += next.ms;
    if (next.code !== undefined) return Promise.reject(new HoldfastError(next.code));
    return Promise.resolve({ rows: [], revision });
  };
  const log = new SlowQueryLog({ page }, { monotonicMs: () => nowMs, wallMs: () => nowMs }, thresholdMs);
  const run = async (text: string, ms: number, code?: ErrorCode): Promise<void> => {
    next = { ms, code };
    await log.page({ text, parameters: ['7'] });
    await nextTurn();
  };
  return { log, run, explained };
}

it('sums the slow executions of a statement, and plans it with its parameters', async () => {
  const { log, run, explained } = openLog(100);
  for (const ms of [99, 300, 100]) await run('SELECT $1', ms);
  expect(log.queries).toEqual([
    { text: 'SELECT $1', count: 2, msTotal: 400, msMax: 300, lastAtMs: 499, plan: { step: 'full scan' } },
  ]);
  expect(explained[0]).toMatchObject({ text: 'EXPLAIN SELECT $1', parameters: ['7'] });
});

it('records a timeout, but no rejected statement', async () => {
  const { log, run } = openLog(100);
  await expect(run('SELECT 1', 200, 'HF_DEADLINE_EXCEEDED')).rejects.toThrow(HoldfastError);
  await expect(run('SELECT 2', 200, 'HF_FORBIDDEN')).rejects.toThrow(HoldfastError);
  expect(log.queries).toMatchObject([{ text: 'SELECT 1', lastError: 'HF_DEADLINE_EXCEEDED' }]);
});

it('evicts the statement that was slow least recently', async () => {
  const { log, run } = openLog(1);
  for (let i = 0; i < SLOW_QUERIES_MAX; i++) await run(`SELECT ${i}`, 1);
  await run('SELECT 0', 1);
  await run('SELECT TRUE', 1);
  const texts = log.queries.map(({ text }) => text);
  expect(texts).toHaveLength(SLOW_QUERIES_MAX);
  expect(texts[0]).toBe('SELECT 0');
  expect(texts).not.toContain('SELECT 1');
});

it('records nothing with a threshold of 0', async () => {
  const { log, run } = openLog(0);
  await run('SELECT 1', 1000);
  expect(log.queries).toEqual([]);
});
