import { type FeedInfo, HoldfastError } from '@holdfast/client';
import type { Command } from 'commander';
import { columns } from '../columns.ts';
import { connectionOptions, type ConnectionOptions, withClient } from '../connection.ts';
import type { Output } from '../output.ts';
import { OWNER_OPTION } from '../owner-option.ts';
import { duration, nonEmpty, wholeNumber } from '../usage-error.ts';

interface FeedOptions extends ConnectionOptions {
  readonly keyspace: string;
}
interface PutOptions extends FeedOptions {
  readonly queue: string;
  readonly prefix?: string;
  readonly where?: string;
  readonly includeExisting?: boolean;
  readonly omitUnchanged?: boolean;
  readonly maxBacklog?: number;
  readonly maxLag?: number;
  readonly maxAttempts?: number;
  readonly backoff?: number;
  readonly ownerKey?: string;
}

/** The client checks the limits, and its errors name them. */
const integer = wholeNumber(0, Number.MAX_SAFE_INTEGER);
const NAME = ['<feed>', 'the name of the feed'] as const;

/** `feed` and its commands. */
export function addFeedCommands(program: Command, output: Output): void {
  const feed = program.command('feed').description('send the changes of a keyspace to a queue');
  const add = (name: string, description: string): Command =>
    connectionOptions(feed.command(name))
      .description(description)
      .option('-k, --keyspace <name>', 'keyspace', 'default');
  const show = (feeds: readonly FeedInfo[], { json }: FeedOptions): void => {
    if (json === true) for (const each of feeds) output.json(toJson(each));
    else
      output.line(
        columns(['name', 'queue', 'prefix', 'where', 'state', 'events', 'lag ms', 'owner'], feeds.map(toRow)),
      );
  };

  add('put', 'create a change feed, or change its limits')
    .argument(...NAME)
    .requiredOption('--queue <name>', 'the queue that gets the events', nonEmpty)
    .option('--prefix <text>', 'only keys that begin with this')
    .option('--where <condition>', 'only changes whose old or new value fulfils it', nonEmpty)
    .option('--include-existing', 'begin with an event for each existing row')
    .option('--omit-unchanged', 'no event for a write that leaves the value as it was')
    .option('--max-backlog <number>', 'wait while the queue has so many messages (default: 100000)', integer)
    .option('--max-lag <time>', 'fail when it is further behind (default: 1d)', duration)
    .option('--max-attempts <number>', 'deliveries until an event is a dead letter (default: 10)', integer)
    .option('--backoff <time>', 'the delay of the first retry, which then doubles (default: 1s)', duration)
    .option(...OWNER_OPTION)
    .action((name: string, options: PutOptions) =>
      withClient(options, async (client) => {
        const { queue, prefix, where, includeExisting, omitUnchanged, maxBacklog, maxAttempts, ownerKey } =
          options;
        const limits = { maxBacklog, maxLagMs: options.maxLag, maxAttempts, backoffMs: options.backoff };
        const { feeds } = client.keyspace(options.keyspace);
        show(
          [
            await feeds.put(name, {
              queue,
              prefix,
              where,
              includeExisting,
              omitUnchanged,
              ownerKey,
              ...limits,
            }),
          ],
          options,
        );
      }),
    );

  add(
    'restart',
    'continue a paused change feed, or start a failed one without the changes that it has missed',
  )
    .argument(...NAME)
    .option('--include-existing', 'begin with an event for each existing row (default: as in its definition)')
    .option('--no-include-existing', 'begin with the next change')
    .option(...OWNER_OPTION)
    .action((name: string, options: FeedOptions & Pick<PutOptions, 'includeExisting' | 'ownerKey'>) =>
      withClient(options, async (client) => {
        const { keyspace, includeExisting, ownerKey } = options;
        show([await client.keyspace(keyspace).feeds.restart(name, { includeExisting, ownerKey })], options);
      }),
    );

  add('get', 'print the definition and the state of a change feed')
    .argument(...NAME)
    .action((name: string, options: FeedOptions) =>
      withClient(options, async (client) => {
        const found = await client.keyspace(options.keyspace).feeds.get(name);
        if (found === undefined) throw notFound(name, options);
        show([found], options);
      }),
    );

  add('list', 'print the change feeds of a keyspace').action((options: FeedOptions) =>
    withClient(options, async (client) => {
      const feeds: FeedInfo[] = [];
      for await (const each of client.keyspace(options.keyspace).feeds.list()) feeds.push(each);
      show(feeds, options);
    }),
  );

  add('delete', 'delete a change feed; its messages stay in their queue')
    .argument(...NAME)
    .action((name: string, options: FeedOptions) =>
      withClient(options, async (client) => {
        if (!(await client.keyspace(options.keyspace).feeds.delete(name))) throw notFound(name, options);
        if (options.json === true) output.json({ deleted: true });
      }),
    );
}

function notFound(name: string, { keyspace }: FeedOptions): HoldfastError {
  return new HoldfastError('HF_FEED_NOT_FOUND', { detail: `the keyspace ${keyspace} has no feed ${name}` });
}

function toRow({
  name,
  queue,
  prefix,
  where = '',
  state,
  failure,
  pauseReason,
  events,
  lagMs,
  owner,
}: FeedInfo): (string | number)[] {
  const reason = failure ?? pauseReason;
  return [
    name,
    queue,
    prefix,
    where,
    reason === undefined ? state : `${state}: ${reason}`,
    events,
    lagMs,
    owner?.id ?? '',
  ];
}

/** As the HTTP API has it. */
function toJson(feed: FeedInfo): object {
  const toSnakeCase = (name: string): string =>
    name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  return Object.fromEntries(Object.entries(feed).map(([name, value]) => [toSnakeCase(name), value]));
}
