import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { companionName, keyspaceRecordKey, WEBHOOK_CHANGES_KEY, WEBHOOK_PREFIX } from '@holdfast/catalog';
import type { CallOptions } from '@holdfast/client';
import { type KeyspaceId, keyspaceId, keyText, Slots } from '@holdfast/io';
import { checkVersion, compareAndSet, CONFLICT } from '@holdfast/transactions';
import { badRequest, HoldfastError, keyspaceNotFound } from '@holdfast/wire';
import type { RecordStore, SecretWrapper, WebhookStoreParts } from './store-parts.ts';
import {
  listValidSecrets,
  rotateSecrets,
  WEBHOOK_CONCURRENCY_TOTAL_MAX,
  type WebhookRecord,
  WEBHOOKS_MAX,
  type WebhookSettings,
} from './webhook-record.ts';

/** A multiple of three, so that the base64 has no padding, which some libraries require and some tools drop. */
const SECRET_BYTES = 48;
/** How long a change without a deadline waits for earlier ones, in milliseconds. */
const MUTEX_WAIT_MS_DEFAULT = 10_000;

export interface QueueName {
  readonly keyspace: string;
  readonly name: string;
}

interface ChangeOptions extends CallOptions {
  /** See `checkVersion`. */
  readonly ifVersion?: number | undefined;
}

export interface StoredWebhook {
  readonly key: string;
  readonly record: WebhookRecord;
  readonly revision: number;
}

/** The version is the revision of the record. */
export type VersionedWebhook = WebhookRecord & { readonly version: number };

/** A webhook after a change, and its secret if that is new. The secret is still wrapped: see {@link WebhookStore.unwrap}. */
export interface ChangedWebhook {
  readonly record: VersionedWebhook;
  readonly secret?: string;
}

/**
 * The webhooks of a cluster, as system records. Every change also checks and writes {@link WEBHOOK_CHANGES_KEY}, so changes are
 * serial, and one read tells whether there was any. The deadline of a call applies to each of its steps.
 */
export class WebhookStore {
  readonly #records: RecordStore;
  readonly #keyspaces: WebhookStoreParts['keyspaces'];
  readonly #world: Pick<WebhookStoreParts, 'clock' | 'random'> & { readonly deadlineMs: number };
  readonly #keys: SecretWrapper;
  readonly #mutex = new Slots(1);

  constructor({ records, keyspaces, clock, random, wrappingKeys }: WebhookStoreParts) {
    this.#keys = wrappingKeys;
    this.#records = records;
    this.#keyspaces = keyspaces;
    this.#world = { clock, random, deadlineMs: MUTEX_WAIT_MS_DEFAULT };
  }

