import { closeSync, openSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

/** The most bytes that the next system calls transfer; later calls have no limit. */
const limits: number[] = [];

/** `node:fs` whose calls write and read less than they are asked for, as the system may. */
function shortCalls(fs: typeof import('node:fs')): typeof import('node:fs') {
  type Done = (error: Error | null, bytes: number) => void;
  const limit = (length: number): number => Math.min(length, limits.shift() ?? length);
  return {
    ...fs,
    write: (fd: number, bytes: Uint8Array, start: number, length: number, offset: number, done: Done) => {
      const taken = limit(length);
      if (taken === 0) setImmediate(done, null, 0);
      else fs.write(fd, bytes, start, taken, offset, done);
    },
    writev: (fd: number, chunks: readonly Uint8Array[], offset: number, done: Done) => {
      const all = Buffer.concat(chunks);
      const taken = limit(all.length);
      if (taken === 0) setImmediate(done, null, 0);
      else fs.write(fd, all, 0, taken, offset, done);
    },
    read: (fd: number, target: Uint8Array, start: number, length: number, offset: number, done: Done) => {
      fs.read(fd, target, start, Math.max(1, limit(length)), offset, done);
    },
    readSync: (fd: number, target: Uint8Array, start: number, length: number, offset: number) =>
      fs.readSync(fd, target, start, Math.max(1, limit(length)), offset),
  } as typeof import('node:fs');
}

describe('positional input and output', () => {
  let directory: string;
  let io: typeof import('./positional-io.ts');
  beforeAll(async () => {
    // Files of tests share their modules: this file needs its own copy, made with its own `node:fs`.
    vi.resetModules();
    vi.doMock('node:fs', async (importOriginal) => shortCalls(await importOriginal()));
    io = await import('./positional-io.ts');
    vi.doUnmock('node:fs');
    vi.resetModules();
    directory = await mkdtemp(join(tmpdir(), 'holdfast-positional-'));
  });
  afterAll(() => rm(directory, { recursive: true }));

  const withFile = async (work: (fd: number, path: string) => Promise<void>): Promise<void> => {
    const path = join(directory, 'file');
    const fd = openSync(path, 'w+');
    try {
      await work(fd, path);
    } finally {
      limits.length = 0;
      closeSync(fd);
    }
  };

  it('writes and reads everything, however short the single calls are', async () => {
    const chunk = fc.uint8Array({ maxLength: 40 });
    const short = fc.integer({ min: 1, max: 30 });
    await fc.assert(
      fc.property(fc.array(chunk, { maxLength: 8 }), fc.array(short, { maxLength: 12 }), (chunks, shorts) =>
        withFile(async (fd, path) => {
          const expected = Buffer.concat([Buffer.from('head'), ...chunks]);
          await io.writeFully(fd, [Buffer.from('head')], 0);
          limits.push(...shorts);
          await io.writeFully(fd, chunks, 4);
          limits.length = 0;
          expect(Buffer.compare(readFileSync(path), expected)).toBe(0);
          const target = new Uint8Array(expected.length + 5);
          limits.push(...shorts);
          expect(await io.readFully(fd, target, 0)).toBe(expected.length);
          expect(Buffer.compare(target.subarray(0, expected.length), expected)).toBe(0);
          limits.push(...shorts);
          expect(io.readFullySync(fd, target.fill(0), 0)).toBe(expected.length);
          expect(Buffer.compare(target.subarray(0, expected.length), expected)).toBe(0);
        }),
      ),
      { numRuns: 60 },
    );
  });

  it('does not ask for ever a device that takes nothing', async () => {
    await withFile(async (fd) => {
      limits.push(1, 0);
      await expect(io.writeFully(fd, [Uint8Array.of(1, 2, 3)], 0)).rejects.toMatchObject({ code: 'EIO' });
    });
  });
});
