import {
  type Client,
  type Coordination,
  HoldfastError,
  MESSAGE_STATES,
  type MessageChange,
  type MessageState,
} from '@holdfast/client';
import { decodeFile } from '@holdfast/io';
import { type Command, Option } from 'commander';
import { EXIT } from '../cluster-error.ts';
import { columns } from '../columns.ts';
import { connectionOptions, type ConnectionOptions, withClient } from '../connection.ts';
import type { Output } from '../output.ts';
import { STANDARD_INPUT, standardInput } from '../standard-input.ts';
import { duration, nonEmpty, UsageError, wholeNumber } from '../usage-error.ts';
import { readValue } from './key-commands.ts';

interface QueueOptions extends ConnectionOptions {
  readonly keyspace: string;
}
interface EnqueueOptions extends QueueOptions {
  readonly delay?: number;
  readonly priority?: number;
  readonly group?: string;
  readonly deduplicationId?: string;
  readonly deduplicationWindow?: number;
  readonly maxAttempts?: number;
  readonly backoff?: number;
  readonly replace?: boolean;
}
interface ReceiveOptions extends QueueOptions {
  readonly limit?: number;
  readonly wait?: number;
  readonly visibility?: number;
}
interface RetryOptions extends QueueOptions {
  readonly delay?: number;
  readonly dead?: boolean;
  readonly keepAttempt?: boolean;
  readonly error?: string;
}

type Message = Omit<Awaited<ReturnType<Coordination['listMessages']>>['messages'][number], 'dueAtMs'> & {
  readonly receipt?: string;
};

type QueueStats = Awaited<ReturnType<Coordination['queueStats']>>;

/** The client checks the limits, and its errors name them. */
const integer = wholeNumber(0, Number.MAX_SAFE_INTEGER);
const RECEIPT = ['<receipt>', 'from receive'] as const;

