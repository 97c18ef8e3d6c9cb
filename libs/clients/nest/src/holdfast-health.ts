import { type Client, HoldfastError } from '@holdfast/client';

const DEADLINE_MS = 1000;
/** Any key will do: the read needs a leader and a majority. */
const KEY = 'health';

/** What `@nestjs/terminus` expects of a health indicator. */
export type HoldfastHealthResult = Record<
  string,
  { readonly status: 'up' } | { readonly status: 'down'; readonly code: string }
>;

/** A health indicator for `@nestjs/terminus`: `() => holdfast.isHealthy()`. */
export class HoldfastHealth {
  readonly #client: Client;

  constructor(client: Client) {
    this.#client = client;
  }

  /**
   * Up if a strong read of the keyspace succeeds within a second.
   *
   * @param name of the result
   */
  async isHealthy(name = 'holdfast', keyspace = 'default'): Promise<HoldfastHealthResult> {
    try {
      await this.#client.keyspace(keyspace).get(KEY, { deadlineMs: DEADLINE_MS });
      return { [name]: { status: 'up' } };
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      return { [name]: { status: 'down', code: error.code } };
    }
  }
}
