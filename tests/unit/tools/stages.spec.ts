import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { ROOT } from '../../../tools/root.ts';
import { GROUPS } from '../../../tools/stages/stages.ts';
import { FULL_SCALE_TAG } from '../../../tools/stages/test-folders.ts';

it('selects expensive tests by the tag that they have', () => {
  expect(FULL_SCALE_ONLY).toMatchObject({ tags: [FULL_SCALE_TAG] });
});

it('has a job on GitHub for each part of the acceptance tests', () => {
  const workflow: unknown = parse(readFileSync(join(ROOT, '.github/workflows/ci.yml'), 'utf8'));
  expect(workflow).toMatchObject({
    jobs: { acceptance: { strategy: { matrix: { part: GROUPS['acceptance'] } } } },
  });
});