/** `queue` and its commands. They pass bodies on as JSON text, so that no number is rounded. */
export function addQueueCommands(program: Command, output: Output): void {
  const queue = program.command('queue').description('add, receive and inspect messages');
  const add = (name: string, description: string): Command =>
    connectionOptions(queue.command(name))
      .description(description)
      .argument('<queue>', 'the name of the queue')
      .option('-k, --keyspace <name>', 'keyspace', 'default');

  add('enqueue', 'add a message, and print its id')
    .argument('[body]', 'JSON; without it, standard input')
    .option('--delay <time>', 'deliver it after this time: 30s, 15m, 2h, 7d', duration)
    .option('--priority <number>', '0 to 255; higher ones are delivered first (default: 0)', integer)
    .option('--group <name>', 'messages of a group are delivered one at a time, in order', nonEmpty)
    .option('--deduplication-id <id>', 'add nothing if this id was accepted before', nonEmpty)
    .option('--replace', 'cancel the waiting message with this deduplication id instead')
    .option('--deduplication-window <time>', 'how long the id is remembered (default: 5m)', duration)
    .option('--max-attempts <number>', 'deliveries until it is a dead letter (default: 10)', integer)
    .option('--backoff <time>', 'the delay of the first retry, which then doubles (default: 1s)', duration)
    .action(async (name: string, given: string | undefined, options: EnqueueOptions) => {
      const { keyspace, priority, group, deduplicationId, maxAttempts } = options;
      const { delay: delayMs, deduplicationWindow: deduplicationMs, backoff: backoffMs } = options;
      const body = given ?? decodeFile(await readValue(standardInput()), STANDARD_INPUT);
      const message = {
        body,
        delayMs,
        priority,
        group,
        deduplicationId,
        deduplicationMs,
        maxAttempts,
        backoffMs,
      };
      await withClient(options, async ({ coordination }) => {
        if (options.replace === true) {
          const { id, replacedId } = await coordination.replaceMessage({ keyspace, name }, message);
          return options.json === true ? output.json({ id, replaced_id: replacedId }) : output.line(id);
        }
        const [{ id, isDuplicate }] = await coordination.enqueue({ keyspace, name }, [message]);
        if (options.json === true) return output.json({ id, is_duplicate: isDuplicate });
        output.line(id);
        if (isDuplicate)
          output.note('The queue had already accepted this deduplication id, so nothing was added.');
      });
    });

  add('receive', 'take ready messages, and print the receipt and the body of each')
    .option('-n, --limit <messages>', 'at most so many, up to 100 (default: 1)', integer)
    .option('--wait <time>', 'wait for the first one, up to 5m', duration)
    .option('--visibility <time>', 'deliver them again after this time (default: 30s)', duration)
    .action((name: string, options: ReceiveOptions) =>
      withClient(options, async ({ coordination }) => {
        const { keyspace, limit: maxMessages, wait: waitMs, visibility: visibilityMs } = options;
        for (const message of await coordination.receive({
          keyspace,
          name,
          maxMessages,
          waitMs,
          visibilityMs,
        }))
          output.line(formatMessage(message, options));
      }),
    );

  add('acknowledge', 'remove a received message')
    .alias('ack')
    .argument(...RECEIPT)
    .action((name: string, receipt: string, options: QueueOptions) =>
      withClient(options, ({ coordination }) =>
        coordination.acknowledge({ keyspace: options.keyspace, name, receipt }),
      ),
    );

  add('extend', 'set the visibility timeout of a received message anew')
    .argument(...RECEIPT)
    .argument('<time>', 'counted from now: 30s, 15m, 2h', duration)
    .action((name: string, receipt: string, visibilityMs: number, options: QueueOptions) =>
      withClient(options, ({ coordination }) =>
        coordination.extend({ keyspace: options.keyspace, name, receipt }, visibilityMs),
      ),
    );

  add('retry', 'return a received message to its queue')
    .argument(...RECEIPT)
    .option('--delay <time>', 'deliver it after this time (default: its back-off)', duration)
    .addOption(new Option('--dead', 'make it a dead letter').conflicts('delay'))
    .addOption(new Option('--keep-attempt', 'do not count this delivery as an attempt').conflicts('dead'))
    .option('--error <text>', 'why the attempt has failed')
    .action((name: string, receipt: string, options: RetryOptions) =>
      withClient(options, async ({ coordination }) => {
        const { keyspace, delay: delayMs, dead, keepAttempt: keepsAttempt, error } = options;
        const { isDead } = await coordination.retry({
          keyspace,
          name,
          receipt,
          delayMs,
          dead,
          keepsAttempt,
          error,
        });
        if (options.json === true) output.json({ is_dead: isDead });
        else if (isDead) output.note('The message is now a dead letter.');
      }),
    );

  add('stats', 'print the numbers of messages, and the age of the oldest ready one').action(
    (name: string, options: QueueOptions) =>
      withClient(options, async (client) => {
        const { keyspace } = options;
        const stats = await client.coordination.queueStats({ keyspace, name });
        if (stats.waiting + stats.inFlight + stats.dead === 0 && !(await isUsed(client, keyspace, name)))
          throw new HoldfastError('HF_NOT_FOUND', {
            detail: `the keyspace ${keyspace} has no queue ${name}; a queue exists from its first message on`,
          });
        if (options.json === true) output.json(toStatsJson(stats));
        else output.line(columns(STATS_HEADS, [toStatsRow(stats)]));
      }),
  );

  addOperatorCommands(queue, add, output);

  for (const [action, description] of [
    ['redrive', 'return dead letters to their queue, and print their ids'],
    ['discard', 'delete dead letters, and print their ids'],
  ] as const) {
    add(action, description)
      .argument('[ids...]', 'up to 100 ids from messages --state dead')
      .option('--all', 'all dead letters')
      .action(async (name: string, given: string[], options: QueueOptions & { readonly all?: boolean }) => {
        const { keyspace, all = false } = options;
        if (all === given.length > 0) throw new UsageError('give either ids or --all');
        await withClient(options, async ({ coordination }) => {
          // By ids, so that a message that fails again in the meantime is moved only once.
          const pages = all
            ? listPages(coordination, { keyspace, name, state: 'dead' })
            : [given.map((id) => ({ id }))];
          for await (const page of pages) {
            // One request moves only a few large messages.
            for (let left = page.map(({ id }) => id); left.length > 0;) {
              const { ids } = await coordination[action]({ keyspace, name, ids: left });
              for (const id of ids) output.line(options.json === true ? JSON.stringify({ id }) : id);
              if (ids.length === 0 && !all) {
                output.note(`These are no dead letters: ${left.join(' ')}`);
                process.exitCode = EXIT.notFound;
              }
              left = ids.length === 0 ? [] : left.filter((id) => !ids.includes(id));
            }
          }
        });
      });
  }
}

const STATS_HEADS = ['ready', 'delayed', 'blocked', 'in flight', 'dead', 'oldest ms'];

function toStatsRow({
  ready,
  delayed,
  blocked,
  inFlight,
  dead,
  oldestAgeMs,
}: QueueStats): (string | number)[] {
  return [ready, delayed, blocked, inFlight, dead, oldestAgeMs ?? ''];
}

