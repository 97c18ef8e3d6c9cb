import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import type { Clock } from '@holdfast/io';
import { asError } from '@holdfast/io';
import { createLocalJWKSet, errors, type JSONWebKeySet, type JWTVerifyGetKey } from 'jose';
import { z } from 'zod';

/** How often the file is looked at while tokens come in, in milliseconds. */
const POLL_INTERVAL_MS = 2000;
/** A token with an unknown key makes the file be read at once, but not more often than this, in milliseconds. */
const COOLDOWN_MS = 500;

const jwksSchema = z.object({ keys: z.array(z.looseObject({ kty: z.string() })) });

/**
 * The public keys in a file (RFC 7517). The file is read again while it is used, so keys are exchanged without a
 * restart. As long as it can't be read, or is no key set, the keys that were there last go on to hold.
 */
export class JwtKeyFile {
  readonly #path: string;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #failed: (error: Error) => void;
  #text: string;
  #keys: JWTVerifyGetKey;
  #changes = 0;
  #polledAtMs: number;
  #poll: Promise<void> | undefined;
  #isFailing = false;

  /**
   * @param failed called with the reason when the file cannot be used any more: once, until it can.
   * @throws Error that names the problem of the file.
   */
  constructor(path: string, clock: Pick<Clock, 'monotonicMs'>, failed: (error: Error) => void) {
    this.#path = path;
    this.#clock = clock;
    this.#failed = failed;
    this.#text = readFileSync(path, 'utf8');
    this.#keys = keysIn(this.#text);
    this.#polledAtMs = clock.monotonicMs();
  }

  /** How often the keys have changed: a token that was verified before the last change has to be verified again. */
  get changes(): number {
    if (this.#ageMs() >= POLL_INTERVAL_MS) void this.#again();
    return this.#changes;
  }

  readonly find: JWTVerifyGetKey = async (header, token) => {
    try {
      return await this.#keys(header, token);
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey) || this.#ageMs() < COOLDOWN_MS) throw error;
      await this.#again();
      return this.#keys(header, token);
    }
  };

  #ageMs(): number {
    return this.#clock.monotonicMs() - this.#polledAtMs;
  }

  #again(): Promise<void> {
    this.#poll ??= this.#read().finally(() => {
      this.#poll = undefined;
    });
    return this.#poll;
  }

  async #read(): Promise<void> {
    this.#polledAtMs = this.#clock.monotonicMs();
    try {
      const text = await readFile(this.#path, 'utf8');
      if (text !== this.#text) {
        this.#keys = keysIn(text);
        this.#text = text;
        this.#changes++;
      }
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing) this.#failed(asError(error));
      this.#isFailing = true;
    }
  }
}

function keysIn(text: string): JWTVerifyGetKey {
  const { success, data, error } = jwksSchema.safeParse(JSON.parse(text));
  if (!success) throw new Error(`not a JSON Web Key Set: ${z.prettifyError(error)}`);
  for (const key of data.keys) {
    if ('d' in key || 'k' in key) throw new Error('holds a private key; only public ones belong there');
  }
  return createLocalJWKSet(data as JSONWebKeySet);
}
