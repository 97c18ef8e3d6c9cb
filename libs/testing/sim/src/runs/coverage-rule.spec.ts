import { expect, it } from 'vitest';
import { findUncovered } from './coverage-rule.ts';
import { BatchReport } from './report.ts';

it('names the faults and workloads that a batch has declared and never run', () => {
  const batch = new BatchReport();
  for (const name of ['fault: flood', 'fault: fire', 'workload: bank']) batch.coverage.declare(name);
  batch.coverage.hit('fault: fire');
  const uncovered = findUncovered('cluster', batch);
  expect(uncovered).toEqual(expect.arrayContaining(['fault: flood', 'workload: bank', 'snapshot installed']));
  expect(uncovered).not.toContain('fault: fire');
});
