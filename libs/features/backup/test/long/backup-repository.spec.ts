import {
  type BackupInfo,
  type BackupWorld,
  createBackup,
  deleteBackups,
  listBackups,
  removeBackups,
  restoreBackup,
  verifyBackup,
} from '@holdfast/backup';
import { concatBytes, utf8 } from '@holdfast/io';
import type { BackupProcess } from '@holdfast/sim/testing/backup-processes';
import { RepositoryCluster } from '@holdfast/sim/testing/backup-repository';
import { describe, expect, it } from 'vitest';

async function started(seed = 1, other?: RepositoryCluster): Promise<RepositoryCluster> {
  const cluster = new RepositoryCluster(seed, other?.bucket);
  await cluster.run(cluster.client.ready(30_000));
  return cluster;
}

async function withBackup(): Promise<readonly [RepositoryCluster, BackupInfo]> {
  const cluster = await started();
  await cluster.run(cluster.write('k', 1));
  return [cluster, await cluster.run(createBackup(cluster.world))];
}

async function keepingOne(world: BackupWorld): Promise<BackupInfo> {
  const backup = await createBackup(world);
  await removeBackups(world, backup, { last: 1 });
  return backup;
}

/** Holds back the requests of a process for parts. */
function holdAtParts(process: BackupProcess): {
  readonly reached: Promise<void>;
  readonly release: () => void;
} {
  const [reached, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  process.onRequest = async (kind, name) => {
    if (kind === 'list' || !name.startsWith('parts/')) return;
    reached.resolve();
    await released.promise;
  };
  return { reached: reached.promise, release: released.resolve };
}

async function increment(cluster: RepositoryCluster, world = cluster.world) {
  const warnings: string[] = [];
  const onWarning = (warning: string): void => void warnings.push(warning);
  return { ...(await cluster.run(createBackup(world, { incremental: true, onWarning }))), warnings };
}

describe('retention', () => {
  it('deletes nothing when a base of the newest backup has a wrong checksum', async () => {
    const [cluster, first] = await withBackup();
    const second = await cluster.run(createBackup(cluster.world));
    const [, part] = [...cluster.bucket].find(([name]) => name.startsWith(`parts/${second.id}`))!;
    part[part.length >> 1] ^= 1;
    const removing = removeBackups(cluster.world, await increment(cluster), { last: 1 });
    await expect(cluster.run(removing)).rejects.toThrow('no older one was deleted');
    await cluster.run(cluster.expectRestores({ backup: first.id }));
  });

  it('keeps the base of a running increment, and later increments extend the new full backup', async () => {
    const [cluster, first] = await withBackup();
    const process = cluster.process();
    const { reached, release } = holdAtParts(process);
    const running = createBackup(process.world, { incremental: true });
    await cluster.run(reached);
    const second = await cluster.run(keepingOne(cluster.world));
    release();
    const { id, base } = await cluster.run(running);
    expect(base).toBe(first.id);
    await cluster.run(cluster.expectRestores({ backup: id }));
    expect((await increment(cluster)).base).toBe(second.id);
  });

  it('keeps a backup while a restore reads it, and deletes it once that process is dead', async () => {
    const [cluster, first] = await withBackup();
    const process = cluster.process();
    const { reached } = holdAtParts(process);
    void cluster.expectRestores({}, process.world);
    await cluster.run(reached);
    const second = await cluster.run(keepingOne(cluster.world));
    expect(await cluster.listed()).toEqual([first.id, second.id]);
    await expect(cluster.run(deleteBackups(cluster.world, [first.id]))).rejects.toThrow('is in use');
    process.kill();
    const third = await cluster.run(keepingOne(cluster.world));
    expect(await cluster.listed()).toEqual([third.id]);
    expect([...cluster.bucket.keys()].filter((name) => !name.includes(third.id))).toEqual([]);
  });

  it('makes an increment fail that was paused until its base was deleted', async () => {
    const [cluster] = await withBackup();
    const process = cluster.process();
    const { reached, release } = holdAtParts(process);
    const running = createBackup(process.world, { incremental: true });
    await cluster.run(reached);
    process.pause(150_000);
    release();
    const full = await cluster.run(keepingOne(cluster.world));
    await expect(cluster.run(running)).rejects.toMatchObject({ code: 'HF_CONFLICT' });
    expect(await cluster.run(listBackups(cluster.world))).toEqual({ backups: [full], damaged: [], keys: [] });
  });
});

describe('an increment becomes a full backup, with a warning', () => {
  it.each(['manifests/', 'parts/'])('when its chain lacks one of the %s', async (folder) => {
    const [cluster, first] = await withBackup();
    await increment(cluster);
    cluster.bucket.delete([...cluster.bucket.keys()].find((name) => name.startsWith(folder + first.id))!);
    expect(await cluster.listed()).toEqual([]);
    const { id, after, warnings } = await increment(cluster);
    expect([after, warnings]).toEqual([0, [expect.stringContaining('full backup instead')]]);
    expect(await cluster.listed()).toEqual([id]);
  });

  it('when the encryption key has changed', async () => {
    const cluster = await started();
    const withKey = (key: string): BackupWorld => ({
      ...cluster.world,
      cipher: {
        seal: (bytes) => concatBytes([utf8(key), bytes]),
        open: (sealed) => sealed.subarray(1),
        sign: () => key,
      },
    });
    const old = await cluster.run(createBackup(withKey('a')));
    expect(await increment(cluster, withKey('b'))).toMatchObject({
      after: 0,
      warnings: [expect.stringContaining('the encryption key has changed')],
    });
    expect((await increment(cluster, withKey('b'))).warnings).toEqual([]);
    const verify = (world: BackupWorld) => cluster.run(verifyBackup(world, { backup: old.id }));
    await expect(verify(withKey('b'))).rejects.toThrow('is encrypted with another key');
    await expect(verify(cluster.world)).rejects.toThrow('no key was given');
  });
});

it('a cluster that is rebuilt with its old id neither takes nor deletes the backups of its predecessor', async () => {
  const [old, real] = await withBackup();
  const rebuilt = await started(2, old);
  const unnamed = (): Promise<unknown> => rebuilt.run(restoreBackup(rebuilt.world));
  await expect(unnamed()).rejects.toThrow(real.identity);
  const empty = await rebuilt.run(keepingOne(rebuilt.world));
  expect(empty.cluster).toBe(real.cluster);
  await expect(unnamed()).rejects.toThrow('several clusters');
  const restored = await rebuilt.run(restoreBackup(rebuilt.world, { fromCluster: real.identity }));
  expect(restored.backup).toEqual(real);
  // The restored rows have old revisions, so an increment on the backup of the empty cluster would lack them.
  const next = await increment(rebuilt);
  expect(next.after).toBe(0);
  expect([real.identity, empty.identity]).not.toContain(next.identity);
});

it('restores from storage that rejects writes, with a warning', async () => {
  const [cluster] = await withBackup();
  const process = cluster.process();
  process.onRequest = (kind) => {
    if (kind === 'put' || kind === 'delete') throw new Error('read-only file system');
  };
  const warnings: string[] = [];
  await cluster.run(cluster.expectRestores({ onWarning: (text) => void warnings.push(text) }, process.world));
  expect(warnings).toEqual([expect.stringContaining('without a lock')]);
});

it('completes a backup although incomplete uploads cannot be listed', async () => {
  const [cluster, first] = await withBackup();
  const { world } = cluster;
  const objects = { ...world.objects, uploads: () => Promise.reject(new Error('AccessDenied')) };
  expect(await increment(cluster, { ...world, objects })).toMatchObject({
    base: first.id,
    warnings: [expect.stringContaining('AccessDenied')],
  });
});
