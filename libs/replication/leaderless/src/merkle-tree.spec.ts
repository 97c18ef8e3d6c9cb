import { EMPTY_BYTES, type KeyInterval, Prng, randomInteger, utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { MerkleTree, LeafScan } from './merkle-tree.ts';

const EVERYTHING: KeyInterval = { start: EMPTY_BYTES, end: EMPTY_BYTES };
const ALIVE = Number.POSITIVE_INFINITY;

interface Version {
  readonly revision: number;
  readonly deadFrom: number;
}

/** A replica without a disk: its versions by key, and their digests. */
class MemoryReplica {
  readonly versions = new Map<string, Version>();
  readonly digests = new MerkleTree();
  horizon = 0;

  write(key: string, revision: number, deadFrom = ALIVE): void {
    if (revision <= (this.versions.get(key)?.revision ?? 0)) return;
    this.versions.set(key, { revision, deadFrom });
    this.digests.touch(utf8(key));
  }

  refresh(leavesMax = 3): void {
    const text = new TextDecoder();
    for (let from: Uint8Array | undefined = EMPTY_BYTES; from !== undefined;) {
      const part = this.digests.outdated(from, this.horizon, leavesMax);
      if (part === undefined) return;
      const [start, end] = [text.decode(part.start), text.decode(part.end)];
      const scan = new LeafScan(part.start, this.horizon);
      for (const key of [...this.versions.keys()].sort()) {
        if (key < start || (end !== '' && key >= end)) continue;
        const bytes = utf8(key);
        const { revision, deadFrom } = this.versions.get(key)!;
        const isKept = scan.add({ key: bytes, keyStart: 0, keyEnd: bytes.length, revision, deadFrom });
        if (!isKept) this.versions.delete(key);
      }
      this.digests.replace(part, scan);
      from = part.end.length === 0 ? undefined : part.end;
    }
  }

  isEqual(other: MemoryReplica): boolean {
    return this.digests.sumInterval(EVERYTHING)!.equals(other.digests.sumInterval(EVERYTHING)!);
  }
}

it('replicas have equal sums exactly when they have the same versions, however they got them', () => {
  const random = new Prng(7);
  const [a, b] = [new MemoryReplica(), new MemoryReplica()];
  const writes = Array.from(
    { length: 6000 },
    (_, i) => [`k${randomInteger(random, 0, 4000)}`, i + 1] as const,
  );
  for (const [key, revision] of writes) {
    a.write(key, revision);
    if (revision % 500 === 0) a.refresh();
  }
  for (const [key, revision] of writes.toReversed()) b.write(key, revision);
  a.refresh();
  b.refresh(100);
  expect(a.digests.leaves).toBeGreaterThan(1);
  expect(a.isEqual(b)).toBe(true);
  a.write('k17', 9000);
  a.refresh();
  expect(a.isEqual(b)).toBe(false);
  b.write('k17', 9000);
  b.refresh();
  expect(a.isEqual(b)).toBe(true);
});

it('a difference is found in few leaves, and parts tile the interval', () => {
  const [a, b] = [new MemoryReplica(), new MemoryReplica()];
  for (const replica of [a, b]) for (let i = 0; i < 9000; i++) replica.write(`k${i}`, i + 1);
  b.write('k4567', 10_000);
  a.refresh();
  b.refresh();
  const differing = a.digests.divide(EVERYTHING, 1000).filter((part) => {
    const theirs = b.digests.sumInterval(part);
    return theirs === undefined || !a.digests.sumInterval(part)!.equals(theirs);
  });
  expect(differing).toHaveLength(1);
  const halves = a.digests.divide(EVERYTHING, 2);
  expect(halves.map(({ start, end }) => [start.length, end.length])).toEqual([
    [0, halves[1]!.start.length],
    [halves[1]!.start.length, 0],
  ]);
});

it('what is dead at the horizon does not count, whether a replica has removed it or never had it', () => {
  const [a, b] = [new MemoryReplica(), new MemoryReplica()];
  for (const replica of [a, b]) for (let i = 0; i < 100; i++) replica.write(`k${i}`, i + 1);
  a.write('deleted', 200, 200);
  a.write('expires', 201, 300);
  b.write('expires', 201, 300);
  a.refresh();
  b.refresh();
  expect(a.isEqual(b)).toBe(false);
  a.horizon = b.horizon = 250;
  a.refresh();
  b.refresh();
  expect([a.isEqual(b), a.versions.has('deleted'), a.versions.has('expires')]).toEqual([true, false, true]);
  a.horizon = 300;
  a.refresh();
  expect(a.versions.has('expires')).toBe(false);
});

it('a write while its leaf is read makes the leaf outdated again', () => {
  const replica = new MemoryReplica();
  replica.write('a', 1);
  const part = replica.digests.outdated(EMPTY_BYTES, 0, 10)!;
  replica.write('b', 2);
  replica.digests.replace(part, new LeafScan(part.start, 0));
  replica.refresh();
  expect(replica.digests.keys).toBe(2);
});
