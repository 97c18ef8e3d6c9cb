import type { Webhook, WebhookSettings } from '@holdfast/client';
import { type Command, Option } from 'commander';
import { columns } from '../columns.ts';
import { connectionOptions, type ConnectionOptions, openGateway } from '../connection.ts';
import type { Output } from '../output.ts';
import { OWNER_OPTION } from '../owner-option.ts';
import { duration, wholeNumber } from '../usage-error.ts';

interface WebhookOptions extends ConnectionOptions {
  readonly keyspace: string;
}
interface SetOptions
  extends WebhookOptions, Pick<WebhookSettings, 'format' | 'concurrency' | 'paused' | 'ownerKey'> {
  readonly requestTimeout?: number;
}
interface RotateOptions extends WebhookOptions {
  readonly overlap?: number;
  readonly revoke?: boolean;
}

const QUEUE = ['<queue>', 'the name of the queue'] as const;

/** `webhook` and its commands, which need a gateway. */
export function addWebhookCommands(program: Command, output: Output): void {
  const webhook = program.command('webhook').description('push queues to URLs (administrators)');
  const add = (name: string, description: string): Command =>
    connectionOptions(webhook.command(name))
      .description(description)
      .option('-k, --keyspace <name>', 'keyspace', 'default');
  const report = (changed: Webhook & { readonly secret?: string }, { json }: WebhookOptions): void => {
    if (json === true) return output.json(toJson(changed));
    if (changed.secret === undefined) return output.note('The webhook was changed, and keeps its secret.');
    output.line(changed.secret);
    output.note('Give this secret to the receiver. It is shown only once.');
  };

  add('set', 'create the webhook of a queue and print its secret, or replace all its settings')
    .argument(...QUEUE)
    .argument('<destination>', 'the URL that gets a POST request for each message')
    .addOption(
      new Option('--format <format>', 'the body of a request (default: plain)').choices([
        'plain',
        'cloudevents',
      ]),
    )
    .option('--request-timeout <time>', 'the time limit of one request, up to 1m (default: 15s)', duration)
    .option(
      '--concurrency <number>',
      'simultaneous requests of each gateway (default: 4)',
      wholeNumber(1, 1e9),
    )
    .option('--paused', 'send nothing yet')
    .option(...OWNER_OPTION)
    .action(async (queue: string, url: string, options: SetOptions) => {
      const { keyspace, format, requestTimeout: timeoutMs, concurrency, paused, ownerKey } = options;
      await using gateway = await openGateway(options);
      report(
        await gateway.webhooks.set(keyspace, queue, {
          url,
          format,
          timeoutMs,
          concurrency,
          paused,
          ownerKey,
        }),
        options,
      );
    });

  add('list', 'print the webhooks of a keyspace').action(async (options: WebhookOptions) => {
    await using gateway = await openGateway(options);
    const webhooks = await gateway.webhooks.list(options.keyspace);
    if (options.json === true) return webhooks.forEach((each) => output.json(toJson(each)));
    const rows = webhooks.map(
      ({ queue, url, format, concurrency, timeoutMs, paused, pauseReason, owner }) => [
        queue,
        url,
        format,
        concurrency,
        timeoutMs,
        pauseReason === undefined ? (paused ? 'paused' : 'active') : `paused: ${pauseReason}`,
        owner.id,
      ],
    );
    output.line(columns(['queue', 'url', 'format', 'concurrency', 'timeout ms', 'state', 'owner'], rows));
  });

  for (const [action, description] of [
    ['pause', 'stop sending; the messages wait in the queue'],
    ['resume', 'continue sending'],
  ] as const) {
    add(action, description)
      .argument(...QUEUE)
      .option(...OWNER_OPTION)
      .action(async (queue: string, options: WebhookOptions & Pick<SetOptions, 'ownerKey'>) => {
        const { keyspace, ownerKey } = options;
        await using gateway = await openGateway(options);
        const { url, format, timeoutMs, concurrency, version } = await gateway.webhooks.describe(
          keyspace,
          queue,
        );
        const settings = { url, format, timeoutMs, concurrency, ownerKey, paused: action === 'pause' };
        report(await gateway.webhooks.set(keyspace, queue, settings, { ifVersion: version }), options);
      });
  }

  add('rotate', 'print a new secret')
    .argument(...QUEUE)
    .option('--overlap <time>', 'also sign with the earlier secrets for so long (default: 1d)', duration)
    .addOption(new Option('--revoke', 'stop signing with the earlier secrets').conflicts('overlap'))
    .action(async (queue: string, options: RotateOptions) => {
      const overlapMs = options.revoke === true ? 0 : options.overlap;
      await using gateway = await openGateway(options);
      report(await gateway.webhooks.rotate(options.keyspace, queue, { overlapMs }), options);
    });

  add('delete', 'delete a webhook and its secrets; the queue keeps its messages')
    .argument(...QUEUE)
    .action(async (queue: string, options: WebhookOptions) => {
      await using gateway = await openGateway(options);
      await gateway.webhooks.delete(options.keyspace, queue);
    });
}

/** The members have the names of the HTTP API. */
function toJson({ timeoutMs, overlapEndsAtMs, pauseReason, ...webhook }: Webhook): object {
  return {
    ...webhook,
    timeout_ms: timeoutMs,
    overlap_ends_at_ms: overlapEndsAtMs,
    pause_reason: pauseReason,
  };
}
