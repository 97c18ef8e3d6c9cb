import { SimulatedCluster } from '@holdfast/sim';
import { beforeEach, expect, it } from 'vitest';
import { Tables } from '../../testing/tables.ts';

let world: SimulatedCluster;
let tables: Tables;
let StreamArn: string;
let readSeconds: () => number;

beforeEach(async () => {
  world = new SimulatedCluster({ nodes: 1 }).startAll();
  const client = world.connect(0);
  tables = new Tables(world, client);
  readSeconds = () => client.world.clock.wallMs() / 1000;
  const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' };
  StreamArn = (await tables.create({ id: 'S' }, { StreamSpecification })).TableDescription.LatestStreamArn;
});

/** @returns the sequence number of its record */
async function put(id: string): Promise<string> {
  const iterator = await tables.openShard(StreamArn, 'LATEST');
  await tables.send('PutItem', { Item: { id: { S: id } } });
  return (await tables.readRecords(iterator, 1))[0].dynamodb.SequenceNumber;
}

async function readIds(ShardIteratorType: string, position: object): Promise<readonly unknown[]> {
  const [{ ShardId }] = (await tables.send('DescribeStream', { StreamArn })).StreamDescription.Shards;
  const { ShardIterator } = await tables.send('GetShardIterator', {
    StreamArn,
    ShardId,
    ShardIteratorType,
    ...position,
  });
  const first = await tables.send('GetRecords', { ShardIterator });
  const second = await tables.send('GetRecords', { ShardIterator: first.NextShardIterator });
  return [...first.Records, ...second.Records].map(({ dynamodb }) => dynamodb.NewImage?.['id']['S']);
}

it('begins at a time', async () => {
  await put('a');
  const between = readSeconds();
  await put('b');
  const readFrom = (Timestamp: number | undefined) => readIds('AT_TIMESTAMP', { Timestamp });
  expect(await readFrom(0)).toEqual(['a', 'b']);
  expect(await readFrom(between)).toEqual(['b']);
  expect(await readFrom(readSeconds())).toEqual([]);
  await expect(readFrom(readSeconds() + 60)).rejects.toThrow('in the future');
  await expect(readFrom(undefined)).rejects.toThrow('Timestamp is not valid');
});

it('keeps a position of any age, unless a record after it has expired', async () => {
  const [first, last] = [await put('a'), await put('b')];
  world.stopFor(3 * 86_400_000);
  const expectRetained = async (ids: readonly string[]): Promise<void> => {
    expect(await readIds('AFTER_SEQUENCE_NUMBER', { SequenceNumber: last })).toEqual(ids);
    expect(await readIds('TRIM_HORIZON', {})).toEqual(ids);
    expect(await readIds('AT_TIMESTAMP', { Timestamp: 0 })).toEqual(ids);
    const trimmed = { type: 'TrimmedDataAccessException' };
    await expect(readIds('AFTER_SEQUENCE_NUMBER', { SequenceNumber: first })).rejects.toMatchObject(trimmed);
    await expect(readIds('AT_SEQUENCE_NUMBER', { SequenceNumber: last })).rejects.toMatchObject(trimmed);
  };
  await expectRetained([]);
  await world.pass(30_000);
  await put('c');
  await expectRetained(['c']);
});
