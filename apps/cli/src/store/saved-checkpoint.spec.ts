import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BackupWorld } from '@holdfast/backup';
import { expect, it } from 'vitest';
import { withPlace } from './backup-place.ts';
import { SavedCheckpoint } from './saved-checkpoint.ts';

it('keeps the checkpoints of restores into different keyspaces apart', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'holdfast-checkpoints-'));
  await withPlace(directory.path, async (objects) => {
    const world = { objects, client: { topology: { cluster: 'c' } } } as unknown as BackupWorld;
    const { signal } = new AbortController();
    const open = (target?: string): SavedCheckpoint => new SavedCheckpoint(world, 'restore', target);
    const [users, carts] = [open('users'), open('carts')];
    await Promise.all([users.write('of users', signal), carts.write('of carts', signal)]);
    await carts.remove(signal);
    expect(await open('users').read(signal)).toBe('of users');
    await expect(open('carts').read(signal)).rejects.toThrow('no such restore');
    await expect(open().read(signal)).rejects.toThrow('no such restore');
  });
});
