import { expect, it } from 'vitest';
import { addRestore, type KeyspaceRestore } from './keyspace-restores.ts';

it('keeps a rollback, and covers all undone revisions, after many restores of prefixes', () => {
  const rollback = { after: 1, until: 2, whole: true };
  let restores: readonly KeyspaceRestore[] = [rollback];
  for (let i = 10; i < 100; i++) restores = addRestore(restores, { after: i - 1, until: i, whole: false });
  expect([restores.length, restores[0]]).toEqual([17, rollback]);
  for (let i = 10; i < 100; i++)
    expect(restores.some(({ after, until }) => after < i && i <= until)).toBe(true);
});
