import {
  createCipheriv,
  createDecipheriv,
  createSecretKey,
  hkdfSync,
  type KeyObject,
  randomBytes,
} from 'node:crypto';

/** Size of master keys and data keys, in bytes. */
export const KEY_BYTES = 32;
export const KEY_ID_BYTES = 8;
/**
 * Most master keys of a node.
 *
 * This is more than any rotation needs.
 */
const MASTER_KEYS_MAX = 16;

const WRAP_CIPHER = 'aes-256-gcm';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
/** Size of a wrapped data key: nonce, ciphertext, tag. */
export const WRAPPED_BYTES = NONCE_BYTES + KEY_BYTES + TAG_BYTES;

/** A master key is missing, malformed or not the right one. The message never contains a key. */
export class EncryptionKeyError extends Error {
  override readonly name = 'EncryptionKeyError';
}

/** The master keys of a process. The first one wraps data keys; the others only unwrap them, during a rotation. */
export class MasterKeys {
  /** The id of the first key: 16 hexadecimal digits, from which the key cannot be computed. */
  readonly activeId: string;
  readonly #secrets: readonly Buffer[];
  readonly #wrappingKeys = new Map<string, KeyObject>();

  /**
   * @param text keys of 64 hexadecimal digits, separated by commas or white space
   * @param origin names the text in errors
   * @throws EncryptionKeyError
   */
  static parse(text: string, origin: string): MasterKeys {
    const words = text.split(/[\s,]+/).filter((word) => word !== '');
    if (words.length === 0 || words.length > MASTER_KEYS_MAX)
      throw new EncryptionKeyError(`${origin} has ${words.length} keys; expected 1 to ${MASTER_KEYS_MAX}`);
    const invalid = words.findIndex((word) => !/^[0-9a-f]{64}$/i.test(word));
    if (invalid >= 0)
      throw new EncryptionKeyError(`key ${invalid + 1} of ${origin} is not 64 hexadecimal digits`);
    return new MasterKeys(words.map((word) => Buffer.from(word, 'hex')));
  }

  private constructor(secrets: readonly Buffer[]) {
    this.#secrets = secrets;
    this.activeId = deriveId(secrets[0]);
    for (const secret of secrets)
      this.#wrappingKeys.set(
        deriveId(secret),
        createSecretKey(derive(secret, 'holdfast key wrapping', KEY_BYTES)),
      );
  }

  /** The keys themselves, as {@link MasterKeys.parse} reads them: for other threads. */
  reveal(): string {
    return this.#secrets.map((secret) => secret.toString('hex')).join(',');
  }

  /** An independent key for another purpose from each master key, that of the active one first. */
  derive(purpose: string): readonly Uint8Array[] {
    return this.#secrets.map((secret) => derive(secret, purpose, KEY_BYTES));
  }

  /** The ids of all keys, the active one first. */
  get ids(): readonly string[] {
    return [...this.#wrappingKeys.keys()];
  }

  /**
   * Encrypts a data key with the active key. The nonce is random, so a master key can wrap 2^32 files (NIST SP 800-38D,
   * section 8.3).
   *
   * @param context is authenticated with it
   */
  wrap(dataKey: Uint8Array, context: Uint8Array): Uint8Array {
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(WRAP_CIPHER, this.#wrappingKeys.get(this.activeId)!, nonce).setAAD(context);
    return Buffer.concat([nonce, cipher.update(dataKey), cipher.final(), cipher.getAuthTag()]);
  }

  /** The data key; undefined when there is no master key with this id, or the bytes were changed. */
  unwrap(id: string, wrapped: Uint8Array, context: Uint8Array): Uint8Array | undefined {
    const key = this.#wrappingKeys.get(id);
    if (key === undefined || wrapped.length < NONCE_BYTES + TAG_BYTES) return undefined;
    const cipher = createDecipheriv(WRAP_CIPHER, key, wrapped.subarray(0, NONCE_BYTES))
      .setAAD(context)
      .setAuthTag(wrapped.subarray(-TAG_BYTES));
    const dataKey = cipher.update(wrapped.subarray(NONCE_BYTES, -TAG_BYTES));
    try {
      cipher.final();
    } catch {
      return undefined;
    }
    return dataKey;
  }
}

function deriveId(secret: Uint8Array): string {
  return derive(secret, 'holdfast key id', KEY_ID_BYTES).toString('hex');
}

/** HKDF (RFC 5869), so that each purpose has a key of its own. */
function derive(secret: Uint8Array, purpose: string, bytes: number): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, '', purpose, bytes));
}
