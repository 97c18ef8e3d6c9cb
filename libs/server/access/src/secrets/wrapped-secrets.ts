import { isDeepStrictEqual } from 'node:util';
import { WRAPPING_KEY_IDS_KEY } from '@holdfast/catalog';
import { type Cancel, type Clock, Slots } from '@holdfast/io';
import type { SystemRecords } from '../cluster/system-records.ts';
import type { WrappingKeys } from './wrapping-keys.ts';

/** The pause after a failure of the cluster, in milliseconds. */
const RETRY_MS = 500;

export interface Rewrapped {
  /** Of the active key, if there is one. */
  readonly keyId: string | undefined;
  /** The records that were under another key, and are now under the active one. */
  rewrapped: number;
  /** Names what no key of this gateway unwraps. */
  readonly unreadable: string[];
}

/** A kind of record with wrapped secrets. */
export interface SecretHolder {
  /** Puts all its secrets under the active key, and adds them to `result`. @throws HoldfastError */
  rewrap(result: Rewrapped): Promise<void>;
}

/** Makes the records of the cluster follow the wrapping keys of this gateway. */
export class WrappedSecrets {
  readonly keys: WrappingKeys;
  readonly #records: Pick<SystemRecords, 'get' | 'put'>;
  readonly #clock: Pick<Clock, 'schedule'>;
  #holders: readonly SecretHolder[] = [];
  readonly #mutex = new Slots(1);
  #cancelRetry: Cancel | undefined;
  #isClosed = false;

  constructor(
    keys: WrappingKeys,
    records: Pick<SystemRecords, 'get' | 'put'>,
    clock: Pick<Clock, 'schedule'>,
  ) {
    this.keys = keys;
    this.#records = records;
    this.#clock = clock;
  }

  /** Now and after each change of the keys, publishes their ids and, during a rotation, rewraps in the background. */
  start(holders: readonly SecretHolder[]): void {
    this.#holders = holders;
    this.keys.onChange(() => this.#follow());
    this.#follow();
  }

  /** Afterwards no secret needs any key but the active one, provided that all gateways have activated it. @throws HoldfastError */
  rewrap(): Promise<Rewrapped> {
    return this.#run(this.#holders);
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelRetry?.();
  }

  #follow(): void {
    this.#run(this.keys.ids.length > 1 ? this.#holders : []).catch(() => {
      this.#cancelRetry?.();
      if (!this.#isClosed) this.#cancelRetry = this.#clock.schedule(RETRY_MS, () => this.#follow());
    });
  }

  /** One run at a time, so that earlier keys never replace later ones. */
  #run(holders: readonly SecretHolder[]): Promise<Rewrapped> {
    return this.#mutex.run(async () => {
      const { ids } = this.keys;
      if (ids.length > 0 && !isDeepStrictEqual((await this.#records.get(WRAPPING_KEY_IDS_KEY))?.json, ids))
        await this.#records.put(WRAPPING_KEY_IDS_KEY, ids);
      const result: Rewrapped = { keyId: ids.at(0), rewrapped: 0, unreadable: [] };
      for (const holder of holders) await holder.rewrap(result);
      return result;
    });
  }
}
