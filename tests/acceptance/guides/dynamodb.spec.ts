import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { ROOT, sharedProcess } from '../../framework/launched-cluster.ts';
import { command } from '../../framework/command.ts';
import { findExamples, type PageExample } from '../../framework/page-examples.ts';

it('runs the examples of the guide with the variables of `holdfast dynamodb env`, and finds its item with SQL', async () => {
  const cluster = await sharedProcess();
  const page = readFileSync(join(ROOT, 'docs/coming-from/dynamodb.md'), 'utf8');
  const [alone, withS3] = findExamples(page, 'ts');
  const environment = { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey };
  const run = async ({ code, output }: PageExample, options: readonly string[], env = {}): Promise<void> => {
    const { out: exports } = await command(['dynamodb', 'env', ...options], environment);
    const script = `${exports}\nexec "$0" --input-type=module -e "$1"`;
    const { stdout } = await promisify(execFile)('/bin/sh', ['-c', script, process.execPath, code], {
      cwd: ROOT,
      env,
    });
    expect(stdout.trim()).toBe(output.trim());
  };
  await run(alone, []);

  const signatures: unknown[] = [];
  const s3 = createServer((request, response) => {
    signatures.push(request.headers.authorization);
    request.resume().on('end', () => response.end());
  });
  onTestFinished(() => s3.close().closeAllConnections());
  await once(s3.listen(0, '127.0.0.1'), 'listening');
  await run(withS3, ['--prefix', 'DB_'], {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(s3.address() as AddressInfo).port}`,
    AWS_REGION: 'eu-west-1',
    AWS_ACCESS_KEY_ID: 'of-amazon',
    AWS_SECRET_ACCESS_KEY: 'secret',
  });
  expect(signatures).toEqual([expect.stringContaining('Credential=of-amazon/')]);

  const [, statement] = /holdfast query "(.+)"/.exec(page) ?? [];
  expect((await command(['query', statement], environment)).out).toMatch(/home\W+1/);
});
