import {
  type ClusterConnection,
  type Owners,
  type SecretHolder,
  SystemRecords,
  type WrappingKeys,
} from '@holdfast/access';
import type { CallOptions } from '@holdfast/client';
import type { Logger, Metric, MetricSource, MetricsText } from '@holdfast/telemetry';
import {
  AllowList,
  type ChangedWebhook,
  type PushObserver,
  type QueueName,
  type Settlement,
  WebhookDispatcher,
  type WebhookRecord,
  WebhookSender,
  type WebhookSettings,
  WebhookStore,
} from '@holdfast/webhooks';
import type { QueueMetrics } from './queue-metrics.ts';

/** The least time between two warnings, in milliseconds. An outage fails every slot of every webhook. */
const WARNING_PAUSE_MS = 10_000;

export interface WebhookOptions {
  /** The entries of the {@link AllowList}. */
  readonly webhookAllow: readonly string[];
  /** Otherwise this gateway only manages webhooks. */
  readonly webhookDelivery: boolean;
}

interface WebhookParts extends Pick<ClusterConnection, 'client' | 'clock' | 'random'> {
  readonly wrappingKeys: WrappingKeys;
  readonly owners: Pick<Owners, 'isEndedKey'>;
}

interface Counted extends Pick<WebhookRecord, 'keyspace' | 'queue'> {
  readonly requests: Record<Settlement['outcome'], number>;
}

/** The webhooks in a gateway: their administration, and the delivery of their messages (ADR 0126). It checks no rights. */
export class Webhooks implements MetricSource, SecretHolder {
  readonly isOwnerEnded: Owners['isEndedKey'];
  readonly #store: WebhookStore;
  readonly #sender: WebhookSender;
  readonly #dispatcher: WebhookDispatcher | undefined;
  /** A new version of a webhook is a new record, whose counters begin at zero. */
  readonly #counted = new WeakMap<WebhookRecord, Counted>();

  constructor(
    { client, clock, random, wrappingKeys, owners }: WebhookParts,
    options: WebhookOptions,
    queueMetrics: Pick<QueueMetrics, 'used'>,
    log: Logger,
  ) {
    const store = (this.#store = new WebhookStore({
      records: new SystemRecords(client),
      keyspaces: client.keyspaceAdmin,
      clock,
      random,
      wrappingKeys,
    }));
    const sender = (this.#sender = new WebhookSender(new AllowList(options.webhookAllow)));
    let quietUntilMs = 0;
    const observer: PushObserver = {
      attempted: (webhook, queue, outcome) => {
        this.#count(webhook).requests[outcome]++;
        queueMetrics.used(webhook.keyspace, queue);
      },
      failed({ message: reason }, webhook) {
        if (clock.monotonicMs() < quietUntilMs) return;
        quietUntilMs = clock.monotonicMs() + WARNING_PAUSE_MS;
        log.warn(
          { keyspace: webhook?.keyspace, queue: webhook?.queue, reason },
          'webhooks wait for the cluster',
        );
      },
    };
    const isOwnerEnded = (this.isOwnerEnded = (owner) => owners.isEndedKey(owner));
    const world = { coordination: client.coordination, store, clock, random, observer, isOwnerEnded };
    if (options.webhookDelivery)
      this.#dispatcher = new WebhookDispatcher({ ...world, send: (...request) => sender.send(...request) });
  }

  /** See `WebhookStore.set`. @throws HoldfastError `HF_BAD_REQUEST` for a URL that is not allowed */
  async set(queue: QueueName, settings: WebhookSettings, options: CallOptions): Promise<ChangedWebhook> {
    const url = await this.#sender.check(settings.url);
    return this.#store.set(queue, { ...settings, url }, options).finally(() => this.#dispatcher?.wake());
  }

  readonly rotate: WebhookStore['rotate'] = (...request) =>
    this.#store.rotate(...request).finally(() => this.#dispatcher?.wake());

  readonly delete: WebhookStore['delete'] = (...request) =>
    this.#store.delete(...request).finally(() => this.#dispatcher?.wake());

  readonly rewrap: WebhookStore['rewrap'] = (result) =>
    this.#store.rewrap(result).finally(() => this.#dispatcher?.wake());

  readonly unwrap: WebhookStore['unwrap'] = (...request) => this.#store.unwrap(...request);

  readonly describe: WebhookStore['describe'] = (...request) => this.#store.describe(...request);

  readonly list: WebhookStore['list'] = (...request) => this.#store.list(...request);

  readonly listAll: WebhookStore['listAll'] = (...request) => this.#store.listAll(...request);

  addTo(metrics: MetricsText): void {
    const active = (this.#dispatcher?.webhooks ?? []).filter(({ record }) => !record.paused);
    // The webhook of a deleted keyspace can exist for a moment beside that of a new one with the same name.
    const byName = new Map(active.map(({ record }) => [`${record.keyspace}/${record.queue}`, record]));
    metrics.add(WEBHOOK_METRICS, {
      active: Array.from(byName.values(), (record) => this.#count(record)),
      withoutOwner: this.#dispatcher?.withoutOwnerCount ?? 0,
    });
  }

  async close(): Promise<void> {
    await this.#dispatcher?.close();
    this.#sender.close();
  }

  #count(webhook: WebhookRecord): Counted {
    const { keyspace, queue } = webhook;
    const counted = this.#counted.get(webhook) ?? {
      keyspace,
      queue,
      requests: { delivered: 0, failed: 0, deferred: 0 },
    };
    this.#counted.set(webhook, counted);
    return counted;
  }
}

export const WEBHOOK_METRICS: readonly Metric<{
  readonly active: readonly Counted[];
  readonly withoutOwner: number;
}>[] = [
  {
    kind: 'gauge',
    name: 'holdfast_webhooks_without_owner',
    help: 'Webhooks that are paused because the API key of their owner has ended.',
    read: ({ withoutOwner }) => withoutOwner,
  },
  {
    kind: 'counter',
    name: 'holdfast_webhook_requests_total',
    help: 'Requests of this gateway to each webhook that is not paused, by outcome: delivered, failed, or deferred by Retry-After. A change of the webhook resets them.',
    labels: ['keyspace', 'queue', 'outcome'],
    read: ({ active }) =>
      active.flatMap(({ keyspace, queue, requests }) =>
        Object.entries(requests).map(([outcome, count]) => [count, keyspace, queue, outcome] as const),
      ),
  },
];
