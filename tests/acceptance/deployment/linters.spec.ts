import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ROOT } from '../../../tools/root.ts';
import { isInstalled } from '../../framework/is-installed.ts';

it.for([
  ['hadolint', 'infra/docker/Dockerfile'],
  ['actionlint', '.github/workflows/*.yml'],
])('%s accepts %s', ([linter, pattern], { skip }) => {
  skip(!isInstalled(linter), `needs ${linter}`);
  const files = globSync(pattern, { cwd: ROOT });
  const { status, stdout } = spawnSync(linter, files, { cwd: ROOT, encoding: 'utf8', timeout: 150_000 });
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
});
