import type { DirectClient } from '@holdfast/client/direct';
import { expect, it } from 'vitest';
import { OURS, Place, THEIRS } from '../testing/place.ts';
import { encodeCheckpoint } from './backup-checkpoint.ts';
import { createBackup } from './create-backup.ts';
import { restoreBackup } from './restore-backup.ts';

const BACKUP = {
  id: 'x',
  createdAtMs: 0,
  revision: 1,
  after: 0,
  base: undefined,
  cluster: THEIRS,
  identity: THEIRS,
};

it('a task of another cluster is not continued: its checkpoint leaves out what that one has', async () => {
  const place = new Place();
  const world = { ...place.world, client: { topology: { cluster: OURS } } as unknown as DirectClient };
  const refusal = { code: 'HF_BAD_REQUEST', detail: expect.stringContaining('another cluster') as string };
  const making = createBackup(world, { checkpoint: encodeCheckpoint({ backup: BACKUP, sections: [] }) });
  await expect(making).rejects.toMatchObject(refusal);
  const reached = { backup: await place.backup(1), revision: 1, keyspace: 2, key: 'ff', asked: {} };
  const restoring = restoreBackup(world, { checkpoint: { ...reached, cluster: THEIRS } });
  await expect(restoring).rejects.toMatchObject(refusal);
});