function toStatsJson({ waiting, ready, delayed, blocked, inFlight, dead, oldestAgeMs }: QueueStats): object {
  return { waiting, ready, delayed, blocked, in_flight: inFlight, dead, oldest_age_ms: oldestAgeMs };
}

/** A name sorts before all others that begin with it. */
async function isUsed(client: Client, keyspace: string, name: string): Promise<boolean> {
  for await (const first of client.queues({ keyspace, prefix: name })) return first === name;
  return false;
}

function addOperatorCommands(
  queue: Command,
  add: (name: string, description: string) => Command,
  output: Output,
): void {
  connectionOptions(queue.command('list'))
    .description('print the queues of a keyspace, with their numbers of messages')
    .argument('[prefix]', 'only names that begin with this')
    .option('-k, --keyspace <name>', 'keyspace', 'default')
    .action((prefix: string | undefined, options: QueueOptions) =>
      withClient(options, async (client) => {
        const { keyspace } = options;
        const rows: (string | number)[][] = [];
        for await (const name of client.queues({ keyspace, prefix })) {
          const stats = await client.coordination.queueStats({ keyspace, name });
          if (options.json === true) output.line(JSON.stringify({ name, ...toStatsJson(stats) }));
          else rows.push([name, ...toStatsRow(stats)]);
        }
        if (rows.length > 0) output.line(columns(['queue', ...STATS_HEADS], rows));
      }),
    );

  add('messages', 'print the id and the body of each message in one state, without receiving it')
    .addOption(
      new Option('--state <state>', 'the state of the messages').choices(MESSAGE_STATES).default('ready'),
    )
    .action((name: string, options: QueueOptions & { readonly state: MessageState }) =>
      withClient(options, async ({ coordination }) => {
        const { keyspace, state } = options;
        for await (const page of listPages(coordination, { keyspace, name, state }))
          for (const message of page) output.line(formatMessage(message, options));
      }),
    );

  const report = ({ isChanged, state }: MessageChange, { json }: QueueOptions): void => {
    if (!isChanged)
      throw new HoldfastError(state === undefined ? 'HF_NOT_FOUND' : 'HF_CONFLICT', {
        detail:
          state === undefined
            ? 'the queue does not have this message'
            : `the state of the message is ${state}`,
      });
    if (json === true) output.json({ state });
  };

  add('cancel', 'remove a message that is ready, delayed or blocked')
    .argument('<id>', 'from enqueue or messages')
    .action((name: string, id: string, options: QueueOptions) =>
      withClient(options, async ({ coordination }) =>
        report(await coordination.cancelMessage({ keyspace: options.keyspace, name, id }), options),
      ),
    );

  add('reschedule', 'change when such a message is due')
    .argument('<id>', 'from enqueue or messages')
    .argument('<time>', 'counted from now: 30s, 15m, 2h', duration)
    .action((name: string, id: string, delayMs: number, options: QueueOptions) =>
      withClient(options, async ({ coordination }) =>
        report(await coordination.reschedule({ keyspace: options.keyspace, name, id }, delayMs), options),
      ),
    );

  for (const [action, description] of [
    ['purge', 'remove all messages, including those in flight, and print their number'],
    ['delete', 'like purge, and also forget the queue and its deduplication ids'],
  ] as const) {
    add(action, description)
      .requiredOption('--yes', 'confirm that the messages are lost')
      .action((name: string, options: QueueOptions) =>
        withClient(options, async (client) => {
          const purged = await client.keyspace(options.keyspace).queue(name)[action]();
          if (options.json === true) output.json({ purged });
          else output.line(String(purged));
        }),
      );
  }
}

async function* listPages(
  coordination: Coordination,
  request: Parameters<Coordination['listMessages']>[0],
): AsyncGenerator<readonly Message[]> {
  let cursor: string | undefined;
  do {
    const page = await coordination.listMessages({ ...request, cursor });
    yield page.messages;
    ({ cursor } = page);
  } while (cursor !== undefined);
}

/** One line. In JSON text, line breaks and tabs can only be white space. */
function formatMessage(message: Message, { json }: QueueOptions): string {
  const { id, receipt, priority, group, attempts, maxAttempts, enqueuedAtMs, error } = message;
  const body = message.body.trim().replaceAll(/[\t\n\r]/g, ' ');
  if (json !== true) return `${receipt ?? id}\t${body}`;
  const members = {
    id,
    receipt,
    priority,
    group,
    attempts,
    max_attempts: maxAttempts,
    enqueued_at_ms: enqueuedAtMs,
    error,
    schedule: message.schedule,
    scheduled_at_ms: message.scheduledAtMs,
  };
  return `${JSON.stringify(members).slice(0, -1)},"body":${body}}`;
}
