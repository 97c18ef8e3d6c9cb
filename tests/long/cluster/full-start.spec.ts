import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { FOUNDERS, nodeName, until } from '@holdfast/launcher';
import { it, expect } from 'vitest';
import { BUNDLES, LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { mayMount, mountSmallDisks } from '../../framework/small-disks.ts';

it('nodes start on completely full disks, and serve reads and deletions', async ({ skip }) => {
  skip(!mayMount(), 'needs the right to mount: run it as root, or under `unshare -rm`');
  await using cluster = await LaunchedCluster.start({
    prepare: (directory) => mountSmallDisks(directory, FOUNDERS.map(nodeName), 96),
  });
  const { http, nodes, directory } = cluster;
  expect((await http.put('key', 'value')).status).toBe(200);
  await cluster.replace(nodes[0], BUNDLES, { HOLDFAST_ENCRYPTION_KEY: 'ab'.repeat(32) });
  const reserves = nodes.map((name) => join(directory, name, 'tree', 'RESERVE'));
  await until('each node has its reserve', WAIT_MS_MAX, () =>
    Promise.resolve(reserves.every((path) => existsSync(path))),
  );

  // After an orderly stop, the lock file has no block.
  for (const [i, name] of nodes.entries()) await cluster.end(name, i === 1 ? 'SIGTERM' : 'SIGKILL');
  for (const name of nodes)
    spawnSync('dd', ['if=/dev/zero', `of=${join(directory, name, 'other')}`, 'bs=4096']);
  await cluster.restart(...nodes);

  expect(reserves.filter((path) => existsSync(path))).toEqual([]);
  await until('the key is readable', WAIT_MS_MAX, async () => (await http.get('key')).status === 200);
  expect((await http.delete('key')).status).toBe(200);
  expect((await http.get('key')).status).toBe(404);

  // Now there is no reserve to give up.
  for (const [i, name] of nodes.entries()) await cluster.end(name, i === 2 ? 'SIGKILL' : 'SIGTERM');
  for (const name of nodes)
    spawnSync('dd', ['if=/dev/zero', `of=${join(directory, name, 'another')}`, 'bs=4096']);
  await cluster.restart(...nodes);
  await until('the key is missing', WAIT_MS_MAX, async () => (await http.get('key')).status === 404);
});
