import { chmodSync, statSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { lockDirectory } from './directory-lock.ts';
import { FileDisk } from './file-disk.ts';
import { modeForOthers } from './private-files.ts';

const modeOf = (path: string): string => (statSync(path).mode & 0o777).toString(8);

describe('what is stored', () => {
  beforeEach(({ skip }) => skip(process.platform === 'win32', 'needs POSIX permissions'));

  let root: string;
  let umask: number;
  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'holdfast-private-'));
    umask = process.umask(0o022);
  });
  afterEach(async () => {
    process.umask(umask);
    await rm(root, { recursive: true });
  });

  it.each(['kernel', 'file'])('is for the user of the process alone (lock by the %s)', async (way) => {
    const disk = new FileDisk();
    const directory = join(root, 'parent', 'data');
    await disk.makeDirectory(directory);
    await (await disk.open(join(directory, 'file'), 'exclusive')).close();
    const lock = lockDirectory(directory, way === 'file' ? null : undefined);
    expect(modeOf(join(directory, 'LOCK'))).toBe('600');
    await lock.release();
    expect(modeOf(join(directory, 'file'))).toBe('600');
    expect(modeOf(directory)).toBe('700');
    expect(modeForOthers(directory)).toBeUndefined();
    // The parent can have other contents.
    expect(modeOf(join(root, 'parent'))).toBe('755');
  });

  it('is found out when others can look into its directory', () => {
    expect(modeForOthers(root)).toBeUndefined();
    chmodSync(root, 0o750);
    expect(modeForOthers(root)).toBe('750');
    chmodSync(root, 0o701);
    expect(modeForOthers(root)).toBe('701');
    expect(modeForOthers(join(root, 'missing'))).toBeUndefined();
  });
});
