import { requireOk, until } from '@holdfast/launcher';
import { expect, it } from 'vitest';
import { START_MS } from '../../framework/launched-cluster.ts';
import { ServerProcesses } from '../../framework/server-processes.ts';

it('a node that joins a cluster logs no error', async () => {
  await using processes = new ServerProcesses();
  const first = await processes.startNode(1);
  await until('the first node is ready', START_MS, () => requireOk(`${first.http}/readyz`));
  const settings = { HOLDFAST_MEMBERS: `1=${first.address}`, HOLDFAST_SEEDS: first.address };
  const second = await processes.startNode(2, settings);
  await until('the second node is ready', START_MS, () => requireOk(`${second.http}/readyz`));
  expect(processes.log.filter((line) => line.includes('"level":"error"'))).toEqual([]);
  expect(processes.log.join('\n')).toContain('"level":"info"');
});
