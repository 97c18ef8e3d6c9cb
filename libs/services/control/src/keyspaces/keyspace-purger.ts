import { type Cancel, type Clock, type Random, equalJitterMs } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { DirectIndexes } from '../indexes/indexes.ts';
import type { DirectSchemas } from '../schemas/schemas.ts';
import type { KeyspaceAdmin } from './keyspace-admin.ts';

/** Longest interval between checks for deleted keyspaces, in milliseconds. A check wakes a sleeping range. */
export const PURGE_INTERVAL_MS = 60_000;
/** Delay after a failed attempt, in milliseconds. */
const FAILED_MS = { base: 1000, cap: PURGE_INTERVAL_MS };

export interface PurgerOptions {
  readonly keyspaces: Pick<KeyspaceAdmin, 'abortStalledRestores' | 'deleted' | 'purge'>;
  /** The indexes of the keyspaces: interrupted changes of them are completed, too. */
  readonly indexes?: Pick<DirectIndexes, 'settle'> | undefined;
  /** Their schemas: interrupted changes are completed, and existing rows are validated. */
  readonly schemas?: Pick<DirectSchemas, 'settle'> | undefined;
  readonly clock: Clock;
  readonly random: Random;
  /** All data of a keyspace were removed. */
  readonly purged?: (name: string, keys: number) => void;
  /** The next attempt continues. */
  readonly failed?: (error: HoldfastError) => void;
}

/**
 * Completes the deletion of keyspaces in the background. It has no state of its own, because the records of the cluster
 * contain the remaining work. Several purgers can run at once, and each can continue the work of another.
 */
export class KeyspacePurger {
  readonly #options: PurgerOptions;
  #timer: Cancel | undefined;
  #isWorking = false;
  #isRequested = false;
  #isClosed = false;
  #failures = 0;

  /** Starts soon with the work that others have left. */
  constructor(options: PurgerOptions) {
    this.#options = options;
    this.#schedulePoll(equalJitterMs(FAILED_MS, 0, options.random));
  }

  /** A keyspace was deleted, or a validation has begun: check at once. */
  wake(): void {
    if (this.#isClosed) return;
    this.#isRequested = true;
    if (!this.#isWorking) this.#schedulePoll(0);
  }

  /** Starts no further steps. A running step ends, or fails when its client closes. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.();
  }

  #schedulePoll(delayMs: number): void {
    this.#timer?.();
    this.#timer = this.#options.clock.schedule(delayMs, () => void this.#work());
  }

  async #work(): Promise<void> {
    const { random, failed } = this.#options;
    this.#isWorking = true;
    this.#isRequested = false;
    try {
      await this.#purgeAll();
      this.#failures = 0;
    } catch (error) {
      this.#failures++;
      // Called by a timer, so an exception would end the process.
      const failure =
        error instanceof HoldfastError ? error : new HoldfastError('HF_INTERNAL', { cause: error });
      if (!this.#isClosed) failed?.(failure);
    } finally {
      this.#isWorking = false;
    }
    if (this.#isClosed) return;
    if (this.#failures > 0) this.#schedulePoll(equalJitterMs(FAILED_MS, this.#failures - 1, random));
    else
      this.#schedulePoll(
        this.#isRequested ? 0 : equalJitterMs({ base: PURGE_INTERVAL_MS, cap: PURGE_INTERVAL_MS }, 0, random),
      );
  }

  async #purgeAll(): Promise<void> {
    const { keyspaces, indexes, schemas, purged } = this.#options;
    await keyspaces.abortStalledRestores();
    await indexes?.settle();
    for (const name of new Set((await keyspaces.deleted()).map((info) => info.name))) {
      if (this.#isClosed) return;
      const keys = await keyspaces.purge(name);
      purged?.(name, keys);
    }
    if (await schemas?.settle()) this.#isRequested = true;
  }
}
