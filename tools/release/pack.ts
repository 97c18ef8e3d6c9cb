/**
 * `npm run release -- packages`: the published packages of this build, with their checksums and versions, in `.holdfast/release`.
 * Those of the Python client need `python3`.
 * `npm run release -- test-upgrade .holdfast/release/holdfast-<version>.tgz` upgrades from them later.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { PROTOCOL_VERSION_MAX, PROTOCOL_VERSION_MIN } from '@holdfast/wire';
import { packAll } from '../../packages/pack-all.ts';
import { packPython } from './pack-python.ts';

const ROOT = dirname(dirname(import.meta.dirname));

/** What `release.json` says about a build. */
export interface Release {
  readonly version: string;
  readonly revision: string;
  /** Nodes and clients with a common version work together. The newest one also names the formats on disk. */
  readonly protocol: { readonly min: number; readonly max: number };
}

/** Writes `SHA256SUMS` for `sha256sum --check`, and `release.json`, beside the archives. */
export function describeRelease(directory: string, archives: readonly string[], release: Release): void {
  const sums = archives.map((path) => {
    const sum = createHash('sha256').update(readFileSync(path)).digest('hex');
    return `${sum}  ${basename(path)}\n`;
  });
  writeFileSync(join(directory, 'SHA256SUMS'), sums.join(''));
  writeFileSync(join(directory, 'release.json'), `${JSON.stringify(release, undefined, 2)}\n`);
}

if (import.meta.main) {
  const directory = join(ROOT, '.holdfast', 'release');
  rmSync(directory, { recursive: true, force: true });
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Release;
  const revision = execFileSync('git', ['rev-parse', 'HEAD'], { cwd: ROOT, encoding: 'utf8' }).trim();
  const protocol = { min: PROTOCOL_VERSION_MIN, max: PROTOCOL_VERSION_MAX };
  describeRelease(directory, [...packAll(directory), ...packPython(directory)], {
    version,
    revision,
    protocol,
  });
  console.log(relative(process.cwd(), directory));
}
