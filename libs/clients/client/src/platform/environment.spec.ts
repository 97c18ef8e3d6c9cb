import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { targetOfEnvironment } from './environment.ts';

const HOLDFAST_URL = 'http://127.0.0.1:7700';

it('takes address and token from the environment', () => {
  expect(targetOfEnvironment({ HOLDFAST_URL, HOLDFAST_TOKEN: 'hfk_1' })).toEqual({
    target: HOLDFAST_URL,
    token: 'hfk_1',
  });
  expect(targetOfEnvironment({ HOLDFAST_URL, HOLDFAST_TOKEN: '' })).toEqual({
    target: HOLDFAST_URL,
    token: undefined,
  });
});

it('reads the token from a file', () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-token-'));
  const file = join(directory, 'token');
  writeFileSync(file, 'hfk_2\n');
  expect(targetOfEnvironment({ HOLDFAST_URL, HOLDFAST_TOKEN_FILE: file }).token).toBe('hfk_2');
  rmSync(directory, { recursive: true });
  expect(() => targetOfEnvironment({ HOLDFAST_URL, HOLDFAST_TOKEN_FILE: file })).toThrow(/cannot read/);
});

it('says what is missing', () => {
  expect(() => targetOfEnvironment({ HOLDFAST_URL: '' })).toThrow(/set HOLDFAST_URL/);
});
