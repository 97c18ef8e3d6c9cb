/**
 * `node infra/docker/load-into-kind.ts <cluster>`: builds every image as `holdfast/<target>:ci`, and loads it into a
 * cluster of kind. Needs Docker and kind.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '..', '..');
const TARGETS = ['data-node', 'gateway', 'admin', 'cli'];
const options = { cwd: ROOT, stdio: 'inherit', timeout: 15 * 60_000 } as const;

const [cluster] = process.argv.slice(2);
if (cluster === undefined) throw new Error('load-into-kind.ts <cluster>');
for (const target of TARGETS) {
  const image = `holdfast/${target}:ci`;
  const build = ['build', '--file', 'infra/docker/Dockerfile', '--target', target, '--tag', image, '.'];
  execFileSync('docker', build, options);
  execFileSync('kind', ['load', 'docker-image', '--name', cluster, image], options);
}
