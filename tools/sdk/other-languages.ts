/**
 * `npm run gen -- clients [<name> …]`: generates clients from docs/openapi.json, checks that they have every operation,
 * compiles them, and runs a program with each of them against a local cluster. A step whose programs are not installed is
 * skipped. `--keep` uses the clients of the last run.
 */
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { parseArgs } from 'node:util';
import { freeClusterPorts, LocalCluster } from '@holdfast/launcher';
import { findGaps } from './completeness.ts';
import { type Language, LANGUAGES, run, WORK } from './languages.ts';

const ROOT = join(import.meta.dirname, '..', '..');
const START_MS_MAX = 60_000;

const directoryOf = ({ name }: Language): string => join(WORK, name);

function isInstalled(program: string): boolean {
  return (process.env['PATH'] ?? '')
    .split(delimiter)
    .some((directory) => existsSync(join(directory, program)));
}

function hasPrograms(name: string, skipped: string, programs: readonly string[]): boolean {
  const missing = programs.filter((program) => !isInstalled(program));
  if (missing.length > 0) console.log(`${name}: ${skipped}, ${missing.join(' and ')} not found`);
  return missing.length === 0;
}

/** @returns whether the client can be tried. @throws Error when it is incomplete */
function make(language: Language): boolean {
  const { name, generatorPrograms, definitions, programs } = language;
  const directory = directoryOf(language);
  if (!hasPrograms(name, 'skipped', generatorPrograms)) return false;
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const gaps = findGaps(directory, definitions, language.generate(directory));
  if (gaps.length > 0) throw new Error(`${name}: the client is incomplete:\n${gaps.join('\n')}`);
  console.log(`${name}: generated with all operations`);
  if (!hasPrograms(name, 'not compiled', programs)) return false;
  language.compile(directory);
  console.log(`${name}: compiled`);
  return true;
}

async function tryAll(languages: readonly Language[]): Promise<void> {
  const data = mkdtempSync(join(WORK, 'cluster-'));
  const cluster = new LocalCluster({
    root: ROOT,
    dataDirectory: data,
    ports: await freeClusterPorts(),
    onLine: () => undefined,
  });
  try {
    await cluster.start(START_MS_MAX);
    for (const language of languages) {
      const [program, ...args] = language.smoke;
      run(directoryOf(language), program, ...args, cluster.gatewayUrl, cluster.rootKey);
      console.log(`${language.name}: works against a cluster`);
    }
  } finally {
    await cluster.stop();
    rmSync(data, { recursive: true, force: true });
  }
}

const { positionals, values } = parseArgs({ allowPositionals: true, options: { keep: { type: 'boolean' } } });
mkdirSync(WORK, { recursive: true });
const wanted = LANGUAGES.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
const usable = wanted.filter((language) =>
  values.keep === true
    ? existsSync(directoryOf(language)) && language.programs.every(isInstalled)
    : make(language),
);
await tryAll(usable);
