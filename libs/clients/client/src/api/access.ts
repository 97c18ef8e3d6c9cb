import type { CallOptions } from '@holdfast/transport';
import type { AdminRoutes } from '../http/admin-routes.ts';

/** A role in a keyspace (`*`: in all), for the keys with a prefix. */
export interface Grant {
  readonly role: string;
  readonly keyspace: string;
  readonly prefix?: string | undefined;
}

/** Absent: no limit. */
export interface ApiKeyLimits {
  readonly requestsPerSecond?: number | undefined;
  readonly bytesPerSecond?: number | undefined;
  readonly watchers?: number | undefined;
}

export interface NewApiKey {
  /** Its usage is counted for this tenant. */
  readonly tenant: string;
  readonly name?: string | undefined;
  readonly grants: readonly Grant[];
  readonly limits?: ApiKeyLimits | undefined;
  /** Default: it does not expire. */
  readonly expiresInSeconds?: number | undefined;
}

/** An API key without its secret, as in the HTTP API. Times are in ISO 8601. */
export interface ApiKey {
  readonly id: string;
  /** The beginning of its secret. */
  readonly prefix: string;
  readonly name: string;
  readonly tenant: string;
  readonly state: 'active' | 'expired' | 'revoked';
  readonly grants: readonly Grant[];
  readonly limits: ApiKeyLimits;
  readonly created_at: string;
  /** The id of the principal that has created it. */
  readonly created_by?: string;
  /** Accurate to about a minute. Absent if it has not been used. */
  readonly last_used_at?: string;
  readonly expires_at?: string;
  readonly revoked_at?: string;
  readonly rotated_at?: string;
  /** When the last of its earlier secrets expires. Absent if only the current one is valid. */
  readonly overlap_ends_at?: string;
}

/** Something that an API key owns. The schedule of a job has no keyspace, and a webhook has the name of its queue. */
export interface OwnedResource {
  readonly keyspace?: string;
  readonly name: string;
}

/** Its schedules have stopped. Its feeds, streams of DynamoDB and webhooks continue. */
export interface RevokedApiKey extends ApiKey {
  readonly schedules: readonly OwnedResource[];
  readonly feeds: readonly OwnedResource[];
  readonly streams: readonly OwnedResource[];
  readonly webhooks: readonly OwnedResource[];
}

/** Days are in UTC, as `2026-11-01`, and both are included. */
export interface UsageQuery {
  /** Default: that of the token. Others are for administrators of the cluster. */
  readonly tenant?: string | undefined;
  readonly from?: string | undefined;
  /** Default: today. */
  readonly to?: string | undefined;
}

/** The usage of a tenant, as in the HTTP API. */
export interface Usage {
  readonly tenant: string;
  readonly from: string;
  readonly to: string;
  /** Counts by their name. */
  readonly total: Readonly<Record<string, number>>;
  /** The same counts, and `day`. */
  readonly days: readonly Readonly<Record<string, string | number>>[];
}

export interface NewDynamoDbCredential {
  /** Distinguishes the credentials of one token. Default: empty. */
  readonly name?: string | undefined;
}

/** A credential for the API of DynamoDB without its secret, as in the HTTP API. Times are in ISO 8601. */
export interface DynamoDbCredential {
  readonly access_key_id: string;
  readonly name: string;
  /** The id of the principal that has issued it, and as which it acts. */
  readonly owner: string;
  readonly tenant: string;
  /** `ended`: the token that has issued it is no longer valid. `unreadable`: the gateway lacks its wrapping key. */
  readonly state: 'active' | 'revoked' | 'ended' | 'unreadable';
  readonly created_at: string;
  /** Only if a JWT has issued it. */
  readonly expires_at?: string;
  readonly revoked_at?: string;
}

export interface RewrappedSecrets {
  /** Of the active wrapping key, if the gateway has one. */
  readonly key_id?: string;
  /** The webhooks and credentials that this call has changed. */
  readonly rewrapped: number;
  /** Those whose wrapping key the gateway lacks. */
  readonly unreadable: readonly string[];
}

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
   * @throws HoldfastError `HF_NOT_FOUND`; `HF_CONFLICT` if it has ended, or has four valid secrets
   */
  async rotateKey(
    id: string,
    options: CallOptions & { readonly overlapSeconds?: number | undefined } = {},
  ): Promise<ApiKey & { readonly key: string }> {
    const { overlapSeconds, ...call } = options;
    const target = `${KEYS}/${encodeURIComponent(id)}/rotations`;
    return await this.#routes.ask({ method: 'POST', target, body: { overlapSeconds } }, call);
  }

  /** Every gateway rejects the key within seconds, and its jobs and schedules stop. @throws HoldfastError `HF_NOT_FOUND` */
  async revokeKey(id: string, options: CallOptions = {}): Promise<RevokedApiKey> {
    return await this.#routes.ask({ method: 'DELETE', target: `${KEYS}/${encodeURIComponent(id)}` }, options);
  }

  async usage({ tenant, from, to }: UsageQuery = {}, options: CallOptions = {}): Promise<Usage> {
    const query = Object.entries({ tenant, from, to }).flatMap(([name, value]) =>
      value === undefined ? [] : [`${name}=${encodeURIComponent(value)}`],
    );
    return await this.#routes.ask({ method: 'GET', target: `/v1/usage?${query.join('&')}` }, options);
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
