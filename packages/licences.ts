import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The directory of the package to which a module belongs. */
const PACKAGE = /^(.*\/node_modules\/(?:@[^/]+\/)?[^/]+)\//;

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
}

/** The licences of the packages that have the given modules, as their authors demand of whatever contains them. */
export function collectLicences(modules: Iterable<string>): string {
  const directories = new Set<string>();
  for (const module of modules) {
    const directory = PACKAGE.exec(module)?.[1];
    if (directory !== undefined) directories.add(directory);
  }
  const entries = [...directories].toSorted().map((directory) => {
    const manifest = readFileSync(join(directory, 'package.json'), 'utf8');
    const { name, version, license = 'no licence is named' } = JSON.parse(manifest) as Manifest;
    const files = readdirSync(directory).filter((file) => /^(?:licen[cs]e|notice)/i.test(file));
    const texts = files.map((file) => readFileSync(join(directory, file), 'utf8').trim());
    return [`${name} ${version} (${license})`, ...texts].join('\n\n');
  });
  return `${entries.join(`\n\n${'-'.repeat(80)}\n\n`)}\n`;
}
