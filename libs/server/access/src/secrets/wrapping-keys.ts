import { readWrappingKeyId } from '@holdfast/catalog';
import { MasterKeys } from '@holdfast/encryption';
import { utf8 } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { z } from 'zod';

export const wrappingKeySetting = z
  .string()
  .regex(
    /^\s*[0-9a-f]{64}(?:[\s,]+[0-9a-f]{64}){0,15}\s*$/i,
    'expected 1 to 16 keys of 64 hexadecimal digits',
  )
  .optional()
  .describe(
    'Encrypts the stored secrets of webhooks and DynamoDB credentials, which are not available without it: 64 hexadecimal digits, from `openssl rand -hex 32`. Required in production, and the same on all gateways. No backup contains it. During a rotation, one key per line, the active one first.',
  );

/**
 * Encrypts the secrets that a gateway has to know, and of which a digest is therefore not enough. The keys are a setting, so neither
 * the data nodes nor their backups have them (ADR 0147). The first key wraps, and all of them unwrap.
 */
export class WrappingKeys {
  #keys: MasterKeys | undefined;
  readonly #listeners: (() => void)[] = [];

  /** @param text the value of {@link wrappingKeySetting} */
  constructor(text?: string) {
    this.replace(text);
  }

  /** The active one comes first. A key cannot be computed from its id. */
  get ids(): readonly string[] {
    return this.#keys?.ids ?? [];
  }

  replace(text: string | undefined): void {
    this.#keys = text === undefined ? undefined : MasterKeys.parse(text, 'HOLDFAST_WRAPPING_KEY');
    for (const listener of this.#listeners) listener();
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** See `MasterKeys.derive`. */
  derive(purpose: string): readonly Uint8Array[] {
    return this.#keys?.derive(purpose) ?? [];
  }

  /**
   * @param context names the purpose and the holder of the secret, which cannot be unwrapped for any other
   * @throws HoldfastError `HF_UNSUPPORTED` without a key
   */
  wrap(secret: string, context: string): string {
    if (this.#keys === undefined) {
      const detail =
        'this gateway cannot store secrets: set HOLDFAST_WRAPPING_KEY to the output of `openssl rand -hex 32`';
      throw new HoldfastError('HF_UNSUPPORTED', { detail });
    }
    const ciphertext = Buffer.from(this.#keys.wrap(utf8(secret), utf8(context)));
    return `${this.#keys.activeId}.${ciphertext.toString('base64url')}`;
  }

  /** Undefined if its key is missing, or it has been changed. */
  unwrap(wrapped: string, context: string): string | undefined {
    const id = readWrappingKeyId(wrapped);
    const secret = this.#keys?.unwrap(
      id,
      Buffer.from(wrapped.slice(id.length + 1), 'base64url'),
      utf8(context),
    );
    return secret && Buffer.from(secret).toString();
  }

  /** The same secret under the active key. Returns `wrapped` itself if it is under that key already, or cannot be unwrapped. */
  rewrap(wrapped: string, context: string): string {
    const secret =
      readWrappingKeyId(wrapped) === this.#keys?.activeId ? undefined : this.unwrap(wrapped, context);
    return secret === undefined ? wrapped : this.wrap(secret, context);
  }
}
