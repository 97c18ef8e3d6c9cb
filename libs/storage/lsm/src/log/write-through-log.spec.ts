import { Prng, randomChance, randomInteger, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { noDiskFaults, SimDisk } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import { CorruptionError } from '../errors.ts';
import { WriteThroughLog } from './write-through-log.ts';

const FIRST_SEGMENT = '/log/00000000000001.log';

function open(disk: SimDisk, texts: string[] = [], segmentBytes = 4_096): Promise<WriteThroughLog> {
  const text = new TextDecoder();
  const onRecord = ({ payload }: { readonly payload: Uint8Array }): void => {
    texts.push(text.decode(payload));
  };
  return WriteThroughLog.open({ disk, directory: '/log', segmentBytes, onRecord });
}

async function write(log: WriteThroughLog, text: string): Promise<void> {
  const payload = utf8(text);
  if (!log.fits(payload.length)) await log.nextSegment(payload.length);
  log.write(1, payload);
}

/** A disk that completes operations only when the test allows it. */
function hesitantDisk(seed: number): {
  readonly disk: SimDisk;
  readonly answer: () => void;
  isHeld: boolean;
} {
  const held: (() => void)[] = [];
  const control = {
    isHeld: false,
    answer: () => {
      for (const task of held.splice(0)) task();
    },
    disk: new SimDisk({
      seed,
      timer: {
        schedule: (_, task) => {
          if (control.isHeld) held.push(task);
          else void Promise.resolve().then(task);
        },
      },
    }),
  };
  return control;
}

describe('WriteThroughLog', () => {
  it('gives back what was written, in order, over many segments, with one larger than a segment', async () => {
    const disk = new SimDisk({ seed: 1 });
    const log = await open(disk);
    const texts = Array.from({ length: 300 }, (_, i) => `${i} ${'x'.repeat(i === 150 ? 9_000 : i % 97)}`);
    for (const text of texts) await write(log, text);
    expect(log.position.segment).toBeGreaterThan(3);
    await log.truncateBefore(2);
    await log.close();
    const found: string[] = [];
    await (await open(disk, found)).close();
    expect(found.length).toBeGreaterThan(200);
    expect(found).toEqual(texts.slice(-found.length));
    expect(disk.openFiles).toBe(0);
  });

  it('has everything after the process has died, also what no sync has covered', async () => {
    const control = hesitantDisk(2);
    const log = await open(control.disk, [], 65_536);
    control.isHeld = true;
    const texts = Array.from({ length: 100 }, (_, i) => `record ${i}`);
    for (const text of texts) await write(log, text);
    void log.sync().catch(() => undefined);
    const found: string[] = [];
    await open(control.disk.kill({ options: { timer: undefined } }), found, 65_536);
    expect(found).toEqual(texts);
  });

  it('has a prefix with everything synced after a power loss, and never takes that for damage', async () => {
    for (let seed = 1; seed <= scaled(300); seed++) {
      const random = new Prng(seed);
      const control = hesitantDisk(seed);
      const log = await open(control.disk, [], 16_384);
      control.isHeld = true;
      const texts: string[] = [];
      let synced = 0;
      const count = randomInteger(random, 1, 60);
      while (texts.length < count) {
        const text = `${texts.length} ${'x'.repeat(randomInteger(random, 0, 1_000))}`;
        if (!log.fits(text.length)) break;
        log.write(1, utf8(text));
        texts.push(text);
        const covered = texts.length;
        if (randomChance(random, 0.2))
          log.sync().then(
            () => (synced = covered),
            () => undefined,
          );
        if (!randomChance(random, 0.2)) continue;
        control.answer();
        await new Promise(setImmediate);
      }
      const found: string[] = [];
      await open(control.disk.crash({ seed, options: { timer: undefined } }), found, 16_384);
      expect(found.length, `seed ${seed}`).toBeGreaterThanOrEqual(synced);
      expect(found).toEqual(texts.slice(0, found.length));
    }
  });

  it('rejects damage of durable records that a later record proves', async () => {
    const disk = new SimDisk({ seed: 4 });
    const log = await open(disk);
    for (const text of ['one', 'two']) await write(log, text);
    await log.sync();
    await write(log, 'three');
    await log.close();
    const [segment] = disk.files().filter(({ path }) => path === FIRST_SEGMENT);
    segment?.inode.flipBit(64 + 16, 0);
    await expect(open(disk)).rejects.toThrow(CorruptionError);
    segment?.inode.flipBit(64 + 16, 0);
    const found: string[] = [];
    await (await open(disk, found)).close();
    expect(found).toEqual(['one', 'two', 'three']);
  });

  it('refuses a record for which a disk that copies on write has no space, and leaves nothing of it', async () => {
    const faults = noDiskFaults();
    const disk = new SimDisk({ seed: 5, faults });
    const log = await open(disk, [], 16_384);
    await write(log, 'before');
    await log.sync();
    faults.copiesOnWrite = true;
    // Space for the first sectors of the record.
    faults.capacityBytes = disk.usedBytes + 1_024;
    const refused = 'refused '.repeat(300);
    expect(() => log.write(1, utf8(refused))).toThrow(/ENOSPC/);
    const afterwards: string[] = [];
    await open(disk.ifCrashed({ keep: 'all', options: { faults: noDiskFaults() } }), afterwards, 16_384);
    expect(afterwards).toEqual(['before']);
    faults.capacityBytes = Number.MAX_SAFE_INTEGER;
    await write(log, 'after');
    await log.close();
    const found: string[] = [];
    await (await open(disk, found, 16_384)).close();
    expect(found).toEqual(['before', 'after']);
  });

  it('breaks for good when a sync fails', async () => {
    const disk = new SimDisk({ seed: 6 });
    const log = await open(disk);
    disk.faults.syncErrors = 1;
    await write(log, 'lost');
    await expect(log.sync()).rejects.toThrow(/broken/);
    disk.faults.syncErrors = 0;
    expect(() => log.write(1, utf8('late'))).toThrow(/broken/);
    await expect(log.sync()).rejects.toThrow(/broken/);
  });
});
