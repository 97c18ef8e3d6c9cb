import type { Client, ClusterRange } from '@holdfast/client';
import { type NodeId, nodeId } from '@holdfast/io';
import { type Command, InvalidArgumentError } from 'commander';
import { ClusterError } from '../cluster-error.ts';
import { columns } from '../columns.ts';
import { connectionOptions, type ConnectionOptions, withClient } from '../connection.ts';
import type { Output } from '../output.ts';

/** A range with the names of its keyspaces. */
interface RangeRow {
  readonly id: number;
  readonly start: string;
  /** Undefined: the last range. */
  readonly end: string | undefined;
  readonly leader: number;
  readonly nodes: readonly number[];
}

/** `range`: the parts into which the keys of a cluster are divided. */
export function addRangeCommands(program: Command, output: Output): void {
  const ranges = program
    .command('range')
    .description(
      'show, split, merge and move the ranges of the cluster; needs --url holdfast://... (administrators)',
    );

  connectionOptions(ranges.command('list'))
    .description('all ranges in the order of their keys')
    .action((options: ConnectionOptions) =>
      withClient(options, async (client) => {
        const rows = await rowsOf(client, client.cluster.ranges());
        if (options.json === true) output.json(rows);
        else output.line(tableOf(rows));
      }),
    );

  keyOptions(ranges.command('split'))
    .description('split a range at this key; ranges also split by themselves')
    .action((keyspace: string, key: string, options: ConnectionOptions) =>
      withClient(options, async (client) => {
        await client.cluster.split(keyspace, key);
        if (options.json === true) output.json({ keyspace, key });
        else output.line(`a range begins at ${keyspace}/${key}`);
      }),
    );

  keyOptions(ranges.command('merge'))
    .description('merge the range that begins at this key into the one before it')
    .action((keyspace: string, key: string, options: ConnectionOptions) =>
      withClient(options, async (client) => {
        await client.cluster.merge(keyspace, key);
        if (options.json === true) output.json({ keyspace, key });
        else output.line(`no range begins at ${keyspace}/${key}`);
      }),
    );

  keyOptions(ranges.command('move'))
    .description('move the range of a key, in a cluster with more nodes than replicas')
    .argument('<nodes>', 'the ids of its nodes afterwards: 1,2,3', nodeIds)
    .action((keyspace: string, key: string, nodes: readonly NodeId[], options: ConnectionOptions) =>
      withClient(options, async (client) => {
        const { id } = await rangeOf(client, keyspace, key);
        await client.cluster.move(id, nodes);
        if (options.json === true) output.json({ range: id, nodes });
        else output.line(`range ${id} moves to nodes ${nodes.join(', ')}: see 'holdfast range explain'`);
      }),
    );

  keyOptions(ranges.command('explain'))
    .description('the range of a key, its nodes, and the reason for them')
    .action((keyspace: string, key: string, options: ConnectionOptions) =>
      withClient(options, async (client) => {
        const range = await rangeOf(client, keyspace, key);
        const [row] = await rowsOf(client, [range]);
        const reason = (await client.cluster.placementOf(range.id))?.decision?.reason;
        if (options.json === true) output.json({ ...row, reason });
        else output.line(`${tableOf([row])}\n${reason ?? 'It was never moved.'}`);
      }),
    );
}

function nodeIds(text: string): readonly NodeId[] {
  const ids = text.split(',').map(Number);
  if (ids.every((id) => Number.isInteger(id) && id > 0)) return ids.map(nodeId);
  throw new InvalidArgumentError('the ids of nodes: 1,2,3.');
}

function keyOptions(command: Command): Command {
  return connectionOptions(command).argument('<keyspace>').argument('<key>');
}

async function rangeOf(client: Client, name: string, key: string): Promise<ClusterRange> {
  const keyspace = (await client.keyspaces.list()).find((one) => one.name === name);
  if (keyspace === undefined) throw new ClusterError({ status: 404, code: 'HF_KEYSPACE_NOT_FOUND' });
  const wanted = { keyspace: keyspace.id, key: new TextEncoder().encode(key) };
  // The last range that does not begin after the key.
  return client.cluster.ranges().findLast(({ start }) => compare(start, wanted) <= 0)!;
}

interface Place {
  readonly keyspace: number;
  readonly key: Uint8Array;
}

function compare(a: Place, b: Place): number {
  return a.keyspace - b.keyspace || Buffer.compare(a.key, b.key);
}

async function rowsOf(client: Client, ranges: readonly ClusterRange[]): Promise<readonly RangeRow[]> {
  const names = new Map((await client.keyspaces.list()).map(({ id, name }) => [id, name]));
  const text = ({ keyspace, key }: ClusterRange['start']): string =>
    `${names.get(keyspace) ?? `#${keyspace}`}/${Buffer.from(key).toString()}`;
  return ranges.map(({ id, start, end, leader, nodes }) => ({
    id,
    start: text(start),
    end: end === undefined ? undefined : text(end),
    leader,
    nodes: nodes.toSorted((a, b) => a - b),
  }));
}

function tableOf(rows: readonly RangeRow[]): string {
  return columns(
    ['range', 'from', 'leader', 'nodes'],
    rows.map(({ id, start, leader, nodes }) => [id, start, leader, nodes.join(',')]),
  );
}
