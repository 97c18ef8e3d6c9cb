import type { CallOptions } from '@holdfast/transport';
import type {
  ApiKey as ApiKeyShape,
  CreateApiKeyBody,
  DynamoDbCredential as DynamoDbCredentialShape,
  GetUsageQuery,
  GetUsageResult,
  IssueDynamoDbCredentialBody,
  RevokeApiKeyResult,
  RewrapSecretsResult,
  RotateApiKeyBody,
} from '@holdfast/transport/http-api';
import type { AdminRoutes } from '../http/admin-routes.ts';

/** A role in a keyspace (`*`: in all), for the keys with a prefix. */
export interface Grant {
  readonly role: string;
  readonly keyspace: string;
  readonly prefix?: string;
}

/** Absent: no limit. */
export interface ApiKeyLimits extends NonNullable<NewApiKey['limits']> {}

export interface NewApiKey extends Omit<CreateApiKeyBody, 'grants'> {
  readonly grants: readonly Grant[];
}

/** An API key without its secret, as in the HTTP API. Times are in ISO 8601. */
export interface ApiKey extends ApiKeyShape {}

/** Something that an API key owns. The schedule of a job has no keyspace, and a webhook has the name of its queue. */
export interface OwnedResource extends Readonly<RevokedApiKey['schedules'][number]> {}

/** Its schedules have stopped. Its feeds, streams of DynamoDB and webhooks continue. */
export interface RevokedApiKey extends RevokeApiKeyResult {}

/** Days are in UTC, as `2026-11-01`, and both are included. */
export interface UsageQuery extends GetUsageQuery {}

/** The usage of a tenant, as in the HTTP API. */
export interface Usage extends GetUsageResult {}

export interface NewDynamoDbCredential extends IssueDynamoDbCredentialBody {}

/** A credential for the API of DynamoDB without its secret, as in the HTTP API. Times are in ISO 8601. */
export interface DynamoDbCredential extends DynamoDbCredentialShape {}

export interface RewrappedSecrets extends RewrapSecretsResult {}

const KEYS = '/v1/api-keys';
const CREDENTIALS = '/v1/dynamodb-credentials';

/** API keys, for administrators of the cluster, DynamoDB credentials, and the usage of tenants. All belong to gateways. */
export class Access {
  readonly #routes: AdminRoutes;

  /** @internal */
  constructor(routes: AdminRoutes) {
    this.#routes = routes;
  }

  /** Creates a key. `key` is its secret, which no other call returns. */
  async createKey(key: NewApiKey, options: CallOptions = {}): Promise<ApiKey & { readonly key: string }> {
    return await this.#routes.ask({ method: 'POST', target: KEYS, body: key }, options);
  }

  /** All keys by id, including expired and revoked ones. */
  async listKeys(options: CallOptions = {}): Promise<readonly ApiKey[]> {
    return await this.#routes.list(KEYS, 'keys', options);
  }

  /**
   * Gives a key a new secret, which is `key`. It keeps its id, and so all that it owns.
   *
   * @param options.overlapSeconds the earlier secrets stay valid for at most so long, up to 30 days. Default: a day.
   * @param options.expiresInSeconds by default, the lifetime of a key that expires begins anew
   * @throws HoldfastError `HF_NOT_FOUND`; `HF_CONFLICT` if it has ended, or has four valid secrets
   */
  async rotateKey(
    id: string,
    options: CallOptions & RotateApiKeyBody = {},
  ): Promise<ApiKey & { readonly key: string }> {
    const { deadlineMs, signal, ...body } = options;
    const target = `${KEYS}/${encodeURIComponent(id)}/rotations`;
    return await this.#routes.ask({ method: 'POST', target, body }, { deadlineMs, signal });
  }

  /** Every gateway rejects the key within seconds, and its jobs and schedules stop. @throws HoldfastError `HF_NOT_FOUND` */
  async revokeKey(id: string, options: CallOptions = {}): Promise<RevokedApiKey> {
    return await this.#routes.ask({ method: 'DELETE', target: `${KEYS}/${encodeURIComponent(id)}` }, options);
  }

  /** Accepts the stored credentials again, which a recovery from the loss of a majority has suspended. False if it has not. */
  async resumeKeys(options: CallOptions = {}): Promise<boolean> {
    return (
      await this.#routes.ask<{ readonly resumed: boolean }>(
        { method: 'POST', target: `${KEYS}/resume` },
        options,
      )
    ).resumed;
  }

  async usage(query: UsageQuery = {}, options: CallOptions = {}): Promise<Usage> {
    const pairs = Object.entries({ ...query }).flatMap(([name, value]) =>
      value === undefined ? [] : [`${name}=${encodeURIComponent(value)}`],
    );
    return await this.#routes.ask({ method: 'GET', target: `/v1/usage?${pairs.join('&')}` }, options);
  }

  /** A credential with the rights of this client's token. The same token and name get the same one until it is revoked. */
  async issueDynamoDbCredential(
    credential: NewDynamoDbCredential = {},
    options: CallOptions = {},
  ): Promise<DynamoDbCredential & { readonly secret_access_key: string }> {
    return await this.#routes.ask({ method: 'POST', target: CREDENTIALS, body: credential }, options);
  }

  /** Those of this client's token, or all for an administrator of the cluster. */
  async listDynamoDbCredentials(options: CallOptions = {}): Promise<readonly DynamoDbCredential[]> {
    return await this.#routes.list(CREDENTIALS, 'credentials', options);
  }

  /** Every gateway rejects the credential within seconds. @throws HoldfastError `HF_NOT_FOUND` */
  async revokeDynamoDbCredential(id: string, options: CallOptions = {}): Promise<DynamoDbCredential> {
    return await this.#routes.ask(
      { method: 'DELETE', target: `${CREDENTIALS}/${encodeURIComponent(id)}` },
      options,
    );
  }

  /** Encrypts all stored secrets with the active wrapping key, so that the others can be retired. For administrators of the cluster. */
  async rewrapSecrets(options: CallOptions = {}): Promise<RewrappedSecrets> {
    return await this.#routes.ask({ method: 'POST', target: '/v1/secrets/rewrap' }, options);
  }
}
