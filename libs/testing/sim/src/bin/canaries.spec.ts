import { existsSync, readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { isWorldName } from '../runs/worlds.ts';
import { applyCanary, listCanaries, readCanary, ROOT } from './canaries.ts';

it.each(listCanaries())('the canary %s still applies to the source', (name) => {
  const canary = readCanary(name);
  expect(canary.edits).not.toEqual([]);
  expect(canary.foundBy).not.toEqual([]);
  expect(canary.foundBy.filter((by) => !isWorldName(by) && !existsSync(join(ROOT, by)))).toEqual([]);
  for (const { path } of canary.edits) {
    const source = readFileSync(join(ROOT, path), 'utf8');
    const planted = applyCanary(canary, join(ROOT, path), source);
    expect(planted).not.toBe(source);
    expect(() => stripTypeScriptTypes(planted)).not.toThrow();
  }
});
