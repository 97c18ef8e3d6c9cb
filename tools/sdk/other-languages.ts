/**
 * `npm run gen -- clients [<name> …]`: generates clients from docs/openapi.json, compiles them, and runs a program with
 * each of them against a local cluster. A language whose compiler is not installed is skipped. `--keep` uses the clients
 * of the last run.
 */
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { parseArgs } from 'node:util';
import { freeClusterPorts, LocalCluster } from '@holdfast/launcher';
import { type Language, LANGUAGES, run, WORK } from './languages.ts';

const ROOT = join(import.meta.dirname, '..', '..');
const START_MS_MAX = 60_000;

const directoryOf = ({ name }: Language): string => join(WORK, name);

function isInstalled(program: string): boolean {
  return (process.env['PATH'] ?? '')
    .split(delimiter)
    .some((directory) => existsSync(join(directory, program)));
}

function canMake({ name, programs }: Language): boolean {
  const missing = programs.filter((program) => !isInstalled(program));
  if (missing.length > 0) console.log(`${name}: skipped, ${missing.join(' and ')} not found`);
  return missing.length === 0;
}

function make(language: Language): void {
  const directory = directoryOf(language);
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  language.make(directory);
  console.log(`${language.name}: generated and compiled`);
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
  values.keep === true ? existsSync(directoryOf(language)) : canMake(language),
);
if (values.keep !== true) usable.forEach(make);
await tryAll(usable);
