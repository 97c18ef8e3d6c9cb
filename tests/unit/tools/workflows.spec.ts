import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { checkVersions } from '../../../packages/check-versions.ts';

const ROOT = join(import.meta.dirname, '..', '..', '..');
const workflows = globSync('.github/workflows/*.yml', { cwd: ROOT });

describe('the workflows', () => {
  it.each(workflows)('%s leaves logic to scripts: every step is one command', (path) => {
    const { jobs } = parse(readFileSync(join(ROOT, path), 'utf8')) as {
      readonly jobs: Readonly<Record<string, { readonly steps?: readonly { readonly run?: string }[] }>>;
    };
    const commands = Object.values(jobs).flatMap(({ steps = [] }) => steps.flatMap(({ run }) => run ?? []));
    expect(commands).not.toEqual([]);
    expect(commands.filter((command) => /[\n;|&]/.test(command))).toEqual([]);
  });

  it.each(workflows)('%s pins its actions by commit, because a tag can be moved or deleted', (path) => {
    const actions = readFileSync(join(ROOT, path), 'utf8').match(/(?<=uses: )[^.]\S+/g) ?? [];
    expect(actions.filter((action) => !/@[0-9a-f]{40}$/.test(action))).toEqual([]);
  });

  it.each(workflows)('%s runs scripts that exist', (path) => {
    const text = readFileSync(join(ROOT, path), 'utf8');
    const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
      readonly scripts: Readonly<Record<string, string>>;
    };
    const named = [...text.matchAll(/npm run ([\w:-]+)/g)].map(([, name = '']) => name);
    expect(named.filter((name) => !Object.hasOwn(scripts, name))).toEqual([]);
    const files = [...text.matchAll(/(?:node|bash) ([\w./-]+)/g)].map(([, file = '']) => file);
    expect(files.filter((file) => !existsSync(join(ROOT, file)))).toEqual([]);
    expect(named.length + files.length).toBeGreaterThan(0);
  });
});

it('a release has the version of its tag in every package', () => {
  const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    readonly version: string;
  };
  expect(checkVersions(`v${version}`)).toEqual([]);
  expect(checkVersions('v999.0.0')).toContain(`@holdfast/client is ${version}, the tag is v999.0.0`);
});
