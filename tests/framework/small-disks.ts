import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Mounts a small file system in memory. False where this user may mount nothing. */
function mount(path: string, mebibytes: number): boolean {
  const options = ['-t', 'tmpfs', '-o', `size=${mebibytes}m,mode=0700`];
  return spawnSync('mount', [...options, 'holdfast-test', path]).status === 0;
}

function unmount(path: string): void {
  spawnSync('umount', [path]);
}

/** Only root can mount; `unshare -rm` makes every user root. Containers may forbid both. */
export function mayMount(): boolean {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-mount-'));
  const isMounted = mount(path, 1);
  if (isMounted) unmount(path);
  rmdirSync(path);
  return isMounted;
}

/** Makes each name in the directory a small disk of its own. @returns what takes them away */
export function mountSmallDisks(directory: string, names: readonly string[], mebibytes: number): () => void {
  const paths = names.map((name) => join(directory, name));
  for (const path of paths) {
    mkdirSync(path);
    if (!mount(path, mebibytes)) throw new Error(`cannot mount ${path}`);
  }
  return () => paths.forEach(unmount);
}
