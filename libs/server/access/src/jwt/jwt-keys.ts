import { asError, type Clock } from '@holdfast/io';
import type { Logger } from '@holdfast/telemetry';
import { createLocalJWKSet, errors, type JSONWebKeySet, type JWTVerifyGetKey } from 'jose';
import { z } from 'zod';
import type { KeySource } from './key-sources.ts';

const jwksSchema = z.object({ keys: z.array(z.looseObject({ kty: z.string() })) });

/**
 * The public keys that verify JWTs (RFC 7517). They are read again in the background, so they are replaced without a restart,
 * and no request waits for their source. While the source fails, the last keys stay in use, up to its `ageMsMax`.
 */
export class JwtKeys {
  readonly #source: KeySource;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #log: Pick<Logger, 'info' | 'warn' | 'error'>;
  /** Undefined before the first read has succeeded, and when they have become too old. */
  #current: { readonly text: string; readonly find: JWTVerifyGetKey } | undefined;
  #changes = 0;
  #readAtMs = Number.NEGATIVE_INFINITY;
  #triedAtMs = Number.NEGATIVE_INFINITY;
  #reading: Promise<void> | undefined;
  /** Why the last read has failed. */
  #failure: Error | undefined;

  /** @throws Error when the initial text of the source is no set of public keys */
  constructor(
    source: KeySource,
    clock: Pick<Clock, 'monotonicMs'>,
    log: Pick<Logger, 'info' | 'warn' | 'error'>,
  ) {
    this.#source = source;
    this.#clock = clock;
    this.#log = log;
    if (source.initialText === undefined) return;
    this.#triedAtMs = clock.monotonicMs();
    this.#use(source.initialText);
  }

  /** How often the keys have changed: a token that was verified before the last change has to be verified again. */
  get changes(): number {
    return this.#changes;
  }

  /** Reads the keys if that is due, and drops them if they are too old. Call it about once a second. Never rejects. */
  poll(): Promise<void> {
    this.#dropIfOld();
    const { refreshMs, retryMs } = this.#source;
    return this.#refreshAfter(
      this.#failure === undefined && this.#current !== undefined ? refreshMs : retryMs,
    );
  }

  /** @throws JOSEError when no key matches; Error when there are no keys */
  readonly find: JWTVerifyGetKey = async (header, token) => {
    this.#dropIfOld();
    try {
      if (this.#current !== undefined) return await this.#current.find(header, token);
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
    }
    await this.#refreshAfter(this.#source.retryMs);
    if (this.#current === undefined) throw new Error('there are no keys', { cause: this.#failure });
    return this.#current.find(header, token);
  };

  #refreshAfter(intervalMs: number): Promise<void> {
    if (this.#reading === undefined && this.#clock.monotonicMs() - this.#triedAtMs >= intervalMs)
      this.#reading = this.#read().finally(() => (this.#reading = undefined));
    return this.#reading ?? Promise.resolve();
  }

  async #read(): Promise<void> {
    const { name: source } = this.#source;
    this.#triedAtMs = this.#clock.monotonicMs();
    try {
      this.#use(await this.#source.read());
      if (this.#failure !== undefined) this.#log.info({ source }, 'the keys for JWTs can be read again');
      this.#failure = undefined;
    } catch (thrown) {
      const error = asError(thrown);
      if (describe(error) !== (this.#failure && describe(this.#failure))) {
        const effect = this.#current === undefined ? 'no JWT is accepted' : 'the previous ones stay in use';
        this.#log.warn({ source, reason: describe(error) }, `the keys for JWTs cannot be read: ${effect}`);
      }
      this.#failure = error;
    }
  }

  #use(text: string): void {
    if (text !== this.#current?.text) {
      this.#current = { text, find: parseKeySet(text) };
      this.#changes++;
    }
    this.#readAtMs = this.#clock.monotonicMs();
  }

  #dropIfOld(): void {
    const { name: source, ageMsMax } = this.#source;
    if (this.#current === undefined || this.#clock.monotonicMs() - this.#readAtMs <= ageMsMax) return;
    this.#current = undefined;
    this.#changes++;
    this.#log.error(
      { source },
      'the keys for JWTs are older than HOLDFAST_JWT_KEYS_MAX_AGE_MINUTES: no JWT is accepted until they can be read',
    );
  }
}

function parseKeySet(text: string): JWTVerifyGetKey {
  const { success, data, error } = jwksSchema.safeParse(JSON.parse(text));
  if (!success) throw new Error(`not a JSON Web Key Set: ${z.prettifyError(error)}`);
  for (const key of data.keys) {
    if ('d' in key || 'k' in key) throw new Error('holds a private key; only public ones belong there');
  }
  return createLocalJWKSet(data as JSONWebKeySet);
}

/** `fetch` has a general message, and the specific one in the cause. */
function describe({ message, cause }: Error): string {
  return cause instanceof Error ? `${message}: ${cause.message}` : message;
}
