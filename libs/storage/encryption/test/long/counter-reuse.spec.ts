import {
  type Disk,
  type DiskFile,
  Prng,
  randomInteger,
  readWholeFile,
  replaceFile,
  utf8,
} from '@holdfast/io';
import { SegmentedLog, Tree, WriteBatch } from '@holdfast/lsm';
import { noDiskFaults, SimDisk } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { lockEncrypted, masterKeys, newKey } from '../../testing/encrypted-disks.ts';

const SECTOR_BYTES = 512;
const HEADER_BYTES = 4608;
const BLOCKS_PER_SECTOR = 31n;

/** Calls `onWrite` with everything that is handed to a disk, whether or not it is ever stored. */
function watched(disk: SimDisk, onWrite: (path: string, bytes: Buffer, offset: number) => void): Disk {
  const open = disk.open.bind(disk);
  disk.open = async (path, create): Promise<DiskFile> => {
    const file = await open(path, create);
    const [write, writeSync] = [file.write.bind(file), file.writeSync.bind(file)];
    file.write = (chunks, offset, sync) => (
      onWrite(path, Buffer.concat(chunks), offset),
      write(chunks, offset, sync)
    );
    file.writeSync = (bytes, offset) => (onWrite(path, Buffer.from(bytes), offset), writeSync(bytes, offset));
    return file;
  };
  return disk;
}

/** Every use of a cipher, read from the stored form. Keys are ignored, which makes the requirements stricter. */
class CipherUses {
  /** The first of the 31 counter blocks of each encrypted sector. */
  readonly counters: bigint[] = [];
  /** The ciphertexts of data keys, by their nonce. */
  readonly wraps = new Map<string, Set<string>>();

  readonly record = (_: string, bytes: Buffer, offset: number): void => {
    for (let at = 0; at + SECTOR_BYTES <= bytes.length; at += SECTOR_BYTES) {
      expect(offset % SECTOR_BYTES).toBe(0);
      if (offset + at >= HEADER_BYTES) this.counters.push(BigInt(`0x${bytes.toString('hex', at, at + 16)}`));
      else if (bytes.toString('latin1', at, at + 4) === 'HFEN') {
        const nonce = bytes.toString('hex', at + 16, at + 28);
        this.wraps.set(
          nonce,
          (this.wraps.get(nonce) ?? new Set<string>()).add(bytes.toString('hex', at + 28, at + 76)),
        );
      }
    }
  };

  get reusedCounters(): readonly bigint[] {
    const sorted = this.counters.toSorted((a, b) => (a < b ? -1 : 1));
    return sorted.filter((counter, i) => i > 0 && counter - sorted[i - 1] < BLOCKS_PER_SECTOR);
  }
}

function commit(log: SegmentedLog): Promise<void> {
  return new Promise((resolve, reject) =>
    log.commit((error) => (error === undefined ? resolve() : reject(error))),
  );
}

/** One life of a process that uses files in every way in which a node does. */
async function work(disk: Disk, random: Prng): Promise<void> {
  const text = (): Uint8Array => utf8(String(random.nextU32()).repeat(randomInteger(random, 1, 80)));
  const log = await SegmentedLog.open({
    disk,
    directory: '/log',
    segmentBytes: 4096,
    onRecord: () => undefined,
  });
  const options = { memtableBytes: 8192, walSegmentBytes: 4096, level0CompactionTables: 2 };
  const tree = await Tree.open({ disk, directory: '/tree', wal: true, options });
  const votes = await disk.open('/votes', 'if-missing');
  for (let step = 1; step <= 30; step++) {
    log.append(1, [text()]);
    await commit(log);
    await log.truncateBefore(log.segment);
    const batch = new WriteBatch();
    batch.put(utf8(`key${random.nextU32()}`), 1, text());
    await tree.write(batch, { sync: step % 2 === 0 });
    if (step % 5 === 0) await votes.write([text()], 0, true);
    if (step % 7 === 0) await replaceFile(disk, '/identity', text());
    if (step % 9 === 0) await votes.truncate(3);
  }
  await Promise.all([log.close(), tree.close()]);
}

it('never uses a counter block or a nonce twice, across crashes, recycled segments, rewritten tails and reverted disks', async () => {
  const uses = new CipherUses();
  const seen = { crashes: 0, recycled: 0, reusedTemporaries: 0 };
  for (let seed = 1; seed <= 12; seed++) {
    const random = new Prng(seed);
    const keys = [newKey()];
    const next = () => ({ crashAfter: randomInteger(random, 10, 400) });
    let files = new SimDisk({
      seed,
      ...next(),
      onOperation: ({ kind, path }) =>
        void (kind === 'rename' && /\d{14}\.log$/.test(path) && seen.recycled++),
    });
    for (let life = 0; life < 12; life++) {
      if (life % 4 === 3) keys.unshift(newKey());
      if (files.files().some(({ path }) => path.endsWith('.tmp'))) seen.reusedTemporaries++;
      // Two processes continue from the same image, as after the return to a snapshot of the disk.
      const images = [0, 1].map(() => files.crash({ keep: 'random', seed: life, options: next() }));
      for (files of images) {
        try {
          await work(await lockEncrypted(watched(files, uses.record), masterKeys(...keys)), random);
        } catch (error) {
          if (!files.crashed) throw error;
          seen.crashes++;
        }
      }
    }
  }
  expect(Math.min(seen.crashes, seen.recycled)).toBeGreaterThan(100);
  expect(seen.reusedTemporaries).toBeGreaterThan(0);
  expect(uses.counters.length).toBeGreaterThan(20_000);
  expect(uses.reusedCounters).toEqual([]);
  expect(uses.wraps.size).toBeGreaterThan(1000);
  expect([...uses.wraps.values()].filter(({ size }) => size > 1)).toEqual([]);
});

it('uses new counter blocks when a write is repeated after a full disk', async () => {
  const uses = new CipherUses();
  const faults = { ...noDiskFaults(), copiesOnWrite: true };
  const disk = await lockEncrypted(
    watched(new SimDisk({ seed: 1, faults }), uses.record),
    masterKeys(newKey()),
  );
  const file = await disk.open('/f', 'exclusive');
  await file.write([new Uint8Array(5000).fill(1)], 0, true);
  faults.capacityBytes = 8000;
  await expect(file.write([new Uint8Array(5000).fill(2)], 0, true)).rejects.toMatchObject({ code: 'ENOSPC' });
  faults.capacityBytes = 80_000;
  await file.write([new Uint8Array(5000).fill(3)], 0, true);
  expect(await readWholeFile(disk, '/f')).toEqual(new Uint8Array(5000).fill(3));
  expect([uses.counters.length, uses.reusedCounters]).toEqual([33, []]);
});

it('appends to a log without writing any sector that has earlier records', async () => {
  const ends = new Map<string, number>();
  const overlaps: string[] = [];
  const files = watched(new SimDisk({ seed: 1 }), (path, { length }, offset) => {
    if (!/\d{14}\.log$/.test(path) || offset < HEADER_BYTES || length === 0) return;
    if (offset < (ends.get(path) ?? 0)) overlaps.push(`${path} at ${offset}`);
    ends.set(path, offset + length);
  });
  await work(await lockEncrypted(files, masterKeys(newKey())), new Prng(1));
  for (const log of ['/log/', '/tree/wal/'])
    expect([...ends.keys()].filter((path) => path.startsWith(log)).length).toBeGreaterThan(2);
  expect(overlaps).toEqual([]);
});
