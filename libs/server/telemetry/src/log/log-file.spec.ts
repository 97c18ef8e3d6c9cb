import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { LineOutput } from './line-output.ts';
import { LogFile } from './log-file.ts';

let directory: string;
beforeEach(() => void (directory = mkdtempSync(join(tmpdir(), 'holdfast-log-'))));
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(directory, { recursive: true, force: true });
});

const open = (options: Partial<ConstructorParameters<typeof LogFile>[0]> = {}): LogFile =>
  new LogFile({
    path: join(directory, 'node.log'),
    bytesMax: 100,
    hoursMax: 24,
    archiveBytesMax: 1e6,
    ...options,
  });
const archived = (): string[] => readdirSync(join(directory, 'archive')).toSorted();
const contentOf = (name: string): string =>
  gunzipSync(readFileSync(join(directory, 'archive', name))).toString();

it('replaces a file before it is too large, and loses no line', async () => {
  const file = open();
  const output = new LineOutput(file.write);
  const lines = Array.from({ length: 50 }, (_, i) => `line ${i} ${'x'.repeat(i % 40)}\n`);
  for (const line of lines) output.write(line);
  await file.settled();
  const current = readFileSync(join(directory, 'node.log'), 'utf8');
  expect(archived().map(contentOf).join('') + current).toBe(lines.join(''));
  expect(Math.max(...archived().map((name) => contentOf(name).length))).toBeLessThanOrEqual(100);
  expect(readdirSync(directory).toSorted()).toEqual(['archive', 'node.log']);
  expect(statSync(join(directory, 'node.log')).mode & 0o007).toBe(0);
});

it('continues the file of an earlier process, and archives its other files', async () => {
  writeFileSync(join(directory, 'node.log'), 'before\n');
  writeFileSync(join(directory, 'node.log.2026-12-22T10-00-00.000Z'), 'left over\n');
  writeFileSync(join(directory, 'node.log.notes'), 'of another program\n');
  vi.spyOn(Date, 'now').mockReturnValue(Math.ceil(statSync(join(directory, 'node.log')).birthtimeMs));
  const file = open();
  file.write(Buffer.from('after\n'));
  await file.settled();
  expect(readFileSync(join(directory, 'node.log'), 'utf8')).toBe('before\nafter\n');
  expect(archived()).toEqual(['node.log.2026-12-22T10-00-00.000Z.gz']);
  expect(readdirSync(directory)).toContain('node.log.notes');
});

it('replaces an old file, and removes the oldest beyond the limit', async () => {
  let nowMs = Date.now();
  vi.spyOn(Date, 'now').mockImplementation(() => nowMs);
  const file = open({ hoursMax: 1e-9, archiveBytesMax: 200 });
  for (let i = 0; i < 20; i++) {
    file.write(Buffer.from(`line ${i}\n`));
    nowMs++;
  }
  await file.settled();
  const names = archived();
  expect(names.length).toBeGreaterThan(2);
  expect(names.length).toBeLessThan(15);
  expect(contentOf(names.at(-1) ?? '')).toBe('line 18\n');
});

it('drops lines while the disk is full, and logs how many', () => {
  let isFull = true;
  let text = '';
  const output = new LineOutput((bytes) => {
    if (isFull) throw Object.assign(new Error('no space'), { code: 'ENOSPC' });
    text += Buffer.from(bytes).toString();
    return bytes.length;
  });
  for (const line of ['first\n', 'second\n', 'third\n']) output.write(line);
  isFull = false;
  output.write('fourth\n');
  expect(text).toMatch(/^first\n.*2 lines dropped.*\nfourth\n$/);
});
