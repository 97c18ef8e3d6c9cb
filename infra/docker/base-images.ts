/**
 * `node infra/docker/base-images.ts`: the base images of the Dockerfile, each pinned by the digest that its tag has now,
 * as build arguments. Needs Docker Buildx.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The arguments of the Dockerfile whose defaults are images, and these defaults. */
export function baseImages(dockerfile: string): ReadonlyMap<string, string> {
  const images = dockerfile.matchAll(/^ARG (\w+_IMAGE)=(\S+)$/gm);
  return new Map(Array.from(images, ([, name = '', image = '']) => [name, image]));
}

function fetchDigest(image: string): string {
  const args = ['buildx', 'imagetools', 'inspect', image, '--format', '{{.Manifest.Digest}}'];
  const digest = execFileSync('docker', args, { encoding: 'utf8' }).trim();
  if (!/^sha256:[0-9a-f]{64}$/.test(digest)) throw new Error(`${image} has no digest: ${digest}`);
  return digest;
}

if (import.meta.main) {
  const dockerfile = readFileSync(join(import.meta.dirname, 'Dockerfile'), 'utf8');
  for (const [name, image] of baseImages(dockerfile)) console.log(`${name}=${image}@${fetchDigest(image)}`);
}
