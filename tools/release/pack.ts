/**
 * `npm run release -- packages`: the published packages of this build, with their checksums and versions, in `.holdfast/release`.
 * Those of the Python client need `python3`.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { PROTOCOL_VERSION_MAX, PROTOCOL_VERSION_MIN } from '@holdfast/wire';
import { packAll, PUBLISHED } from '../../packages/pack-all.ts';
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

/**
 * Packs npm packages whose manifests name their repository, without which npm refuses to publish their provenance. The
 * committed manifests have none, because it must be that of the workflow, also in a fork.
 *
 * @param repository `owner/name` on GitHub
 */
export function packWithRepository(
  directory: string,
  repository: string,
  packages = PUBLISHED,
): readonly string[] {
  const manifests = packages
    .map((one) => join(one, 'package.json'))
    .map((path) => [path, readFileSync(path, 'utf8')]);
  const source = { type: 'git', url: `git+https://github.com/${repository}.git` };
  try {
    for (const [path, text] of manifests)
      writeFileSync(
        path,
        JSON.stringify({ ...(JSON.parse(text) as object), repository: source }, undefined, 2),
      );
    return packAll(directory, packages);
  } finally {
    for (const [path, text] of manifests) writeFileSync(path, text);
  }
}

if (import.meta.main) {
  const directory = join(ROOT, '.holdfast', 'release');
  rmSync(directory, { recursive: true, force: true });
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Release;
  const revision = execFileSync('git', ['rev-parse', 'HEAD'], { cwd: ROOT, encoding: 'utf8' }).trim();
  const protocol = { min: PROTOCOL_VERSION_MIN, max: PROTOCOL_VERSION_MAX };
  const repository = process.env['GITHUB_REPOSITORY'];
  const archives = repository === undefined ? packAll(directory) : packWithRepository(directory, repository);
  describeRelease(directory, [...archives, ...packPython(directory)], {
    version,
    revision,
    protocol,
  });
  console.log(relative(process.cwd(), directory));
}
