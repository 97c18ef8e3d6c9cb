/**
 * `node tools/release/page.ts v1.2.3 <directory>`: publishes the chart, and creates the page of a release with its
 * notes, evidence and packages. The directory has `evidence/` (`npm run release -- evidence`) and `packages/`
 * (`npm run release -- packages`). Needs helm, gh, `GH_TOKEN`, `GITHUB_ACTOR` and `GITHUB_REPOSITORY_OWNER`.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { extractNotes } from './notes.ts';

const ROOT = dirname(dirname(import.meta.dirname));
const CHART = join(ROOT, 'infra', 'helm', 'holdfast');
const REGISTRY = 'ghcr.io';
const PROGRAM_MS_MAX = 5 * 60_000;

const [tag, directory] = process.argv.slice(2);
if (tag === undefined || directory === undefined) throw new Error('page.ts <tag> <directory>');

function variable(name: string): string {
  const value = process.env[name] ?? '';
  if (value === '') throw new Error(`${name} is not set`);
  return value;
}

function run(program: string, args: readonly string[], input?: string): void {
  execFileSync(program, args, {
    cwd: directory,
    stdio: [input === undefined ? 'ignore' : 'pipe', 'inherit', 'inherit'],
    timeout: PROGRAM_MS_MAX,
    ...(input !== undefined && { input }),
  });
}

// All files are made before anything is published.
const version = tag.replace(/^v/, '');
const notes = extractNotes(readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8'), version);
const evidence = readFileSync(join(directory, 'evidence', 'evidence.md'), 'utf8');
const packages = readdirSync(join(directory, 'packages')).map((name) => join('packages', name));
// Names of OCI repositories have no capital letters; those of accounts can.
const charts = `oci://${REGISTRY}/${variable('GITHUB_REPOSITORY_OWNER').toLowerCase()}/charts`;
writeFileSync(join(directory, 'notes.md'), `${notes}\n\n${evidence}`);
run('tar', ['-czf', 'evidence.tgz', 'evidence']);
run('helm', ['package', CHART, '--version', version, '--app-version', version]);

const login = ['registry', 'login', REGISTRY, '--username', variable('GITHUB_ACTOR'), '--password-stdin'];
run('helm', login, variable('GH_TOKEN'));
run('helm', ['push', `holdfast-${version}.tgz`, charts]);
run('gh', [
  'release',
  'create',
  tag,
  '--verify-tag',
  '--notes-file',
  'notes.md',
  'evidence.tgz',
  ...packages,
]);
