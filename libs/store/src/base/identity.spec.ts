import { nodeId, Prng, utf8 } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { COMMAND_VERSION_MAX } from './format-version.ts';
import { claimDirectory, IdentityError, parseClusterId, writeIdentity } from './identity.ts';

const CLUSTER = '0123456789abcdef0123456789abcdef';
const OWNER = { clusterId: CLUSTER, nodeId: nodeId(1) };

describe('claimDirectory', () => {
  it('claims an empty directory and recognises it afterwards', async () => {
    const disk = new SimDisk({ seed: 1 });
    const claimed = await claimDirectory(disk, '/data', OWNER, new Prng(1));
    expect(claimed).toMatchObject({ ...OWNER, removed: false });
    expect(claimed.diskId).toBeGreaterThan(0);
    expect(await claimDirectory(disk, '/data', OWNER, new Prng(2))).toEqual(claimed);
  });

  it('refuses a directory of another cluster or node, and names its owner', async () => {
    const disk = new SimDisk({ seed: 1 });
    await claimDirectory(disk, '/data', OWNER, new Prng(1));
    const other = 'ffffffffffffffffffffffffffffffff';
    await expect(claimDirectory(disk, '/data', { ...OWNER, clusterId: other }, new Prng(1))).rejects.toThrow(
      CLUSTER,
    );
    await expect(claimDirectory(disk, '/data', { ...OWNER, nodeId: nodeId(2) }, new Prng(1))).rejects.toThrow(
      /node 1/,
    );
  });

  it('refuses the directory of a node that was removed from the cluster', async () => {
    const disk = new SimDisk({ seed: 1 });
    const identity = await claimDirectory(disk, '/data', OWNER, new Prng(1));
    await writeIdentity(disk, '/data', { ...identity, removed: true });
    await expect(claimDirectory(disk, '/data', OWNER, new Prng(1))).rejects.toThrow(/never used again/);
  });

  it('rejects a directory with formats of a newer release, and names them', async () => {
    const disk = new SimDisk({ seed: 1 });
    const identity = await claimDirectory(disk, '/data', OWNER, new Prng(1));
    await writeIdentity(disk, '/data', { ...identity, format: COMMAND_VERSION_MAX });
    expect(await claimDirectory(disk, '/data', OWNER, new Prng(1))).toMatchObject(OWNER);
    await writeIdentity(disk, '/data', { ...identity, format: COMMAND_VERSION_MAX + 1 });
    await expect(claimDirectory(disk, '/data', OWNER, new Prng(1))).rejects.toThrow(/start a newer release/);
  });

  it('refuses a directory that holds data without an identity', async () => {
    const disk = new SimDisk({ seed: 1 });
    await disk.makeDirectory('/data');
    const file = await disk.open('/data/MANIFEST', 'if-missing');
    await file.write([utf8('x')], 0, true);
    await file.close();
    await expect(claimDirectory(disk, '/data', OWNER, new Prng(1))).rejects.toThrow(IdentityError);
  });

  it('accepts a new volume with lost+found', async () => {
    const disk = new SimDisk({ seed: 1 });
    await disk.makeDirectory('/data/lost+found');
    expect(await claimDirectory(disk, '/data', OWNER, new Prng(1))).toMatchObject(OWNER);
  });

  it('survives a power loss at any moment', async () => {
    for (let crashAfter = 1; crashAfter < 12; crashAfter++) {
      const disk = new SimDisk({ seed: crashAfter, crashAfter });
      await claimDirectory(disk, '/data', OWNER, new Prng(1)).catch(() => undefined);
      const survivor = disk.crash();
      await claimDirectory(survivor, '/data', OWNER, new Prng(1));
      expect(await claimDirectory(survivor, '/data', OWNER, new Prng(3))).toMatchObject(OWNER);
    }
  });
});

describe('parseClusterId', () => {
  it('takes 32 hexadecimal digits and nothing else', () => {
    expect([...parseClusterId(CLUSTER)].slice(0, 3)).toEqual([0x01, 0x23, 0x45]);
    for (const wrong of [
      '',
      CLUSTER.slice(1),
      `${CLUSTER}0`,
      CLUSTER.replace('a', 'g'),
      CLUSTER.toUpperCase(),
    ]) {
      expect(() => parseClusterId(wrong)).toThrow(IdentityError);
    }
  });
});
