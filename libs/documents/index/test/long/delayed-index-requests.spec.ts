import { encodeIndexRequest, type IndexRequest } from '@holdfast/catalog';
import { OpKind } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { beforeEach, expect, it } from 'vitest';

const KEY = 'row';
const DEFINE_FIRST: IndexRequest = {
  do: 'define',
  id: 1,
  name: 'by-n',
  compiled: { fields: [{ path: ['n'], descending: false }] },
};

let world: SimulatedCluster;
let client: DirectClient;

/** Sends a request to the range of the row, as a client that has been paused would. */
function send(request: IndexRequest): Promise<unknown> {
  const value = encodeIndexRequest(request);
  return world.settle(client.execute({ kind: OpKind.index, keyspace: 'default', key: utf8(KEY), value }));
}

async function findRows(): Promise<readonly string[]> {
  await world.pass(5_000);
  const page = client.statements.page({ text: 'SELECT _key FROM default WHERE n = 1', parameters: [] });
  return (await world.settle(page)).rows;
}

beforeEach(async () => {
  world = new SimulatedCluster().startAll();
  client = world.connect(0);
  await world.pass(2_000);
  await world.settle(client.keyspace('default').set(KEY, { n: 1 }));
});

it.each(['as it is', 'after a split', 'after a merge'])(
  'a dropped index does not return: %s',
  async (when) => {
    if (when === 'after a merge') await world.settle(client.cluster.split('default', 'rock'));
    await world.settle(client.indexes.create('default', 'by-n', ['n']));
    expect(await findRows()).toHaveLength(1);
    await world.settle(client.indexes.delete('default', 'by-n'));
    await world.pass(5_000);
    if (when === 'after a split') await world.settle(client.cluster.split('default', 'rock'));
    if (when === 'after a merge') await world.settle(client.cluster.merge('default', 'rock'));

    const [delayed] = await Promise.allSettled([send(DEFINE_FIRST)]);
    expect(await findRows()).toHaveLength(1);
    expect(delayed).toMatchObject({ reason: { code: 'HF_INDEX_EXISTS', outcome: 'not_applied' } });
  },
);

it('a definition that its drop has overtaken is refused', async () => {
  await send({ do: 'drop', id: 1 });
  await expect(send(DEFINE_FIRST)).rejects.toMatchObject({ code: 'HF_INDEX_EXISTS' });
});

it.each([false, true])(
  'an index that the drop of a later one has overtaken is built: unique %s',
  async (unique) => {
    await send({ do: 'drop', id: 2 });
    await world.settle(client.indexes.create('default', 'by-n', ['n'], { unique }));
    expect(await findRows()).toHaveLength(1);
    expect(await world.settle(client.indexes.list('default'))).toMatchObject([
      { name: 'by-n', state: 'ready' },
    ]);
    expect(await world.settle(client.indexes.verify('default', 'by-n'))).toMatchObject({
      rows: 1,
      missing: [],
    });
  },
);
