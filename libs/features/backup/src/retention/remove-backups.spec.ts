import { expect, describe, it } from 'vitest';
import { DAY_MS, NOW_MS, OURS, Place, THEIRS } from '../../testing/place.ts';
import type { KeepRules } from './kept-backups.ts';
import { deleteBackups, removeBackups } from './remove-backups.ts';

async function remove({ world }: Place, rules: KeepRules, id = 'made'): Promise<readonly string[]> {
  return (await removeBackups(world, { id, identity: OURS, createdAtMs: NOW_MS }, rules)).removed;
}

describe('old backups', () => {
  it('go with their parts; those of other clusters stay, and the bases of kept increments', async () => {
    const place = new Place();
    const theirs = await place.backup(40, THEIRS);
    const old = await place.backup(31);
    const increment = await place.backup(30, OURS, old);
    const base = await place.backup(3);
    const newest = await place.backup(1, OURS, base);
    expect(await remove(place, { last: 1 })).toEqual([increment, old]);
    const kept = [theirs, base, newest];
    expect(await place.left()).toEqual([kept, kept]);
    expect(await remove(place, { last: 1 })).toEqual([]);
  });

  it('never include the one that was just made, or the newest full one', async () => {
    const place = new Place();
    const [base, made, full] = [await place.backup(4), await place.backup(3), await place.backup(2)];
    await place.backup(1, OURS, base);
    expect(await remove(place, { last: 1 }, made)).toEqual([]);
    expect((await place.left())[0]).toContain(full);
  });

  it('stay when the newer ones cannot be restored', async () => {
    const place = new Place();
    await place.backup(3);
    const lost = await place.backup(2);
    await place.backup(1, OURS, lost);
    await place.objects.delete(`manifests/${lost}`);
    expect(await remove(place, { last: 1 })).toEqual([]);
  });

  it('are deleted by name, also damaged ones, but not without the increments that need them', async () => {
    const place = new Place();
    const [damaged, base] = [await place.backup(3), await place.backup(2, THEIRS)];
    const increment = await place.backup(1, THEIRS, base);
    await place.damage(damaged);
    await expect(deleteBackups(place.world, [damaged, base])).rejects.toMatchObject({ code: 'HF_CONFLICT' });
    expect((await deleteBackups(place.world, [damaged, base, increment])).removed).toEqual([
      increment,
      base,
      damaged,
    ]);
    expect(await place.left()).toEqual([[], []]);
  });

  it('that were never completed go after a week', async () => {
    const place = new Place();
    const interrupted = await place.part(NOW_MS - 6 * DAY_MS);
    await place.part(NOW_MS - 8 * DAY_MS);
    await remove(place, { last: 1 });
    expect(await place.left()).toEqual([[], [interrupted]]);
  });
});
