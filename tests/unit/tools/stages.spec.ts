import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { ROOT } from '../../../tools/root.ts';
import { checkShare, SHARE_SECONDS } from '../../../tools/stages/shares.ts';
import { GROUPS } from '../../../tools/stages/stages.ts';
import { FULL_SCALE_TAG } from '../../../tools/stages/test-folders.ts';

it('gives every stage of CI a share, and no other stage', () => {
  expect(Object.keys(SHARE_SECONDS).toSorted()).toEqual(GROUPS['ci'].toSorted());
});

it('shares no more than two cores provide in 25 minutes', () => {
  expect(Object.values(SHARE_SECONDS).reduce((sum, share) => sum + share)).toBeLessThanOrEqual(2 * 25 * 60);
});

it('warns only of a stage that has exceeded its share', () => {
  expect(checkShare('unit', SHARE_SECONDS['unit'])).toBeUndefined();
  expect(checkShare('unit', SHARE_SECONDS['unit'] + 1)).toContain(`is ${SHARE_SECONDS['unit']}`);
  expect(checkShare('browser', 10_000)).toBeUndefined();
});

it('selects expensive tests by the tag that they have', () => {
  expect(FULL_SCALE_ONLY).toMatchObject({ tags: [FULL_SCALE_TAG] });
});

it('has a job on GitHub for each part of the acceptance tests', () => {
  const workflow: unknown = parse(readFileSync(join(ROOT, '.github/workflows/ci.yml'), 'utf8'));
  expect(workflow).toMatchObject({
    jobs: { acceptance: { strategy: { matrix: { part: GROUPS['acceptance'] } } } },
  });
});
