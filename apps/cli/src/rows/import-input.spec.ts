import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { decompress } from './import-input.ts';

const [FIRST, SECOND] = [gzipSync('a\n'), gzipSync('b\n')];

describe.each([7, FIRST.length, FIRST.length + 1, 4096])('gzip in chunks of %i bytes', (size) => {
  function read(...parts: readonly Buffer[]): Promise<string> {
    const bytes = Buffer.concat(parts);
    async function* split(): AsyncGenerator<Buffer> {
      const count = Math.ceil(bytes.length / size);
      yield* Readable.from(Array.from({ length: count }, (_, i) => bytes.subarray(i * size, (i + 1) * size)));
    }
    return text(decompress(split(), 'input'));
  }

  it('has all its members, and can end with zeros', async () => {
    expect(await read(FIRST, SECOND)).toBe('a\nb\n');
    expect(await read(FIRST, SECOND, Buffer.alloc(512))).toBe('a\nb\n');
    expect(await read(gzipSync('a'.repeat(1e5)), Buffer.alloc(1))).toHaveLength(1e5);
  });

  it.each([
    ['a member after one zero', [Buffer.alloc(1), SECOND]],
    ['a member after many zeros', [Buffer.alloc(512), SECOND]],
    ['text after zeros', [Buffer.from('\0b\n')]],
    ['text', [Buffer.from('b\n')]],
    ['a part of a member', [SECOND.subarray(0, -1)]],
  ])('is refused if it continues with %s', async (_, rest) => {
    await expect(read(FIRST, ...rest)).rejects.toThrow('input is damaged or incomplete gzip');
  });
});
