import { describe, expect, it } from 'vitest';
import { DAY_MS, NOW_MS, OTHERS, OURS, Place, THEIRS } from '../../testing/place.ts';
import { revisionAt } from '../format/moment.ts';
import { listBackups } from '../list-backups.ts';
import { DamagedObjectError } from '../objects/damaged-object-error.ts';
import { readCatalog } from './catalog.ts';
import { backupAt, type Chooser, latestBackup } from './choose-backup.ts';
import type { LogEntry } from './read-log.ts';

const IN_USE = { identity: OURS, isNew: false };
const NEW = { identity: OURS, isNew: true };

async function latest({ world }: Place, chooser: Chooser): Promise<string> {
  return latestBackup(await readCatalog(world), chooser).id;
}

async function at({ world }: Place, chooser: Chooser, daysAgo: number): Promise<string> {
  return backupAt(await readCatalog(world), chooser, revisionAt(NOW_MS - daysAgo * DAY_MS)).id;
}

describe('in a place with backups of several clusters', () => {
  it('a cluster in use gets its own latest one, and an empty one must choose', async () => {
    const place = new Place();
    await place.backup(4);
    const own = await place.backup(3);
    const theirs = await place.backup(2, THEIRS);
    expect(await latest(place, IN_USE)).toBe(own);
    await expect(latest(place, NEW)).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
    expect(await latest(place, { ...NEW, fromCluster: THEIRS })).toBe(theirs);
  });

  it('a cluster without backups gets none, and the error names the others', async () => {
    const place = new Place();
    await expect(latest(place, IN_USE)).rejects.toMatchObject({ code: 'HF_NOT_FOUND' });
    const theirs = await place.backup(3, THEIRS);
    for (const chooser of [IN_USE, NEW, { ...NEW, fromCluster: OTHERS }]) {
      await expect(latest(place, chooser)).rejects.toMatchObject({
        code: 'HF_NOT_FOUND',
        detail: expect.stringMatching(`${THEIRS} .*${theirs}`) as string,
      });
    }
  });

  it('a moment is looked for in the same way', async () => {
    const place = new Place();
    const theirs = await place.backup(2, THEIRS, await place.backup(3, THEIRS));
    const own = await place.backup(2, OURS, await place.backup(3));
    expect(await at(place, IN_USE, 2.5)).toBe(own);
    expect(await at(place, { ...NEW, fromCluster: THEIRS }, 2.5)).toBe(theirs);
    await place.damage(theirs);
    expect(await at(place, IN_USE, 2.5)).toBe(own);
  });

  it('the state of another cluster does not take the place of a damaged or missing own one', async () => {
    const place = new Place();
    await place.backup(2, THEIRS, await place.backup(3, THEIRS));
    const own = await place.backup(1);
    await expect(at(place, IN_USE, 2.5)).rejects.toThrow(
      'The backups cover one moment within 2026-12-23T00:00:00.000Z',
    );
    await place.damage(own);
    await expect(at(place, IN_USE, 2.5)).rejects.toMatchObject({ code: 'HF_NOT_FOUND' });
  });
});

it('does not offer the moments of a backup that the given keys cannot read', async () => {
  const place = new Place();
  const locked = await place.backup(3);
  await place.backup(1);
  const catalog = await readCatalog(place.world);
  expect(() => backupAt(catalog, IN_USE, 1, [], ({ id }) => id !== locked)).toThrow(
    /With the given keys, the backups cover one moment within 2026-12-23[^,]*\. Other backups/,
  );
});

it.each([
  ['needs another key', { keyId: 'other' }],
  ['lacks a part', { damage: new DamagedObjectError('part', 'it is missing') }],
])('does not offer the moments after a segment that %s', async (_, flaw) => {
  const place = new Place();
  await place.backup(3);
  const log = [3, 2, 1].map((days): LogEntry => {
    const [after, revision] = [days, days - 1].map((ago) => revisionAt(NOW_MS - ago * DAY_MS));
    return {
      id: `${days}`,
      identity: OURS,
      after,
      revision,
      keyId: undefined,
      damage: undefined,
      ...(days === 2 && flaw),
    };
  });
  const catalog = await readCatalog(place.world);
  expect(() => backupAt(catalog, IN_USE, 1, log, ({ keyId }) => keyId === undefined)).toThrow(
    'cover 2026-12-21T00:00:00.000Z to just before 2026-12-22T00:00:00.000Z',
  );
});

it('a damaged manifest hides no other backup, but none is chosen instead of it', async () => {
  const place = new Place();
  const [old, damaged] = [await place.backup(2), await place.backup(1)];
  await place.damage(damaged);
  const { backups, damaged: unreadable } = await listBackups(place.world);
  expect(backups.map(({ id }) => id)).toEqual([old]);
  expect(unreadable).toEqual([expect.objectContaining({ object: `manifests/${damaged}` })]);
  for (const chooser of [IN_USE, NEW]) {
    await expect(latest(place, chooser)).rejects.toMatchObject({ object: `manifests/${damaged}` });
  }
});
