import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { readSettingsFile } from './settings-file.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-settings-'));
const path = join(folder, 'admin.env');
afterAll(() => rmSync(folder, { recursive: true }));

it.each(['utf8', 'utf16le'] as const)('keeps the first setting after a byte order mark in %s', (encoding) => {
  writeFileSync(path, '\uFEFFHOLDFAST_ENV=production\r\nHOLDFAST_ZONE=Zürich\r\n', encoding);
  expect(readSettingsFile(path)).toEqual({ HOLDFAST_ENV: 'production', HOLDFAST_ZONE: 'Zürich' });
});

it.each([
  ['latin1', 'admin.env: line 2 is not valid UTF-8'],
  ['utf16le', 'admin.env: line 1 has a zero byte'],
] as const)('refuses %s without a byte order mark', (encoding, message) => {
  writeFileSync(path, 'HOLDFAST_ENV=production\nHOLDFAST_ZONE=Zürich\n', encoding);
  expect(() => readSettingsFile(path)).toThrow(message);
});
