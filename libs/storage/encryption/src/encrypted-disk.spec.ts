import { createDecipheriv, hkdfSync } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Disk, Prng, randomInteger, readWholeFile, replaceFile, utf8 } from '@holdfast/io';
import { diskConformance } from '@holdfast/io/conformance';
import { FileDisk } from '@holdfast/io-node';
import { scaled } from '@holdfast/io/test-scale';
import { noDiskFaults, SimDisk } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { masterKeys, newKey } from '../testing/encrypted-disks.ts';
import { EncryptedDisk, refuseEncryptedFile } from './encrypted-disk.ts';
import { contentSize, storedSize } from './sector-layout.ts';

const KEYS = masterKeys(newKey());

diskConformance('EncryptedDisk over a SimDisk', async () => {
  const disk = new EncryptedDisk(new SimDisk({ seed: 1 }), KEYS);
  await disk.makeDirectory('/data');
  return { disk, directory: '/data', maps: false, knowsResidency: true, run: (work) => work };
});

diskConformance('EncryptedDisk over a FileDisk', () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-encrypted-'));
  const disk = new EncryptedDisk(new FileDisk(), KEYS);
  const end = (): Promise<void> => rm(directory, { recursive: true });
  return { disk, directory, maps: false, knowsResidency: true, run: (work) => work, end };
});

async function readText(disk: Disk, path: string): Promise<string> {
  return Buffer.from(await readWholeFile(disk, path)).toString();
}

describe('an encrypted file', () => {
  it('has the content of a plain one after any sequence of changes', async () => {
    for (let seed = 1; seed <= scaled(30); seed++) {
      const random = new Prng(seed);
      const plain = await new SimDisk({ seed }).open('/f', 'exclusive');
      const disk = new EncryptedDisk(new SimDisk({ seed }), KEYS);
      let file = await disk.open('/f', 'exclusive');
      // Mostly at the edges of sectors.
      const draw = (): number =>
        Math.max(0, 496 * randomInteger(random, 0, 5) + [-1, 0, 1, 200][random.nextU32() % 4]);
      for (let step = 0; step < 60; step++) {
        const [offset, bytes] = [draw(), Uint8Array.from({ length: draw() }, () => random.nextU32())];
        const change = randomInteger(random, 0, 4);
        for (const target of [plain, file]) {
          if (change === 0) await target.truncate(offset);
          else if (change === 1) await target.allocate(offset);
          else if (change === 2 && bytes.length > 0) target.writeSync(bytes, offset);
          else if (bytes.length > 0)
            await target.write([bytes.subarray(0, 7), bytes.subarray(7)], offset, false);
        }
        if (step % 10 === 0) file = await file.close().then(() => disk.open('/f', 'never'));
        if (step % 10 === 9) file.map();
        const [from, length] = step % 2 === 0 ? [0, plain.size] : [draw(), draw()];
        const [expected, later, now] = [0, 1, 2].map(() => Buffer.alloc(length, 9));
        const count = plain.readSync(expected, from);
        expect([file.size, await file.read(later, from), file.readSync(now, from)]).toEqual([
          plain.size,
          count,
          count,
        ]);
        expect(later.equals(expected) && now.equals(expected), `seed ${seed}, step ${step}`).toBe(true);
      }
    }
  });

  it('has a stored size that grows with its content, and determines it', () => {
    for (let bytes = 0; bytes < 2000; bytes++) {
      expect(contentSize(storedSize(bytes))).toBe(bytes);
      for (let cut = storedSize(bytes); cut < storedSize(bytes + 1); cut++)
        expect(contentSize(cut)).toBe(bytes);
    }
  });

  it('is durable after a sync, also when an earlier process has failed to sync its header', async () => {
    const faults = noDiskFaults();
    const first = new SimDisk({ seed: 1, faults });
    const file = await new EncryptedDisk(first, KEYS).open('/f', 'exclusive');
    await first.syncDirectory('/');
    faults.syncErrors = 1;
    await expect(file.write([utf8('lost')], 0, true)).rejects.toMatchObject({ code: 'EIO' });
    faults.syncErrors = 0;
    const second = first.kill();
    await (await new EncryptedDisk(second, KEYS).open('/f', 'if-missing')).write([utf8('kept')], 0, true);
    expect(await readText(new EncryptedDisk(second.crash({ keep: 'none' }), KEYS), '/f')).toBe('kept');
  });

  it('is not left behind when the disk has no space for its header', async () => {
    const files = new SimDisk({ seed: 1, faults: { ...noDiskFaults(), capacityBytes: 600 } });
    await expect(new EncryptedDisk(files, KEYS).open('/f', 'exclusive')).rejects.toMatchObject({
      code: 'ENOSPC',
    });
    expect(await files.list('/')).toEqual([]);
  });

  it('stays readable with any one bit of its header flipped', async () => {
    const files = new SimDisk({ seed: 1 });
    const disk = new EncryptedDisk(files, KEYS);
    await replaceFile(disk, '/f', utf8('content'));
    const [{ inode }] = files.files();
    for (const copy of [0, 4096])
      for (let offset = copy; offset < copy + 80; offset++) {
        inode.flipBit(offset, offset % 8);
        expect(await readText(disk, '/f')).toBe('content');
        inode.flipBit(offset, offset % 8);
      }
  });

  it('names the key that it needs', async () => {
    const files = new SimDisk({ seed: 1 });
    await replaceFile(new EncryptedDisk(files, KEYS), '/f', utf8('content'));
    const other = masterKeys(newKey());
    await expect(new EncryptedDisk(files, other).open('/f', 'never')).rejects.toThrow(
      `/f is encrypted with master key ${KEYS.activeId}, and cannot be opened with the configured keys (${other.activeId})`,
    );
    await expect(refuseEncryptedFile(files, '/f')).rejects.toThrow(
      `${KEYS.activeId}, and no key is configured`,
    );
  });
});

