import { HoldfastError } from '@holdfast/client';
import { ALL_RIGHTS, type DynamoDb, toDynamoDbError } from '@holdfast/dynamodb';
import { type Random, randomChance, randomPick } from '@holdfast/io';
import type { TestClock } from '../rig/cluster.ts';

const ATTEMPTS = 4;
const RETRIED = new Set(['InternalServerError', 'ThrottlingException']);
const LOST_CHANCE = 0.15;
/** When the connection of an attempt breaks, and by how much its request can be delayed, in milliseconds. */
const DELAYS_MS = [0, 0, 1, 5, 50, 500];

/**
 * What an SDK of AWS does, over a network that breaks connections. An attempt that it has given up still runs, or even arrives after
 * the next one, at any gateway.
 */
export class Sdk {
  readonly #gateways: readonly Pick<DynamoDb, 'execute'>[];
  readonly #clock: TestClock;
  readonly #random: Random;
  #calls = 0;

  constructor(gateways: readonly Pick<DynamoDb, 'execute'>[], clock: TestClock, random: Random) {
    this.#gateways = gateways;
    this.#clock = clock;
    this.#random = random;
  }

  /** @throws DynamoDbError for a refusal; HoldfastError with the outcome `unknown` when all attempts have failed */
  async send<Output>(operation: string, input: object, service = 'DynamoDB'): Promise<Output> {
    const random = this.#random;
    const options = { rights: ALL_RIGHTS, region: 'local', invocation: String(++this.#calls) };
    const attempt = (): Promise<object> =>
      randomPick(random, this.#gateways).execute(`${service}_20120810.${operation}`, input, options);
    const pause = (): Promise<void> => this.#clock.sleep(randomPick(random, DELAYS_MS));
    for (let count = 1; ; count++) {
      if (count < ATTEMPTS && randomChance(random, LOST_CHANCE)) {
        pause()
          .then(attempt)
          .catch(() => undefined);
        await pause();
        continue;
      }
      try {
        return (await attempt()) as Output;
      } catch (error) {
        if (!(error instanceof HoldfastError)) throw error;
        const { code, retryable, info } = error;
        if (!RETRIED.has(toDynamoDbError({ code, retryable, status: info.status, title: info.title }).type))
          throw error;
        if (count === ATTEMPTS)
          throw new HoldfastError('HF_UNAVAILABLE', { outcome: 'unknown', cause: error });
      }
    }
  }
}
