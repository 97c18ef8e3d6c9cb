import { RequireCluster } from '@holdfast/access';
import { Resource, RouteOptions } from '@holdfast/http';
import type { CallOptions } from '@holdfast/client';
import type { Clock } from '@holdfast/io';
import { type ChangedWebhook, listValidSecrets } from '@holdfast/webhooks';
import { HoldfastError } from '@holdfast/wire';
import { Controller, Delete, Get, HttpCode, Inject, Param, Post, Put } from '@nestjs/common';
import type { Administration } from '../../core/caller/caller-client.ts';
import { CLOCK } from '../../core/tokens.ts';
import { CoordinationEndpoint } from '../coordination/coordination-docs.ts';
import { type CoordinationExchange, Exchange } from '../coordination/coordination-exchange.ts';
import { emptySchema } from '../coordination/coordination-schema.ts';
import { KEYSPACE } from '../openapi/parts.ts';
import {
  rotatedSchema,
  rotateSchema,
  setSchema,
  settingsSchema,
  webhookSchema,
  webhooksSchema,
} from './webhook-schema.ts';

/** The webhook of a queue has the name of that queue. Even reading is for administrators, because a URL can contain a token. */
@Controller('v1/keyspaces/:keyspace/webhooks/*')
@Resource({ tag: 'Webhooks' })
export class WebhookController {
  constructor(@Inject(CLOCK) private readonly clock: Clock) {}

  @Put()
  @RequireCluster('admin')
  @CoordinationEndpoint({
    operationId: 'setWebhook',
    isConditional: true,
    recordedAs: 'call',
    summary: 'Push a queue to a URL',
    description:
      'For administrators of the cluster. Creates the webhook of the queue with this name, and returns its secret. For an existing one, it replaces all settings and keeps the secret.',
    body: settingsSchema,
    result: setSchema,
  })
  async set(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const [queue, { ownerKey, ...given }] = [exchange.target(), exchange.body(settingsSchema)];
    const { id, tenant } = (await exchange.context.client.asAdministrator().findOwner(ownerKey)).owner;
    const settings = { ...given, owner: { id, tenant } };
    return this.#change(exchange, (options) => webhooksOf(exchange).set(queue, settings, options));
  }

  @Get()
  @RequireCluster('admin')
  @RouteOptions({ exposeHeadRoute: false })
  @CoordinationEndpoint({
    operationId: 'getWebhook',
    summary: 'Describe a webhook',
    description: 'For administrators of the cluster. The result has no secret.',
    result: webhookSchema,
  })
  async describe(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const record = await webhooksOf(exchange).describe(exchange.target(), exchange.options());
    return exchange.respond(await withOwnerState(exchange, show({ record }, this.clock)));
  }

  @Delete()
  @RequireCluster('admin')
  @CoordinationEndpoint({
    operationId: 'deleteWebhook',
    recordedAs: 'call',
    summary: 'Delete a webhook',
    description: 'For administrators of the cluster. The queue keeps its messages.',
    result: emptySchema,
  })
  async delete(@Exchange() exchange: CoordinationExchange): Promise<string> {
    const queue = exchange.target();
    await exchange.runOnce((options) => webhooksOf(exchange).delete(queue, options), { isFrequent: false });
    return exchange.respond({});
  }

  @Post()
  @HttpCode(200)
  @RequireCluster('admin')
  @CoordinationEndpoint({
    operationId: 'rotateWebhookSecret',
    action: 'rotate',
    recordedAs: 'call',
    summary: 'Rotate the secret of a webhook',
    description:
      'For administrators of the cluster. During the overlap, requests have a signature for each valid secret.',
    body: rotateSchema,
    result: rotatedSchema,
  })
  async rotate(@Exchange() exchange: CoordinationExchange): Promise<string> {
    exchange.action('rotate');
    const [queue, { overlapMs }] = [exchange.target(), exchange.body(rotateSchema)];
    return this.#change(exchange, (options) => webhooksOf(exchange).rotate(queue, overlapMs, options));
  }

  /** The result is stored for copies of the request, and so is a part of backups. Its secret is unwrapped only afterwards. */
  async #change(
    exchange: CoordinationExchange,
    change: (options: CallOptions) => Promise<ChangedWebhook>,
  ): Promise<string> {
    const changed = await exchange.runOnce(async (options) => show(await change(options), this.clock), {
      isFrequent: false,
    });
    // The caller needs the secret, also if the key cannot be read at the moment.
    const shown = await withOwnerState(exchange, changed).catch(() => changed);
    if (shown.secret === undefined) return exchange.respond(shown);
    const secret = webhooksOf(exchange).unwrap(exchange.target(), shown.secret);
    if (secret !== undefined) return exchange.respond({ ...shown, secret });
    const detail =
      'the wrapping key has been retired since this request was executed; rotate the secret to get one';
    throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
  }
}

/** The webhooks of a keyspace. */
@Controller('v1/keyspaces/:keyspace/webhooks')
@Resource({ tag: 'Webhooks' })
export class WebhookListController {
  constructor(@Inject(CLOCK) private readonly clock: Clock) {}

  @Get()
  @RequireCluster('admin')
  @RouteOptions({ exposeHeadRoute: false })
  @CoordinationEndpoint({
    operationId: 'listWebhooks',
    path: [KEYSPACE],
    summary: 'List webhooks',
    description: 'For administrators of the cluster. In the order of their queues, and without secrets.',
    result: webhooksSchema,
  })
  async list(
    @Param('keyspace') keyspace: string,
    @Exchange() exchange: CoordinationExchange,
  ): Promise<string> {
    const records = await webhooksOf(exchange).list(keyspace, exchange.options());
    const shown = records.map((record) => withOwnerState(exchange, show({ record }, this.clock)));
    return exchange.respond({ webhooks: await Promise.all(shown) });
  }
}

function webhooksOf({ context }: CoordinationExchange): Administration['webhooks'] {
  return context.client.asAdministrator().webhooks;
}

async function withOwnerState(exchange: CoordinationExchange, shown: ReturnType<typeof show>) {
  const isEnded = await webhooksOf(exchange).isOwnerEnded(shown.owner);
  return isEnded ? { ...shown, paused: true, pauseReason: 'its API key was revoked or has expired' } : shown;
}

/** Names each member, so that no stored secret can become a part of a response. */
function show({ record, secret }: ChangedWebhook, clock: Clock) {
  const { keyspace, queue, version, owner, url, format, timeoutMs, concurrency, paused, secrets } = record;
  const ends = listValidSecrets(secrets, clock.wallMs()).flatMap(({ expiresAtMs }) => expiresAtMs ?? []);
  const overlapEndsAtMs = ends.length === 0 ? undefined : Math.ceil(Math.max(...ends));
  return {
    keyspace,
    queue,
    version,
    owner,
    url,
    format,
    timeoutMs,
    concurrency,
    paused,
    overlapEndsAtMs,
    secret,
  };
}