describe('a plaintext file', () => {
  it('can be read, but not changed', async () => {
    const files = new SimDisk({ seed: 1 });
    await replaceFile(files, '/f', utf8('old'));
    const disk = new EncryptedDisk(files, KEYS);
    expect([await readText(disk, '/f'), await disk.size('/f')]).toEqual(['old', 3]);
    const file = await disk.open('/f', 'if-missing');
    await expect(file.write([utf8('new')], 0, true)).rejects.toThrow('the file is not encrypted');
    expect(() => file.writeSync(utf8('new'), 0)).toThrow('the file is not encrypted');
    await refuseEncryptedFile(files, '/f');
  });

  it('stays one when a stored value looks like the second copy of a header', async () => {
    const files = new SimDisk({ seed: 1 });
    await replaceFile(new EncryptedDisk(files, masterKeys(newKey())), '/f', utf8('content'));
    const bytes = (await readWholeFile(files, '/f')).fill(1, 0, 1024);
    await replaceFile(files, '/f', bytes);
    expect(await readWholeFile(new EncryptedDisk(files, KEYS), '/f')).toEqual(bytes);
  });
});

describe('format 1', () => {
  const GOLDEN = join(import.meta.dirname, '..', 'testdata', 'file-v1.bin');
  const MASTER_KEY = Buffer.alloc(32, 5);
  const keys = masterKeys(MASTER_KEY.toString('hex'));
  const CONTENT = `${'0123456789'.repeat(120)}${'\0'.repeat(2000)}`;

  async function write(): Promise<Buffer> {
    const files = new SimDisk({ seed: 1 });
    const file = await new EncryptedDisk(files, keys).open('/f', 'exclusive');
    await file.write([utf8(CONTENT.slice(0, 1100))], 0, false);
    await file.write([utf8(CONTENT.slice(1100, 1200))], 1100, false);
    await file.allocate(CONTENT.length);
    return Buffer.from(await readWholeFile(files, '/f'));
  }

  it('is read from its golden file', async () => {
    if (process.env['UPDATE'] === '1' && !existsSync(GOLDEN)) writeFileSync(GOLDEN, await write());
    const files = new SimDisk({ seed: 1 });
    await replaceFile(files, '/f', readFileSync(GOLDEN));
    expect(await readText(new EncryptedDisk(files, keys), '/f')).toBe(CONTENT);
  });

  it('is written as its page describes it', async () => {
    const stored = await write();
    const derive = (purpose: string, bytes: number): Buffer =>
      Buffer.from(hkdfSync('sha256', MASTER_KEY, '', purpose, bytes));
    expect(stored.subarray(0, 16)).toEqual(
      Buffer.concat([utf8('HFEN\x01\0\0\0'), derive('holdfast key id', 8)]),
    );
    const unwrap = createDecipheriv(
      'aes-256-gcm',
      derive('holdfast key wrapping', 32),
      stored.subarray(16, 28),
    );
    unwrap.setAAD(stored.subarray(0, 16)).setAuthTag(stored.subarray(60, 76));
    const dataKey = Buffer.concat([unwrap.update(stored.subarray(28, 60)), unwrap.final()]);
    let content = '';
    for (let at = 4608; at + 512 <= stored.length; at += 512) {
      const [counter, ciphertext] = [stored.subarray(at, at + 16), stored.subarray(at + 16, at + 512)];
      const isWritten = counter.some((byte) => byte !== 0);
      content += (
        isWritten ? createDecipheriv('aes-256-ctr', dataKey, counter).update(ciphertext) : ciphertext
      ).toString();
    }
    expect(content.slice(0, content.length - 496 + (stored.length % 512))).toBe(CONTENT);
  });
});
