/**
 * `node tools/release/publish.ts <directory of npm run release>`: publishes the archives of `SHA256SUMS` to npm, in
 * that order: the client before the packages that depend on it. Publishes none when one has another checksum.
 * The archives of the Python client are copied to `<directory>-pypi`, for the job that publishes them.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, readFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';

const PUBLISH_MS_MAX = 5 * 60_000;

const [directory] = process.argv.slice(2);
if (directory === undefined) throw new Error('publish.ts <directory>');
const lines = readFileSync(resolve(directory, 'SHA256SUMS'), 'utf8').trimEnd().split('\n');
const archives = lines.map((line) => {
  const [sum, name = ''] = line.split('  ');
  // Absolute, because npm takes `a/b.tgz` for a repository on GitHub.
  const path = resolve(directory, name);
  if (createHash('sha256').update(readFileSync(path)).digest('hex') !== sum) {
    throw new Error(`${name} does not have the checksum of SHA256SUMS`);
  }
  return path;
});
for (const archive of archives.filter((path) => /\.(whl|tar\.gz)$/.test(path)))
  cpSync(archive, join(`${resolve(directory)}-pypi`, basename(archive)));
for (const archive of archives.filter((path) => path.endsWith('.tgz'))) {
  execFileSync('npm', ['publish', archive, '--provenance'], { stdio: 'inherit', timeout: PUBLISH_MS_MAX });
}
