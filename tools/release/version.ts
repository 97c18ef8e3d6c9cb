/**
 * `node tools/release/version.ts v1.2.3`: prints `version=1.2.3`, an output for the release workflow. Fails unless every
 * published package and the chart have this version, and the changelog has a section for it.
 */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { checkVersions } from '../../packages/check-versions.ts';
import { extractNotes } from './notes.ts';

const ROOT = dirname(dirname(import.meta.dirname));

const [tag = ''] = process.argv.slice(2);
const version = tag.replace(/^v/, '');
const chart = readFileSync(join(ROOT, 'infra', 'helm', 'holdfast', 'Chart.yaml'), 'utf8').split('\n');
const python = readFileSync(join(ROOT, 'sdks', 'python', 'pyproject.toml'), 'utf8').split('\n');
const problems = [
  ...checkVersions(tag),
  ...(python.includes(`version = "${version}"`) ? [] : [`the Python client is not ${version}`]),
  ...['version', 'appVersion']
    .filter((field) => !chart.includes(`${field}: ${version}`))
    .map((field) => `${field} of the chart is not ${version}`),
];
if (problems.length > 0) throw new Error(problems.join('\n'));
extractNotes(readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8'), version);
console.log(`version=${version}`);
