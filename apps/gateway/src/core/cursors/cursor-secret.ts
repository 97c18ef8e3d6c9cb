import { randomBytes } from 'node:crypto';
import type { SystemRecords } from '@holdfast/access';
import { HoldfastError } from '@holdfast/wire';
import { CURSOR_SECRET_BYTES, CursorCipher } from './cursor-cipher.ts';

const RECORD_KEY = 'secret/cursors';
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
 * The secret that all gateways of a cluster share. It is a record of the system keyspace, which no route exposes. The first
 * gateway creates it, and it never changes.
 */
export class ClusterCursorSecret implements CursorSecret {
  readonly #records: Pick<SystemRecords, 'peek' | 'get' | 'put'>;
  #cipher: CursorCipher | Promise<CursorCipher> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(records: Pick<SystemRecords, 'peek' | 'get' | 'put'>) {
    this.#records = records;
  }

  cipher(): CursorCipher | Promise<CursorCipher> {
    this.#cipher ??= this.#load().then(
      (secret) => (this.#cipher = new CursorCipher(secret)),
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

  async #load(): Promise<Uint8Array> {
    const json = (await this.#records.peek(RECORD_KEY, LOOKUP_MS_MAX))?.json ?? (await this.#create());
    const secret = Buffer.from(typeof json === 'string' ? json : '', 'hex');
    if (secret.length === CURSOR_SECRET_BYTES) return secret;
    throw new HoldfastError('HF_CORRUPTION', { detail: `${RECORD_KEY} is not a secret` });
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
