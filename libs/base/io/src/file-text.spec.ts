import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { decodeFile, decodeFileChunks } from './file-text.ts';

const TEXT = 'A=é\r\nB=😀\uFEFF\uFFFD\n';
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
const SAVED = [
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte order mark', Buffer.from(`\uFEFF${TEXT}`)],
  ['UTF-16LE', utf16(`\uFEFF${TEXT}`)],
  ['UTF-16BE', utf16(`\uFEFF${TEXT}`).swap16()],
] as const;
const INVALID = [
  ['line 3 is not valid UTF-8', Buffer.concat([Buffer.from(TEXT), Buffer.from('caf\xe9\n\n', 'latin1')])],
  ['line 2 is not valid UTF-8', Buffer.from('a\né').subarray(0, -1)],
  ['line 3 is not valid UTF-16LE', utf16(`\uFEFF${TEXT}\uD83Dx\n`)],
  ['line 1 has a zero byte', utf16('A=1\n')],
  ['line 1 has a zero byte', Buffer.of(0xff, 0xfe, 0, 0, 0x41, 0, 0, 0)],
] as const;

it.each(SAVED)('reads a file in %s', (_, bytes) => {
  expect(decodeFile(bytes, 'a.env')).toBe(TEXT);
});

it.each(INVALID)('refuses a file whose %s', (problem, bytes) => {
  expect(() => decodeFile(bytes, 'a.env')).toThrow(`a.env: ${problem}; save the file as UTF-8`);
});

describe.each([1, 2, 5, 1000])('in chunks of %i bytes', (size) => {
  async function read(bytes: Buffer, encoding?: string): Promise<string> {
    const chunks = Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) =>
      bytes.subarray(i * size, (i + 1) * size),
    );
    return (await Array.fromAsync(decodeFileChunks(Readable.from(chunks), 'a.csv', { encoding }))).join('');
  }

  it.each(SAVED)('reads %s', async (_, bytes) => {
    expect(await read(bytes)).toBe(TEXT);
  });

  it.each(INVALID)('refuses a file whose %s', async (problem, bytes) => {
    await expect(read(bytes)).rejects.toThrow(new RegExp(`^a.csv: ${problem}; .*--encoding`));
  });

  it('takes the encoding of the option, unless the file has a byte order mark', async () => {
    expect(await read(Buffer.of(0xe9, 0x80), 'windows-1252')).toBe('é€');
    expect(await read(Buffer.from('\uFEFFé€'), 'windows-1252')).toBe('é€');
    expect(await read(Buffer.of())).toBe('');
    await expect(read(Buffer.from('a'), 'ansi')).rejects.toThrow('the encoding "ansi" is unknown');
  });
});
