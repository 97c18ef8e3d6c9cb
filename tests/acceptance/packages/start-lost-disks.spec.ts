import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { decodeMembership, MEMBERSHIP_KEY, MEMBERSHIP_KEYSPACE } from '@holdfast/catalog';
import type { KeyspaceId } from '@holdfast/io';
import { until } from '@holdfast/launcher';
import { OpKind } from '@holdfast/wire';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { CLUSTER, NpmStart, START } from '../../framework/npm-start.ts';
import { connectToNodes } from '../../framework/patient-client.ts';

let npm: NpmStart;
beforeAll(async () => {
  npm = await NpmStart.ready();
  // A new cluster can be ready before it has recorded the ids of its disks, without which it cannot notice the loss of one.
  await using db = await connectToNodes(`holdfast://127.0.0.1:${npm.environment['HOLDFAST_NODE_1_PORT']}`, {
    token: npm.rootKey,
  });
  await until('the disks are recorded', WAIT_MS_MAX, async () => {
    const { value } = await db.execute({
      kind: OpKind.get,
      keyspace: MEMBERSHIP_KEYSPACE as KeyspaceId,
      key: MEMBERSHIP_KEY,
    });
    return decodeMembership(value).nodes.every(({ diskId }) => diskId !== 0);
  });
});
afterAll(() => npm[Symbol.asyncDispose]());

describe('npm start after the loss of disks', () => {
  it('works without a node that has lost its disk, says so, and puts a new one in its place', async () => {
    const stop = async (): Promise<void> => {
      expect(await npm.interrupt()).toEqual({ code: 0, signal: null });
    };
    await stop();
    rmSync(join(npm.directory, 'node-3'), { recursive: true });
    await npm.start().says('Holdfast is ready');
    await npm.script.says('npm start -- --replace 3');
    expect(npm.script.output).toContain('Holdfast is ready without node-3');
    expect(npm.script.output).toContain('known with another data directory');
    expect(npm.script.output).not.toContain('stopping the rest');
    const url = `${npm.gatewayUrl}/v1/keyspaces/default/keys/two-of-three`;
    const headers = { authorization: `Bearer ${npm.rootKey}` };
    expect((await fetch(url, { method: 'PUT', body: 'kept', headers })).status).toBe(200);
    const back = await npm.run(CLUSTER, 'start', '3');
    expect(back).toEqual({ ending: 'exit code 1', output: 'node-3 has ended again; npm start says why\n' });

    await stop();
    await npm.start('--replace', '3').says('Holdfast is ready');
    // The status can show the new node as down for a moment.
    await expect
      .poll(async () => (await npm.status()).nodes.map(({ id, state }) => [id, state]), {
        timeout: WAIT_MS_MAX,
      })
      .toEqual([1, 2, 4].map((id) => [id, 'serving']));
    const { ranges } = await npm.status();
    expect(ranges.every(({ leader }) => leader !== null)).toBe(true);
    expect(await (await fetch(url, { headers })).text()).toBe('kept');
    // The new one has a vote: without it and one of the others nothing would be acknowledged.
    await npm.run(CLUSTER, 'kill', '1');
    await npm.script.says('node-1 ended: signal SIGKILL');
    await until(
      'a write is acknowledged',
      WAIT_MS_MAX,
      async () => (await fetch(url, { method: 'PUT', body: 'again', headers })).ok,
    );
  });

  it('stops with an explanation when a majority of the nodes has lost its disk', async () => {
    await npm.interrupt();
    for (const id of [1, 4]) rmSync(join(npm.directory, `node-${id}`), { recursive: true });
    expect(await npm.start().ended).toEqual({ code: 1, signal: null });
    expect(npm.script.output).toContain('2 of 3 data nodes are missing');
    expect(npm.script.output).toMatch(/info +starting/);
    expect(npm.script.output).not.toContain('Holdfast is ready');
    expect((await npm.run(START, '--replace', '3')).output).toContain('there is no node 3');
    rmSync(join(npm.directory, 'node-2'), { recursive: true });
    expect((await npm.run(START, '--replace', '1')).output).toContain('node 2 has no data');
  });
});
