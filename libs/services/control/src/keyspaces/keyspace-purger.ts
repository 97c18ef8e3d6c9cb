import { type Clock, equalJitterMs, PeriodicTask, type Random } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { DirectIndexes } from '../indexes/indexes.ts';
import type { DirectSchemas } from '../schemas/schemas.ts';
import type { KeyspaceAdmin } from './keyspace-admin.ts';

/** Longest interval between checks for deleted keyspaces, in milliseconds. A check wakes a sleeping range. */
export const PURGE_INTERVAL_MS = 60_000;
/** Delay after a failed attempt, in milliseconds. */
const FAILED_MS = { base: 1000, cap: PURGE_INTERVAL_MS };

/** The dependencies and the callbacks of a {@link KeyspacePurger}. */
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
  /** Reports an error. The next attempt continues. */
  readonly failed?: (error: HoldfastError) => void;
}

/**
 * Completes the deletion of keyspaces in the background. It has no state of its own, because the records of the cluster
 * contain the remaining work. Several purgers can run at once, and each can continue the work of another.
 */
export class KeyspacePurger {
  readonly #options: PurgerOptions;
  readonly #task: PeriodicTask;

  /** Starts soon with the work that others have left. */
  constructor(options: PurgerOptions) {
    this.#options = options;
    const { clock, random, failed } = options;
    this.#task = new PeriodicTask({
      clock,
      intervalMs: (failures) =>
        failures > 0
          ? equalJitterMs(FAILED_MS, failures - 1, random)
          : equalJitterMs({ base: PURGE_INTERVAL_MS, cap: PURGE_INTERVAL_MS }, 0, random),
      run: () => this.#purgeAll(),
      failed: (cause) =>
        failed?.(cause instanceof HoldfastError ? cause : new HoldfastError('HF_INTERNAL', { cause })),
    }).start(equalJitterMs(FAILED_MS, 0, random));
  }

  /** A keyspace was deleted, or a validation has begun: check at once. */
  wake(): void {
    this.#task.wake();
  }

  /** Starts no further steps. A running step ends, or fails when its client closes. */
  close(): void {
    this.#task.close();
  }

  async #purgeAll(): Promise<void> {
    const { keyspaces, indexes, schemas, purged } = this.#options;
    await keyspaces.abortStalledRestores();
    await indexes?.settle();
    for (const name of new Set((await keyspaces.deleted()).map((info) => info.name))) {
      if (this.#task.isClosed) return;
      const keys = await keyspaces.purge(name);
      purged?.(name, keys);
    }
    if (await schemas?.settle()) this.#task.wake();
  }
}
