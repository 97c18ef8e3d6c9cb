import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createBackup, verifyBackup } from '@holdfast/backup';
import { backupWorld, openDirectory } from '@holdfast/backup/node';
import { connectToNodes } from '@holdfast/client/node';
import { FOUNDERS, nodeName, until } from '@holdfast/launcher';
import { expect, it } from 'vitest';
import { LaunchedCluster } from '../../framework/launched-cluster.ts';
import { mayMount, mountSmallDisks } from '../../framework/small-disks.ts';

const DISK_MEBIBYTES = 96;
const VALUE = Buffer.alloc(100_000, 'v');
const READ_MS = 45_000;
/** From the last deletion to the first write. */
const FREED_MS = 60_000;

it('answers every strong read and makes a backup while all disks are full, and deletions lead out of it', async ({
  skip,
}) => {
  skip(!mayMount(), 'needs the right to mount: run it as root, or under `unshare -rm`');
  await using cluster = await LaunchedCluster.start({
    prepare: (directory) => mountSmallDisks(directory, FOUNDERS.map(nodeName), DISK_MEBIBYTES),
  });
  const { http } = cluster;

  let written = 0;
  await until('the disks are full', 120_000, async () => {
    const { status, problem } = await http.put(`key${written}`, VALUE);
    if (status === 200) written++;
    else expect(problem).toMatchObject({ code: 'HF_DISK_FULL', outcome: 'not_applied' });
    return status === 507;
  });
  expect(written).toBeGreaterThan(100);

  // Nodes drop old versions now if they have to: a backup fails then, and is made again.
  await using db = await connectToNodes(cluster.nodesUrl, { token: cluster.rootKey });
  const place = mkdtempSync(join(tmpdir(), 'holdfast-backups-'));
  const world = backupWorld(db, openDirectory(place));
  expect((await createBackup(world)).rows).toBeGreaterThanOrEqual(written);
  expect(await verifyBackup(world)).toMatchObject({ problems: [] });
  rmSync(place, { recursive: true, force: true });

  const endMs = performance.now() + READ_MS;
  for (let i = 0; performance.now() < endMs; i++) {
    const { status, headers, body } = await http.get(`key${i % written}`);
    expect([status, body.length]).toEqual([200, VALUE.length]);
    expect(headers['holdfast-consistency']).toContain('served=strong');
  }

  for (let i = 0; i < written * 0.7; i++) expect((await http.delete(`key${i}`)).status).toBe(200);
  await until('there is room again', FREED_MS, async () => (await http.put('later', VALUE)).status === 200);
});
