/**
 * `npm run release`: a release of this commit in `.holdfast/release`. It has the packages with their checksums,
 * `notes.md` with the changelog of the version and the results of a short run of the checks, and their output in
 * `evidence/`. Fails when the versions disagree or a check fails. Nothing is published.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../root.ts';
import { evidencePage, gather, listChecks, SHORT } from './evidence.ts';
import { extractNotes } from './notes.ts';
import type { Release } from './pack.ts';

const DIRECTORY = join(ROOT, '.holdfast', 'release');
const SCOPE =
  'These checks were short. `npm run release -- evidence <directory>` runs those that a published release must pass.';

function runStep(file: string, ...args: readonly string[]): void {
  execFileSync(process.execPath, [...process.execArgv, join(import.meta.dirname, file), ...args], {
    stdio: 'inherit',
  });
}

const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Pick<Release, 'version'>;
runStep('version.ts', `v${version}`);
runStep('pack.ts');
console.log('Running the checks, which takes a few minutes.');
const results = await gather(listChecks(SHORT), join(DIRECTORY, 'evidence'));
const notes = extractNotes(readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8'), version);
writeFileSync(
  join(DIRECTORY, 'notes.md'),
  `# Holdfast ${version}\n\n${notes}\n\n${evidencePage(results)}\n${SCOPE}\n`,
);
for (const { passed, title } of results) console.log(`${passed ? 'passed' : 'FAILED'}  ${title}`);
process.exitCode = results.every(({ passed }) => passed) ? 0 : 1;
