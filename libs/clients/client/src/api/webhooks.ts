import type { OwnerInfo } from '@holdfast/coordination';
import type { CallOptions } from '@holdfast/transport';
import type { CoordinationRoutes } from '../http/coordination-routes.ts';
import { namedPath, resourcePath } from '../http/rest-coordination.ts';

export interface WebhookSettings {
  /** Gets a POST request for each message. It must be on the allow-list of the gateways, by default HTTPS to a public address. */
  readonly url: string;
  /** `plain`, the default, sends the body of the message. `cloudevents` sends a structured CloudEvent with it in `data.body`. */
  readonly format?: 'plain' | 'cloudevents' | undefined;
  /** The time limit of one request in milliseconds, 100 to 60,000. Default 15,000. */
  readonly timeoutMs?: number | undefined;
  /** Requests that each gateway sends at the same time, 1 to 64. Default 4. */
  readonly concurrency?: number | undefined;
  /** Nothing is sent, and the messages wait in the queue. */
  readonly paused?: boolean | undefined;
}

export interface Webhook {
  readonly keyspace: string;
  readonly queue: string;
  /** Who has set it last. */
  readonly owner: OwnerInfo;
  readonly url: string;
  readonly format: 'plain' | 'cloudevents';
  readonly timeoutMs: number;
  readonly concurrency: number;
  readonly paused: boolean;
  /** When the last of the earlier secrets expires, in milliseconds since 1970. Absent if only the current one is valid. */
  readonly overlapEndsAtMs?: number;
}

export interface RotateOptions extends CallOptions {
  /** For at most so many milliseconds, requests are also signed with the earlier secrets. 0 revokes them. Default: a day. */
  readonly overlapMs?: number | undefined;
}

/**
 * The URLs to which gateways push the messages of queues, signed according to Standard Webhooks. All methods are for administrators
 * of the cluster. A change reaches all gateways within about a second, and is not retried after an unknown outcome.
 */
export class Webhooks {
  readonly #routes: CoordinationRoutes;

  /** @internal */
  constructor(routes: CoordinationRoutes) {
    this.#routes = routes;
  }

  /**
   * Creates the webhook of a queue, and returns its `secret`, which no other call returns. For an existing webhook, it replaces all
   * settings, and the result has no secret.
   *
   * @throws HoldfastError `HF_BAD_REQUEST` for a URL that is not allowed
   */
  async set(
    keyspace: string,
    queue: string,
    settings: WebhookSettings,
    options: CallOptions = {},
  ): Promise<Webhook & { readonly secret?: string }> {
    const path = toPath(keyspace, queue);
    return this.#routes.ask(
      { method: 'PUT', path, members: { ...settings }, recognizesCopies: true },
      options,
    );
  }

  /** @throws HoldfastError `HF_NOT_FOUND` */
  async describe(keyspace: string, queue: string, options: CallOptions = {}): Promise<Webhook> {
    return this.#routes.ask({ method: 'GET', path: toPath(keyspace, queue) }, options);
  }

  /** In the order of their queues. */
  async list(keyspace: string, options: CallOptions = {}): Promise<readonly Webhook[]> {
    const route = { method: 'GET', path: resourcePath('webhooks', keyspace) } as const;
    return (await this.#routes.ask<{ readonly webhooks: readonly Webhook[] }>(route, options)).webhooks;
  }

  /** Returns a new `secret`. During the overlap, receivers can verify requests with it or with the old one. @throws HoldfastError `HF_NOT_FOUND` */
  async rotate(
    keyspace: string,
    queue: string,
    { overlapMs, ...options }: RotateOptions = {},
  ): Promise<Webhook & { readonly secret: string }> {
    const path = `${toPath(keyspace, queue)}:rotate`;
    return this.#routes.ask({ path, members: { overlapMs }, recognizesCopies: true }, options);
  }

  /** The queue keeps its messages. @throws HoldfastError `HF_NOT_FOUND` */
  async delete(keyspace: string, queue: string, options: CallOptions = {}): Promise<void> {
    await this.#routes.ask(
      { method: 'DELETE', path: toPath(keyspace, queue), recognizesCopies: true },
      options,
    );
  }
}

function toPath(keyspace: string, name: string): string {
  return namedPath('webhooks', { keyspace, name });
}