  /**
   * Creates a webhook with a new secret, or replaces its settings.
   *
   * @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`; `HF_UNSUPPORTED` for a leaderless keyspace; `HF_BAD_REQUEST` beyond the limits
   */
  async set(queue: QueueName, settings: WebhookSettings, options: ChangeOptions): Promise<ChangedWebhook> {
    const { keyspace, name } = queue;
    const companion = await this.#keyspaces.openCompanion(keyspace, undefined, options);
    const key = toKey(companion, name);
    const secret = this.#keys.wrap(createSecret(), toContext(queue));
    const { json, version } = await this.#change(key, options, async (known) => {
      const others = (await this.listAll(options)).filter((each) => each.key !== key);
      if (others.length >= WEBHOOKS_MAX) throw badRequest(`a cluster has at most ${WEBHOOKS_MAX} webhooks`);
      const total = others.reduce((sum, other) => sum + other.record.concurrency, settings.concurrency);
      if (total > WEBHOOK_CONCURRENCY_TOTAL_MAX)
        throw badRequest(
          `all webhooks together would have a concurrency of ${total}; the limit is ${WEBHOOK_CONCURRENCY_TOTAL_MAX}`,
        );
      const { secrets = [{ wrapped: secret }], secretVersion = 1 } = known ?? {};
      return { ...settings, keyspace, companion, queue: name, secrets, secretVersion };
    });
    return { record: { ...json, version }, ...(json.secrets[0].wrapped === secret && { secret }) };
  }

  /** See {@link rotateSecrets}. @throws HoldfastError `HF_NOT_FOUND`, `HF_KEYSPACE_NOT_FOUND` */
  async rotate(queue: QueueName, overlapMs: number, options: CallOptions): Promise<ChangedWebhook> {
    const secret = this.#keys.wrap(createSecret(), toContext(queue));
    const { json, version } = await this.#change(await this.#findKey(queue, options), options, (known) => {
      if (known === undefined) throw webhookNotFound(queue);
      const readable = known.secrets.filter(({ wrapped }) => this.unwrap(queue, wrapped) !== undefined);
      const secrets = rotateSecrets(readable, secret, overlapMs, this.#world.clock.wallMs());
      return { ...known, secrets, secretVersion: known.secretVersion + 1 };
    });
    return { record: { ...json, version }, secret };
  }

  /** The queue keeps its messages. @throws HoldfastError `HF_NOT_FOUND`, `HF_KEYSPACE_NOT_FOUND` */
  async delete(queue: QueueName, options: CallOptions): Promise<void> {
    await this.#change(await this.#findKey(queue, options), options, (known) => {
      if (known === undefined) throw webhookNotFound(queue);
      return undefined;
    });
  }

  /** @throws HoldfastError `HF_NOT_FOUND`, `HF_KEYSPACE_NOT_FOUND` */
  async describe(queue: QueueName, options: CallOptions): Promise<VersionedWebhook> {
    const found = await this.#records.get(await this.#findKey(queue, options), options.deadlineMs);
    if (found === undefined) throw webhookNotFound(queue);
    return { ...(found.json as WebhookRecord), version: found.revision };
  }

  /** The webhooks of a keyspace, in the order of their queues. @throws HoldfastError `HF_KEYSPACE_NOT_FOUND` */
  async list(keyspace: string, options: CallOptions): Promise<readonly VersionedWebhook[]> {
    const prefix = await this.#findKey({ keyspace, name: '' }, options);
    return (await this.#list(prefix, options)).map(({ record, revision }) => ({
      ...record,
      version: revision,
    }));
  }

  listAll(options: CallOptions = {}): Promise<readonly StoredWebhook[]> {
    return this.#list(WEBHOOK_PREFIX, options);
  }

  /** Undefined if this gateway lacks the wrapping key. */
  unwrap(queue: QueueName, wrapped: string): string | undefined {
    return this.#keys.unwrap(wrapped, toContext(queue));
  }

  /** The secrets that are valid now, and that this gateway can unwrap. */
  unwrapSecrets({ keyspace, queue: name, secrets }: WebhookRecord): readonly string[] {
    return listValidSecrets(secrets, this.#world.clock.wallMs()).flatMap(
      ({ wrapped }) => this.unwrap({ keyspace, name }, wrapped) ?? [],
    );
  }

  /** Wraps all secrets with the active key. Adds to `result` the number of changed webhooks, and those that no key unwraps. */
  async rewrap(result: { rewrapped: number; readonly unreadable: string[] }): Promise<void> {
    for (const { key, record } of await this.listAll()) {
      const queue = { keyspace: record.keyspace, name: record.queue };
      const context = toContext(queue);
      if (this.unwrap(queue, record.secrets[0].wrapped) === undefined) result.unreadable.push(context);
      const rewrap = ({ secrets }: WebhookRecord) =>
        secrets.map((secret) => ({ ...secret, wrapped: this.#keys.rewrap(secret.wrapped, context) }));
      if (isDeepStrictEqual(rewrap(record), record.secrets)) continue;
      await this.#change(key, {}, (known) => known && { ...known, secrets: rewrap(known) });
      result.rewrapped++;
    }
  }

  /** The revision of the latest change of any webhook; undefined before the first. An `eventual` read lets the range sleep. */
  async findLastChange(consistency: 'strong' | 'eventual'): Promise<number | undefined> {
    return (await this.#records[consistency === 'strong' ? 'get' : 'peek'](WEBHOOK_CHANGES_KEY))?.revision;
  }

  /**
   * The present id of the keyspace of a webhook, which a restore changes. Undefined if it has none at the moment. If the keyspace has
   * been deleted, this deletes the webhook too.
   */
  async findKeyspaceId({ key, record }: StoredWebhook): Promise<KeyspaceId | undefined> {
    const info = await this.#keyspaces.describe(record.keyspace);
    if (info?.state === 'active' && companionName(info) === record.companion) return keyspaceId(info.id);
    // The companion outlasts a restore, during which the name is not found for a moment.
    if ((await this.#records.get(keyText(keyspaceRecordKey(record.companion)))) === undefined)
      await this.#change(key, {}, () => undefined);
    return undefined;
  }

  async #list(prefix: string, options: CallOptions): Promise<readonly StoredWebhook[]> {
    const found = await this.#records.list(prefix, undefined, WEBHOOKS_MAX, options);
    return found.map(({ key, json, revision }) => ({ key, record: json as WebhookRecord, revision }));
  }

  async #findKey({ keyspace, name }: QueueName, options: CallOptions): Promise<string> {
    const info = await this.#keyspaces.describe(keyspace, options);
    if (info?.state !== 'active') throw keyspaceNotFound(keyspace);
    return toKey(companionName(info), name);
  }

  /**
   * Waits for the earlier changes of this process, with which it would conflict.
   * @param decide returns the new record, or undefined for none
   */
  #change<R extends WebhookRecord | undefined>(
    key: string,
    options: ChangeOptions,
    decide: (known: WebhookRecord | undefined) => R | Promise<R>,
  ): Promise<{ readonly json: R; readonly version: number }> {
    const endsAtMs = this.#world.clock.monotonicMs() + (options.deadlineMs ?? MUTEX_WAIT_MS_DEFAULT);
    return this.#mutex.run(() => {
      if (this.#world.clock.monotonicMs() > endsAtMs) throw othersAreChanged();
      return this.#commit(key, options, decide);
    });
  }

  #commit<R extends WebhookRecord | undefined>(
    key: string,
    { deadlineMs, ifVersion }: ChangeOptions,
    decide: (known: WebhookRecord | undefined) => R | Promise<R>,
  ): Promise<{ readonly json: R; readonly version: number }> {
    return compareAndSet(this.#world, { deadlineMs }, async () => {
      const last = await this.#records.get(WEBHOOK_CHANGES_KEY, deadlineMs);
      const found = await this.#records.get(key, deadlineMs);
      checkVersion('the webhook', ifVersion, found?.revision);
      const known = found?.json as WebhookRecord | undefined;
      const json = await decide(known);
      if (known === undefined && json === undefined) return { json, version: 0 };
      const checks = [{ key: WEBHOOK_CHANGES_KEY, expect: last?.revision ?? ('absent' as const) }];
      const steps = [
        { key, json },
        { key: WEBHOOK_CHANGES_KEY, json: null },
      ];
      const version = await this.#records.change({ checks, steps }, deadlineMs);
      return version === undefined ? CONFLICT : { json, version };
    });
  }
}

function othersAreChanged(): HoldfastError {
  return new HoldfastError('HF_CONFLICT', { detail: 'other webhooks are being changed' });
}

function toKey(companion: string, queue: string): string {
  return `${WEBHOOK_PREFIX}${companion}/${queue}`;
}

function toContext({ keyspace, name }: QueueName): string {
  return `webhook ${keyspace}/${name}`;
}

function createSecret(): string {
  return `whsec_${randomBytes(SECRET_BYTES).toString('base64')}`;
}

function webhookNotFound({ keyspace, name }: QueueName): HoldfastError {
  const detail = `the queue ${name} of the keyspace ${keyspace} has no webhook`;
  return new HoldfastError('HF_NOT_FOUND', { detail });
}
