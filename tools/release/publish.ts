/**
 * `node tools/release/publish.ts <directory of npm run release>`: publishes the archives of `SHA256SUMS` to npm, in
 * that order: the client before the packages that depend on it. Publishes none when one has another checksum.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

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
// The wheel of the Python client is only attached to the page of the release.
for (const archive of archives.filter((path) => !path.endsWith('.whl'))) {
  execFileSync('npm', ['publish', archive, '--provenance'], { stdio: 'inherit', timeout: PUBLISH_MS_MAX });
}
