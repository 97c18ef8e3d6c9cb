import { randomBytes } from 'node:crypto';
import type { SystemRecords, WrappingKeys } from '@holdfast/access';
import { HoldfastError } from '@holdfast/wire';
import { CURSOR_SECRET_BYTES, CursorCipher } from './cursor-cipher.ts';

const RECORD_KEY = 'cursor-salt';
/** Deadline of each operation on the record, in milliseconds. */
const LOOKUP_MS_MAX = 2000;
/** Pause between attempts to load the secret in the background, in milliseconds. */
const RETRY_MS = 250;

/** Provides the cipher for the cursors of a gateway. */
export interface CursorSecret {
  /** @throws HoldfastError HF_UNAVAILABLE, as a rejection, when the secret cannot be read at the moment. */
  cipher(): CursorCipher | Promise<CursorCipher>;
}

const PROCESS_CIPHER = new CursorCipher(randomBytes(CURSOR_SECRET_BYTES));
/** For gateways in tests: their cursors are valid in this process only. */
export const PROCESS_CURSOR_SECRET: CursorSecret = { cipher: () => PROCESS_CIPHER };

/**
 * The secret that all gateways of a cluster share. It is derived from the wrapping key, so that it rotates with it and no backup
 * contains it, and from a stored salt, so that the cursors of a cluster are not valid in its restored copy. The first gateway creates the
 * salt, and it never changes. A gateway in development can lack a wrapping key, and then uses the salt itself.
 */
export class ClusterCursorSecret implements CursorSecret {
  readonly #records: Pick<SystemRecords, 'peek' | 'get' | 'put'>;
  readonly #keys: WrappingKeys;
  #cipher: CursorCipher | Promise<CursorCipher> | undefined;
  #salt: Buffer | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(records: Pick<SystemRecords, 'peek' | 'get' | 'put'>, keys: WrappingKeys) {
    this.#records = records;
    this.#keys = keys;
    keys.onChange(() => this.#salt && this.#derive(this.#salt));
  }

  cipher(): CursorCipher | Promise<CursorCipher> {
    this.#cipher ??= this.#load().then(
      (salt) => this.#derive(salt),
      (cause: unknown) => {
        this.#cipher = undefined;
        const detail = 'the secret for cursors cannot be read at the moment';
        throw new HoldfastError('HF_UNAVAILABLE', { detail, outcome: 'not_applied', cause });
      },
    );
    return this.#cipher;
  }

  /** Loads the secret in the background until that succeeds: creating it needs a majority, which weak reads do not. */
  preload(): void {
    Promise.resolve(this.cipher()).catch(() => {
      if (!this.#isClosed) this.#timer = setTimeout(() => this.preload(), RETRY_MS).unref();
    });
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  #derive(salt: Buffer): CursorCipher {
    const secrets = this.#keys.derive(`holdfast cursors ${salt.toString('hex')}`);
    this.#salt = salt;
    return (this.#cipher = new CursorCipher(...(secrets.length > 0 ? secrets : [salt])));
  }

  async #load(): Promise<Buffer> {
    const json = (await this.#records.peek(RECORD_KEY, LOOKUP_MS_MAX))?.json ?? (await this.#create());
    const salt = Buffer.from(typeof json === 'string' ? json : '', 'hex');
    if (salt.length === CURSOR_SECRET_BYTES) return salt;
    throw new HoldfastError('HF_CORRUPTION', { detail: `${RECORD_KEY} is not a salt` });
  }

  /** Returns the content of the record, which another gateway may have created first. */
  async #create(): Promise<unknown> {
    const json = randomBytes(CURSOR_SECRET_BYTES).toString('hex');
    try {
      await this.#records.put(RECORD_KEY, json, { expect: 'absent', deadlineMs: LOOKUP_MS_MAX });
      return json;
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code !== 'HF_PRECONDITION_FAILED') throw error;
      return (await this.#records.get(RECORD_KEY, LOOKUP_MS_MAX))?.json;
    }
  }
}
