import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PUBLISHED } from './pack-all.ts';

/** Returns a line for each published package with another version. */
export function checkVersions(tag: string): readonly string[] {
  return PUBLISHED.flatMap((directory) => {
    const manifest = readFileSync(join(directory, 'package.json'), 'utf8');
    const { name, version } = JSON.parse(manifest) as { readonly name: string; readonly version: string };
    return `v${version}` === tag ? [] : [`${name} is ${version}, the tag is ${tag}`];
  });
}
