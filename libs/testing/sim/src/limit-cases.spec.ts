import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { DOCUMENTED_LIMITS, findLimits } from '../testing/documented-limits.ts';
import { LIMIT_CASES, OTHER_CASES, WITHOUT_CASE } from '../testing/limit-cases.ts';

const ROOT = new URL('../../../../', import.meta.url);
const tested = [
  ...Object.values(LIMIT_CASES).flatMap(({ limits }) => limits),
  ...Object.values(OTHER_CASES).flat(),
];
const excused = Object.values(WITHOUT_CASE).flat();

it('every row of docs/limits.md has either a case or a reason why it needs none', () => {
  const rows = readFileSync(new URL('docs/limits.md', ROOT), 'utf8').match(/^\| \[`/gm);
  expect(DOCUMENTED_LIMITS).toHaveLength(rows?.length ?? 0);
  const [withCase, withReason] = [tested, excused].map((ids) => new Set(ids.flatMap(findLimits)));
  expect(DOCUMENTED_LIMITS.filter((limit) => withCase.has(limit) === withReason.has(limit))).toEqual([]);
});

it('every case and every reason is about a limit that exists', () => {
  expect([...tested, ...excused].filter((id) => findLimits(id).length === 0)).toEqual([]);
});

it.each(Object.entries(OTHER_CASES))('%s uses the limits that it is listed for', (path, ids) => {
  const source = readFileSync(new URL(path, ROOT), 'utf8');
  expect(ids.filter((id) => !source.includes(id.split(' ')[1]))).toEqual([]);
});
