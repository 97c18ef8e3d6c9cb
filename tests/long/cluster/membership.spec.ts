import { requireOk, until } from '@holdfast/launcher';
import { expect, it } from 'vitest';
import { WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { Load } from '../../framework/load.ts';
import { clusterCommand as cluster, ServerProcesses } from '../../framework/server-processes.ts';

it('grows from one node to three to five and shrinks to three, under load, and loses nothing', async () => {
  await using processes = new ServerProcesses();
  const first = await processes.startNode(1);
  await until('the first node is ready', WAIT_MS_MAX, () => requireOk(`${first.http}/readyz`));
  const seed = `holdfast://${first.address}`;
  await using load = await Load.start(seed);
  const joiners = [];
  for (const id of [2, 3, 4, 5]) {
    const node = await processes.startNode(id, { HOLDFAST_JOIN: 'true' });
    joiners.push(node);
    const members = await cluster(seed, 'add', String(id), node.address);
    expect(members.map((member) => `${member.id} ${member.state}`)).toContain(`${id} voter`);
  }
  const [, , fourth] = joiners;
  const others = `holdfast://${joiners.map(({ address }) => address).join(',')}`;
  load.cluster.nodesUrl = others;
  // The first node leads everything; the fourth is dead.
  fourth.child.signal('SIGKILL');
  await cluster(others, 'remove', '1');
  const members = await cluster(others, 'remove', '4');
  expect(members.map(({ id, state }) => `${id} ${state}`)).toEqual(['2 voter', '3 voter', '5 voter']);
  await until('the removed node has ended', WAIT_MS_MAX, () => !first.child.running);
  await load.awaitWrites(100);
  await load.check();
  expect(load.writes).toBeGreaterThan(200);
});
