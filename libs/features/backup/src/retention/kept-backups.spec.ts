import { describe, expect, it } from 'vitest';
import { keptBackups, type KeepRules } from './kept-backups.ts';

/** Backups named after their time, and after the one that they build on. */
function backupsOf(...names: readonly string[]) {
  return names.map((name) => {
    const [id, base] = name.split(' on ');
    const createdAtMs = Date.parse(`${id}:00Z`);
    return { id, createdAtMs, revision: createdAtMs, base };
  });
}

function kept(rules: KeepRules, ...names: readonly string[]): readonly string[] {
  return [...keptBackups(backupsOf(...names), rules)].sort();
}

describe('the backups that are kept', () => {
  const nights = ['2026-11-29T02:00', '2026-11-30T02:00', '2026-12-01T02:00', '2026-12-01T14:00'];

  it.each<[string, KeepRules, readonly number[]]>([
    ['always the newest', {}, [3]],
    ['the last ones', { last: 2 }, [2, 3]],
    ['the newest of each day', { daily: 2 }, [1, 3]],
    ['the newest of each week, from Monday', { weekly: 5 }, [0, 3]],
    ['the newest of each month', { monthly: 2 }, [1, 3]],
    ['what any rule keeps', { last: 1, weekly: 2, monthly: 2 }, [0, 1, 3]],
  ])('%s', (_, rules, expected) => {
    expect(kept(rules, ...nights)).toEqual(expected.map((i) => nights[i]));
    expect(kept(rules, ...nights.toReversed())).toEqual(expected.map((i) => nights[i]));
  });

  it('two backups of the same revision count as two', () => {
    const same = ['a', 'c', 'b'].map((id) => ({ id, createdAtMs: 1, revision: 1, base: undefined }));
    expect([...keptBackups(same, { last: 2 })]).toEqual(['c', 'b']);
  });

  it('days without backups do not count', () => {
    expect(kept({ daily: 2 }, '2026-01-01T00:00', '2026-06-01T00:00')).toHaveLength(2);
  });

  it('everything that a kept increment is based on', () => {
    const chain = [
      '2026-12-01T00:00',
      '2026-12-02T00:00 on 2026-12-01T00:00',
      '2026-12-03T00:00 on 2026-12-02T00:00',
    ];
    expect(kept({ last: 1 }, ...chain)).toHaveLength(3);
    expect(kept({ last: 1 }, ...chain, '2026-12-04T00:00')).toEqual(['2026-12-04T00:00']);
  });

  it('nothing of nothing', () => {
    expect(kept({ daily: 7 })).toEqual([]);
  });
});
