import { execFileSync } from 'node:child_process';
import { expect, onTestFinished } from 'vitest';
import { command } from './command.ts';
import { isInstalled } from './is-installed.ts';
import { LaunchedCluster } from './launched-cluster.ts';
import { skipIf } from './skip-if.ts';
import { startRedis } from './queue-servers.ts';

const CLIENT = ['redis-cli', 'valkey-cli'].find(isInstalled) ?? '';
export const NEEDS_REDIS = skipIf(CLIENT === '', 'needs Redis or Valkey');

/**
 * Runs the queue of a deployment as a local process, and requires that a job passes through it.
 * @param serverArgs the arguments of the server in the deployment
 * @param queueUrl the setting of the admin app, in which only the host and the port are replaced
 * @param jobArgs the arguments of a `holdfast` command that runs a job
 */
export async function expectJobThroughQueue(
  serverArgs: readonly string[],
  queueUrl: string,
  jobArgs: readonly string[],
): Promise<void> {
  const server = await startRedis(serverArgs);
  if ('missing' in server) throw new Error(server.missing);
  onTestFinished(() => server.stop());
  const url = new URL(queueUrl);
  url.host = new URL(server.url).host;
  await using cluster = await LaunchedCluster.start({
    isSingle: true,
    nodeSettings: { HOLDFAST_QUEUE_URL: url.href },
  });
  const variables = {
    HOLDFAST_URL: cluster.gatewayUrl,
    HOLDFAST_ADMIN: cluster.adminUrl,
    HOLDFAST_TOKEN: cluster.rootKey,
  };
  const { code, err } = await command(jobArgs, variables);
  expect(code, err).toBe(0);

  const ask = (...args: readonly string[]): string =>
    execFileSync(CLIENT, ['-p', url.port, '--no-auth-warning', ...args], { encoding: 'utf8' }).trim();
  const login = url.password === '' ? [] : ['-a', url.password];
  expect(ask('ping')).toMatch(url.password === '' ? 'PONG' : 'NOAUTH');
  expect(ask(...login, 'xrange', ask(...login, 'keys', 'bull:*:events'), '-', '+')).toContain('active');
}
