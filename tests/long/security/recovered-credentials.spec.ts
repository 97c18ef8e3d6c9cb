import { join } from 'node:path';
import { expect, it } from 'vitest';
import { command } from '../../framework/command.ts';
import { LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';

it('accepts no API key after a recovery until an administrator has repeated the lost revocations', async () => {
  await using cluster = await LaunchedCluster.start();
  const holdfast = (...args: readonly string[]) =>
    command(args, {
      HOLDFAST_URL: cluster.gatewayUrl,
      HOLDFAST_ADMIN: cluster.adminUrl,
      HOLDFAST_TOKEN: cluster.rootKey,
    });
  const eventually = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: WAIT_MS_MAX });
  const db = await cluster.connect('http://');
  const create = () =>
    db.access.createKey({ tenant: 'shop', grants: [{ role: 'read', keyspace: 'default' }] });
  const [leaked, kept] = [await create(), await create()];
  await db.keyspace('default').set('a', 1);
  await holdfast('dynamodb', 'env', '--token', kept.key);
  const [survivor, ...lost] = cluster.nodes;
  // The survivor has both keys once it is a part of the only majority.
  await cluster.end(lost[0], 'SIGTERM');
  await eventually(() =>
    create().then(
      () => true,
      () => false,
    ),
  ).toBe(true);
  await cluster.restart(lost[0]);
  await cluster.end(survivor, 'SIGTERM');
  await eventually(() =>
    db.access.revokeKey(leaked.id).then(
      ({ state }) => state,
      () => 'active',
    ),
  ).toBe('revoked');
  for (const node of lost) await cluster.end(node, 'SIGKILL');
  expect(await holdfast('cluster', 'recover', '--yes', join(cluster.directory, survivor))).toMatchObject({
    code: 0,
  });

  // This gateway has never seen the revocation, and is asked from before the node starts.
  const starting = cluster.restart(survivor);
  const gateway = await cluster.addGateway();
  const get = async ({ key }: { key: string }) => {
    const response = await fetch(`${gateway.url}/v1/keyspaces/default/keys/a`, {
      headers: { authorization: `Bearer ${key}` },
    });
    return `${response.status} ${await response.text()}`;
  };
  const answers = new Set<string>();
  await eventually(async () => {
    const answer = await get(leaked);
    answers.add(answer.slice(0, 3));
    return answer;
  }).toContain('holdfast api-key resume');
  await starting;
  expect([...answers]).toEqual(['503']);
  expect(await get(kept)).toContain('holdfast api-key resume');
  const findings = async () => JSON.stringify(await holdfast('doctor'));
  await eventually(findings).toContain('API keys are suspended');

  expect((await holdfast('api-key', 'list')).out).toMatch(new RegExp(`${kept.id} .* suspended `));
  expect(await db.access.listDynamoDbCredentials()).toHaveLength(1);
  await db.access.revokeKey(leaked.id);
  expect((await holdfast('api-key', 'resume')).out).toBe('resumed\n');
  await eventually(() => get(kept)).toBe('200 1');
  expect(await get(leaked)).toMatch(/^401/);
  expect(await db.access.resumeKeys()).toBe(false);
  expect((await holdfast('audit', 'list', '--action', 'api_key.resume')).out).toContain('root');
  await eventually(findings).not.toContain('API keys are suspended');

  // Now it is a cluster of one node, which loses no member.
  await eventually(async () => (await db.cluster.members()).length).toBe(1);
  await cluster.end(survivor, 'SIGTERM');
  expect((await holdfast('cluster', 'recover', '--yes', join(cluster.directory, survivor))).code).toBe(0);
  await cluster.restart(survivor);
  await eventually(() => get(kept)).toContain('holdfast api-key resume');
});
