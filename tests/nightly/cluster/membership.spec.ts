import { connect } from '@holdfast/client/node';
import { answersOk, until } from '@holdfast/launcher';
import { expect, it } from 'vitest';
import { AcknowledgedWrites } from '../../framework/acknowledged-writes.ts';
import { WAIT_MS_MAX } from '../../framework/cluster.ts';
import { CLUSTER_ID, clusterCommand as cluster, ServerProcesses } from '../../framework/server-processes.ts';

it(
  'grows from one node to three to five and shrinks to three, under load, and loses nothing',
  { timeout: 240_000 },
  async () => {
    await using processes = new ServerProcesses();
    const first = await processes.startNode(1);
    await until('the first node is ready', WAIT_MS_MAX, () => answersOk(`${first.http}/readyz`));
    const seed = `holdfast://${first.address}`;
    await using db = await connect(seed, { clusterId: CLUSTER_ID });
    const load = new AcknowledgedWrites(db);
    const joiners = [];
    for (const id of [2, 3, 4, 5]) {
      const node = await processes.startNode(id, { HOLDFAST_JOIN: 'true' });
      joiners.push(node);
      const members = await cluster(seed, 'add', String(id), node.address);
      expect(members.map((member) => `${member.id} ${member.state}`)).toContain(`${id} voter`);
    }
    const [, , fourth] = joiners;
    const others = `holdfast://${joiners.map(({ address }) => address).join(',')}`;
    // The first node leads everything; the fourth is dead.
    fourth.child.signal('SIGKILL');
    await cluster(others, 'remove', '1');
    const members = await cluster(others, 'remove', '4');
    expect(members.map(({ id, state }) => `${id} ${state}`)).toEqual(['2 voter', '3 voter', '5 voter']);
    await until('the removed node has ended', WAIT_MS_MAX, () => !first.child.running);
    const before = load.acknowledged.length;
    await until('writes go on', WAIT_MS_MAX, () => load.acknowledged.length > before + 100);
    await load.stop();
    expect(await load.lost()).toEqual([]);
    expect(load.acknowledged.length).toBeGreaterThan(200);
  },
);
