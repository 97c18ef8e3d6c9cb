import { type Disk, readWholeFile, replaceFile, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { type DiskOperation, exploreCrashes, noDiskFaults, SimDisk } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { lockEncrypted, masterKeys, newKey } from '../testing/encrypted-disks.ts';
import { EncryptedDirectory } from './encrypted-directory.ts';
import { EncryptedDisk } from './encrypted-disk.ts';

const [OLD, NEW] = [newKey(), newKey()];
const MARKER = 'a secret value ';
const FILES = new Map([
  ['/d/MANIFEST', MARKER],
  ['/d/empty', ''],
  ['/d/tables/1.sst', MARKER.repeat(100)],
  ['/d/tables/2.sst', MARKER.repeat(20_000)],
]);
const DONE = { oldKeys: [], oldKeyFiles: 0, plaintextFiles: 0, plaintextBytes: 0 };

async function fill(disk: Disk): Promise<void> {
  await disk.makeDirectory('/d/tables');
  for (const [path, text] of FILES) await replaceFile(disk, path, utf8(text));
}

async function expectContent(disk: Disk): Promise<void> {
  for (const [path, text] of FILES)
    expect(Buffer.from(await readWholeFile(disk, path)).toString() === text, path).toBe(true);
}

function withMarker(disk: SimDisk): readonly string[] {
  return disk
    .files()
    .flatMap(({ path, inode }) => (Buffer.from(inode.content()).includes(MARKER) ? [path] : []));
}

describe('turning encryption on', () => {
  it('encrypts mutable files at once, and tables on request', async () => {
    const files = new SimDisk({ seed: 1 });
    await fill(files);
    const disk = await lockEncrypted(files, masterKeys(NEW));
    expect(withMarker(files)).toEqual(['/d/tables/1.sst', '/d/tables/2.sst']);
    expect(disk.status).toMatchObject({ plaintextFiles: 2, plaintextBytes: 20_100 * MARKER.length });
    await expectContent(disk);
    await disk.convert();
    expect([withMarker(files), disk.status]).toEqual([[], { ...DONE, activeKey: masterKeys(NEW).activeId }]);
    await expectContent(disk);
  });

  it('does not begin unless all mutable files fit', async () => {
    const faults = noDiskFaults();
    const files = new SimDisk({ seed: 1, faults });
    await fill(files);
    await replaceFile(files, '/d/z.log', new Uint8Array(100_000));
    faults.capacityBytes = 10_000_000;
    faults.capacityBytes += 50_000 - (await files.space('/d')).freeBytes;
    await expect(lockEncrypted(files, masterKeys(NEW))).rejects.toThrow('free bytes, and there are 50000');
    await expectContent(files);
  });

  it('loses nothing, and continues, after a power loss at any operation', FULL_SCALE_ONLY, async () => {
    const points = await exploreCrashes<'filled' | 'encrypted'>({
      seed: 1,
      script: async (files, acknowledge) => {
        await fill(files);
        acknowledge('filled');
        const locked = await lockEncrypted(files, masterKeys(NEW));
        await Promise.race([locked.convert(), crashed(files)]);
        acknowledge('encrypted');
      },
      verify: async (files, state) => {
        if (state === undefined) return;
        if (state === 'encrypted') expect(withMarker(files)).toEqual([]);
        const disk = await lockEncrypted(files, masterKeys(NEW));
        await expectContent(disk);
        await disk.convert();
        await expectContent(disk);
        expect([withMarker(files), files.files().length]).toEqual([[], FILES.size]);
      },
    });
    expect(points).toBeGreaterThan(50);
  });

  /** The files, in a directory that is not the root, so that its paths are those of its user. */
  async function inUse(onOperation: (operation: DiskOperation) => void = () => undefined) {
    const faults = noDiskFaults();
    const files = new SimDisk({ seed: 1, faults, onOperation });
    await fill(files);
    await replaceFile(files, '/d/foreign', utf8('of another program'));
    const paused = Promise.withResolvers<() => void>();
    const disk = new EncryptedDirectory({
      disk: files,
      keys: masterKeys(NEW),
      clock: { schedule: (_, task) => (paused.resolve(task), () => undefined) },
      directory: '/d',
      entries: ['MANIFEST', 'empty', 'tables'],
      isImmutable: (path) => path.endsWith('.sst'),
      bytesPerSecond: 0,
    });
    return { files, faults, disk, lock: await disk.lock('/d'), paused: paused.promise };
  }

  it('moves open handles to the copy, converts new links, and leaves foreign files alone', async () => {
    const { files, disk } = await inUse();
    const handle = await disk.open('/d/tables/1.sst', 'never');
    const [{ inode: original }] = files.files('/d/tables');
    await disk.link('/d/tables/2.sst', '/d/tables/3.sst');
    await disk.convert();
    original.flipBit(0, 0);
    const bytes = Buffer.alloc(MARKER.length);
    await handle.read(bytes, 0);
    expect([bytes.toString(), withMarker(files)]).toEqual([MARKER, []]);
    expect(await readWholeFile(files, '/d/foreign')).toEqual(utf8('of another program'));
  });

  it('never brings back a table that is removed, or replaced, at any moment of its conversion', async () => {
    for (let moment = 1, isReached = true; isReached; moment++) {
      let left = Number.POSITIVE_INFINITY;
      const reached = Promise.withResolvers<boolean>();
      const { files, disk } = await inUse(() => --left === 0 && reached.resolve(true));
      left = moment;
      const converted = disk.convert();
      isReached = await Promise.race([reached.promise, converted.then(() => false)]);
      await Promise.all([disk.remove('/d/tables/1.sst'), disk.remove('/d/tables/2.sst')]);
      await (await disk.open('/d/tables/2.sst', 'exclusive')).write([utf8('other')], 0, true);
      await converted;
      expect(await files.list('/d/tables'), `moment ${moment}`).toEqual(['2.sst']);
      expect(await readWholeFile(disk, '/d/tables/2.sst')).toEqual(utf8('other'));
      expect(disk.status).toEqual({ ...DONE, activeKey: masterKeys(NEW).activeId });
    }
  });

  it('reports a full disk, and continues when there is space', async () => {
    const { files, faults, disk, paused } = await inUse();
    faults.capacityBytes = 400_000;
    const converted = disk.convert();
    const resume = await paused;
    expect(disk.status).toMatchObject({
      plaintextFiles: 1,
      error: expect.stringContaining('ENOSPC') as unknown,
    });
    expect(await files.list('/d/tables')).toEqual(['1.sst', '2.sst']);
    faults.capacityBytes = 1_000_000;
    resume();
    await converted;
    expect(disk.status).toEqual({ ...DONE, activeKey: masterKeys(NEW).activeId });
  });

  it('ends when the lock is released', async () => {
    const { files, disk, lock } = await inUse();
    void disk.convert();
    await lock.release();
    expect([disk.status.plaintextFiles, await files.list('/d/tables')]).toEqual([2, ['1.sst', '2.sst']]);
  });
});

describe('a rotation of the master key', () => {
  it('writes only headers, and shows when the old key is no longer needed', async () => {
    const operations: DiskOperation[] = [];
    const files = new SimDisk({ seed: 1, onOperation: (operation) => operations.push(operation) });
    await fill(new EncryptedDisk(files, masterKeys(OLD)));
    operations.length = 0;
    const disk = await lockEncrypted(files, masterKeys(NEW, OLD));
    expect(disk.status).toMatchObject({
      oldKeys: [masterKeys(OLD).activeId],
      oldKeyFiles: 2,
      plaintextFiles: 0,
    });
    await disk.convert();
    expect(disk.status).toMatchObject(DONE);
    const ends = operations.flatMap(({ kind, offset, bytes }) => (kind === 'write' ? [offset + bytes] : []));
    expect(ends).toEqual([...FILES].flatMap(() => [512, 4608]));
    await expectContent(new EncryptedDisk(files, masterKeys(NEW)));
    await expect(expectContent(new EncryptedDisk(files, masterKeys(OLD)))).rejects.toThrow(
      'cannot be opened',
    );
  });

  it(
    'continues after a power loss at any operation, and has made the new key durable when it reports the end',
    FULL_SCALE_ONLY,
    async () => {
      const points = await exploreCrashes<true>({
        seed: 1,
        script: async (files, acknowledge) => {
          await fill(new EncryptedDisk(files, masterKeys(OLD)));
          acknowledge(true);
          const locked = await lockEncrypted(files, masterKeys(NEW, OLD));
          await Promise.race([locked.convert(), crashed(files)]);
        },
        verify: async (files, isFilled) => {
          if (isFilled === undefined) return;
          const disk = await lockEncrypted(files, masterKeys(NEW, OLD));
          await expectContent(disk);
          await disk.convert();
          expect(disk.status).toMatchObject(DONE);
          await expectContent(await lockEncrypted(files.crash({ keep: 'none' }), masterKeys(NEW)));
        },
      });
      expect(points).toBeGreaterThan(30);
    },
  );

  it('does not take a file with a damaged header for plaintext when its key is missing', async () => {
    const files = new SimDisk({ seed: 1 });
    await fill(new EncryptedDisk(files, masterKeys(OLD)));
    for (const path of FILES.keys())
      await (await files.open(path, 'never')).write([new Uint8Array(4096)], 0, true);
    const { mutations } = files;
    await expect(lockEncrypted(files, masterKeys(NEW))).rejects.toMatchObject({ name: 'EncryptionKeyError' });
    expect(files.mutations).toBe(mutations);
    // The loss of one block loses no content.
    await expectContent(await lockEncrypted(files, masterKeys(NEW, OLD)));
  });

  it('changes nothing when the key of any file is missing', async () => {
    const files = new SimDisk({ seed: 1 });
    await fill(files);
    await replaceFile(new EncryptedDisk(files, masterKeys(OLD)), '/d/tables/9.sst', utf8('last'));
    const { mutations } = files;
    await expect(lockEncrypted(files, masterKeys(NEW))).rejects.toMatchObject({ name: 'EncryptionKeyError' });
    expect(files.mutations).toBe(mutations);
    await expectContent(await lockEncrypted(files, masterKeys(NEW, OLD)));
  });
});

/** Resolves after a power loss, which a conversion takes for a failure that it can retry. Everything else ends earlier. */
function crashed(disk: SimDisk): Promise<void> {
  return new Promise((resolve) => setImmediate(() => disk.crashed && resolve()));
}
