import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { describeRelease, packWithRepository } from '../../../tools/release/pack.ts';
import { type ScriptRun, StandIns } from '../../framework/stand-ins.ts';
import { skipIf } from '../../framework/skip-if.ts';

const ROOT = join(import.meta.dirname, '..', '..', '..');
const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
  readonly version: string;
};
const HELM = spawnSync('sh', ['-c', 'command -v helm'], { encoding: 'utf8' }).stdout.trim();

/** What `npm run release -- packages` leaves, in `packages/`. Returns the archives for npm. */
function writePackages({ directory }: StandIns): readonly [string, string] {
  const packages = join(directory, 'packages');
  const archives = [join(packages, 'z-client.tgz'), join(packages, 'a-adapter.tgz')] as const;
  mkdirSync(packages);
  const all = [...archives, join(packages, 'python.whl'), join(packages, 'python.tar.gz')];
  for (const path of all) writeFileSync(path, path);
  describeRelease(packages, all, { version, revision: 'abc', protocol: { min: 1, max: 1 } });
  return archives;
}

it('packages, chart and changelog are ready for the tag of this version, and for no other', () => {
  using standIns = new StandIns({});
  const ready = standIns.run('tools/release/version.ts', [`v${version}`]);
  expect(ready).toMatchObject({ status: 0, stdout: `version=${version}\n` });
  const other = standIns.run('tools/release/version.ts', ['v999.0.0']);
  expect(other).toMatchObject({ status: 1, stdout: '' });
  expect(other.stderr).toContain('appVersion of the chart is not 999.0.0');
});

it('packages name the repository of the workflow, which npm requires for their provenance', () => {
  using standIns = new StandIns({});
  const client = join(ROOT, 'packages', 'client');
  const committed = readFileSync(join(client, 'package.json'), 'utf8');
  const [archive] = packWithRepository(standIns.directory, 'Example/holdfast', [client]);
  const packed = execFileSync('tar', ['-xzOf', archive, 'package/package.json'], { encoding: 'utf8' });
  expect(JSON.parse(packed)).toMatchObject({
    repository: { url: 'git+https://github.com/Example/holdfast.git' },
  });
  expect(readFileSync(join(client, 'package.json'), 'utf8')).toBe(committed);
});

it('packages are published in the order of the release, and none when one is damaged', () => {
  using standIns = new StandIns({ npm: '' });
  const archives = writePackages(standIns);
  const publish = (): ScriptRun =>
    standIns.run('tools/release/publish.ts', [join(standIns.directory, 'packages')]);
  expect(publish()).toMatchObject({
    status: 0,
    calls: archives.map((path) => `npm publish ${path} --provenance`),
  });
  expect(readdirSync(join(standIns.directory, 'packages-pypi'))).toEqual(['python.tar.gz', 'python.whl']);
  writeFileSync(archives[1], 'damaged');
  expect(publish()).toMatchObject({ status: 1, calls: [] });
});

describe('the page of a release', () => {
  const programs = {
    helm: `case $1 in package) exec '${HELM}' "$@";; registry) cat > password;; push) test -f "$2";; esac`,
    gh: '',
  };

  function makePage(standIns: StandIns, tag: string): ScriptRun {
    writePackages(standIns);
    mkdirSync(join(standIns.directory, 'evidence'));
    writeFileSync(join(standIns.directory, 'evidence', 'evidence.md'), '## Evidence\n');
    const variables = { GH_TOKEN: 'token', GITHUB_ACTOR: 'ada', GITHUB_REPOSITORY_OWNER: 'Example' };
    return standIns.run('tools/release/page.ts', [tag, '.'], variables);
  }

  it(
    'has notes, evidence and packages, after the chart is published',
    skipIf(HELM === '', 'needs helm'),
    () => {
      using standIns = new StandIns(programs);
      const { status, stderr, calls } = makePage(standIns, `v${version}`);
      expect(status, stderr).toBe(0);
      expect(calls.slice(1)).toEqual([
        'helm registry login ghcr.io --username ada --password-stdin',
        `helm push holdfast-${version}.tgz oci://ghcr.io/example/charts`,
        `gh release create v${version} --verify-tag --notes-file notes.md evidence.tgz ` +
          'packages/SHA256SUMS packages/a-adapter.tgz packages/python.tar.gz packages/python.whl packages/release.json packages/z-client.tgz',
      ]);
      const read = (name: string): string => readFileSync(join(standIns.directory, name), 'utf8');
      const list = (name: string): string =>
        execFileSync('tar', ['-tzf', name], { cwd: standIns.directory, encoding: 'utf8' });
      expect(read('password')).toBe('token');
      expect(read('notes.md')).toMatch(/^### [^]+\n\n## Evidence\n$/m);
      expect(list('evidence.tgz')).toContain('evidence/evidence.md');
      expect(list(`holdfast-${version}.tgz`)).toContain('holdfast/templates/data-node.yaml');
    },
  );

  it('publishes nothing for a version without notes', () => {
    using standIns = new StandIns(programs);
    const { status, stderr, calls } = makePage(standIns, 'v999.0.0');
    expect({ status, calls }).toEqual({ status: 1, calls: [] });
    expect(stderr).toContain('CHANGELOG.md has no section for 999.0.0');
  });
});
