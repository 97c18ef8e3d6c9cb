import type { CallOptions } from '@holdfast/transport';
import type { GetWebhookResult, RotateWebhookSecretBody, SetWebhookBody } from '@holdfast/transport/api';
import type { CoordinationRoutes } from '../http/coordination-routes.ts';
import { namedPath, resourcePath } from '../http/rest-coordination.ts';

export interface WebhookSettings extends SetWebhookBody {}

export interface Webhook extends GetWebhookResult {}

export interface SetWebhookOptions extends CallOptions {
  /** Fails with `HF_PRECONDITION_FAILED` unless the webhook has this `version`. @internal */
  readonly ifVersion?: number | undefined;
}

export interface RotateOptions extends CallOptions, RotateWebhookSecretBody {}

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
    { ifVersion, ...options }: SetWebhookOptions = {},
  ): Promise<Webhook & { readonly secret?: string }> {
    const path = toPath(keyspace, queue);
    return this.#routes.ask(
      { method: 'PUT', path, members: { ...settings }, ifVersion, recognizesCopies: true },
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
    { deadlineMs, signal, ...members }: RotateOptions = {},
  ): Promise<Webhook & { readonly secret: string }> {
    const path = `${toPath(keyspace, queue)}:rotate`;
    return this.#routes.ask({ path, members, recognizesCopies: true }, { deadlineMs, signal });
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
