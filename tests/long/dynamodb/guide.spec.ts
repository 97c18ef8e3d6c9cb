import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { ROOT, sharedProcess } from '../../framework/launched-cluster.ts';
import { command } from '../../framework/command.ts';
import { findExamples } from '../../framework/page-examples.ts';

it('runs the example of the guide with the variables of `holdfast dynamodb env`, and finds its item with SQL', async () => {
  const cluster = await sharedProcess();
  const page = readFileSync(join(ROOT, 'docs/coming-from/dynamodb.md'), 'utf8');
  const [{ code, output }] = findExamples(page, 'ts');
  const environment = { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey };
  const { out: exports } = await command(['dynamodb', 'env'], environment);
  const script = `${exports}\nexec "$0" --input-type=module -e "$1"`;
  const { stdout } = await promisify(execFile)('/bin/sh', ['-c', script, process.execPath, code], {
    cwd: ROOT,
    env: {},
  });
  expect(stdout.trim()).toBe(output.trim());
  const [, statement] = /holdfast query "(.+)"/.exec(page) ?? [];
  expect((await command(['query', statement], environment)).out).toMatch(/home\W+1/);
});
