import { requireOk, until } from '@holdfast/launcher';
import { expect, it } from 'vitest';
import { WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { Http } from '../../framework/http.ts';
import { Load } from '../../framework/load.ts';
import {
  clusterCommand as cluster,
  ServerProcesses,
  type RunningNode,
} from '../../framework/server-processes.ts';

const SETTINGS = { HOLDFAST_REPLACE_AFTER_MS: '2000' };
const ROOT_KEY = 'root_'.padEnd(48, 'k');
/** All ranges but `meta`, which every node has. */
const RANGES = [2, 3, 4, 5, 6];

interface Status {
  readonly ranges: readonly { readonly id: number; readonly role: string }[];
}

/** The nodes with a replica of each range, and how many ranges each node leads. */
async function poll(
  nodes: readonly RunningNode[],
): Promise<{ holders: number[]; leads: Map<number, number> }> {
  const holders = RANGES.map(() => 0);
  const leads = new Map<number, number>();
  for (const { id, http } of nodes) {
    const { ranges } = (await (await fetch(`${http}/status`)).json()) as Status;
    for (const range of ranges) if (range.id > 1) holders[RANGES.indexOf(range.id)]++;
    leads.set(id, ranges.filter(({ role }) => role === 'leader').length);
  }
  return { holders, leads };
}

it('keeps three replicas on five nodes while nodes join, are drained, killed and removed under load', async () => {
  await using processes = new ServerProcesses();
  const first = await processes.startNode(1);
  await until('the first node is ready', WAIT_MS_MAX, () => requireOk(`${first.http}/readyz`));
  // One address is enough, and each node adds itself.
  const joins = { ...SETTINGS, HOLDFAST_SEEDS: first.address };
  const nodes = [first];
  for (const id of [2, 3, 4, 5]) {
    const node = await processes.startNode(id, joins);
    await until(`node ${id} is ready`, 2 * WAIT_MS_MAX, () => requireOk(`${node.http}/readyz`));
    nodes.push(node);
  }
  const url = `holdfast://${nodes.map(({ address }) => address).join(',')}`;
  await using load = await Load.start(url);
  const gateway = await processes.startApp('gateway', {
    HOLDFAST_SEEDS: first.address,
    HOLDFAST_ROOT_KEY: ROOT_KEY,
  });
  await using plainLoad = await Load.start(url, { http: new Http(gateway.url, ROOT_KEY) });
  const isPlaced = async (among: readonly RunningNode[]): Promise<boolean> =>
    (await poll(among)).holders.every((count) => count === 3);
  await until('each range has three replicas', 2 * WAIT_MS_MAX, () => isPlaced(nodes));

  const { leads } = await poll(nodes);
  const [[busiest]] = [...leads].sort(([, a], [, b]) => b - a);
  await cluster(url, 'drain', String(busiest));
  // A range that is being moved can choose it once more, for a second.
  let polls = 0;
  await until('a drained node leads nothing', WAIT_MS_MAX, async () => {
    polls = (await poll(nodes)).leads.get(busiest) === 0 ? polls + 1 : 0;
    return polls >= 5;
  });
  expect(load.errors).toEqual([]);

  // The drained node can be killed without an effect on clients.
  const victim = nodes.find(({ id }) => id === busiest)!;
  victim.child.signal('SIGKILL');
  const rest = nodes.filter((node) => node !== victim);
  await until('its replicas are replaced', 3 * WAIT_MS_MAX, () => isPlaced(rest));
  await cluster(url, 'decommission', String(busiest));
  expect(load.errors).toEqual([]);

  // The death of a leader comes without a warning, and a new node takes its place.
  const [[leader]] = [...(await poll(rest)).leads].sort(([, a], [, b]) => b - a);
  rest.find(({ id }) => id === leader)!.child.signal('SIGKILL');
  const left = rest.filter(({ id }) => id !== leader);
  const added = await processes.startNode(6, { ...SETTINGS, HOLDFAST_SEEDS: left[0]!.address });
  await until('the new node is ready', 2 * WAIT_MS_MAX, () => requireOk(`${added.http}/readyz`));
  await until('its replicas are replaced, too', 3 * WAIT_MS_MAX, () => isPlaced([...left, added]));
  await load.awaitWrites(100);
  await plainLoad.stop();
  await load.check();
  await plainLoad.check();
  expect(load.errors).toEqual([]);
});
