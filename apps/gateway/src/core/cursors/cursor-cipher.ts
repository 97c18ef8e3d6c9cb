import { createCipheriv, createDecipheriv, createHmac } from 'node:crypto';
import { HoldfastError } from '@holdfast/wire';

/** The length of the secret of a {@link CursorCipher}, in bytes. */
export const CURSOR_SECRET_BYTES = 32;

const ALGORITHM = 'aes-256-gcm';
const SALT_BYTES = 16;
const TAG_BYTES = 16;
/** Each key encrypts a single message, so the nonce can be constant. */
const NONCE = new Uint8Array(12);

/**
 * Encrypts and authenticates cursors with AES-256-GCM. A cursor is the base64url of:
 *
 * ```
 *  0      16    32
 *  +------+-----+------------+
 *  | salt | tag | ciphertext |
 *  +------+-----+------------+
 * ```
 *
 * The key of each cursor is derived from the secret and the salt, because a single key
 * is only good for 2^32 random nonces. The salt is an HMAC of the content, so a repeated request gets the same cursor.
 */
export class CursorCipher {
  readonly #secrets: readonly Uint8Array[];

  /** @param secrets the first one seals, and all of them open */
  constructor(...secrets: readonly Uint8Array[]) {
    this.#secrets = secrets;
  }

  /** @param scope describes the request, including its keyspace; the cursor is only valid with the same bytes */
  seal(scope: Uint8Array, content: Uint8Array): string {
    const [secret] = this.#secrets;
    const salt = hmac(secret, `salt ${scope.length} `)
      .update(scope)
      .update(content)
      .digest()
      .subarray(0, SALT_BYTES);
    const cipher = createCipheriv(ALGORITHM, deriveKey(secret, salt), NONCE).setAAD(scope);
    const ciphertext = Buffer.concat([cipher.update(content), cipher.final()]);
    return Buffer.concat([salt, cipher.getAuthTag(), ciphertext]).toString('base64url');
  }

  /** @throws HoldfastError HF_BAD_REQUEST unless {@link seal} has made this cursor for the same scope. */
  open(scope: Uint8Array, cursor: string): Buffer {
    const bytes = Buffer.from(cursor, 'base64url');
    if (bytes.length < SALT_BYTES + TAG_BYTES || bytes.toString('base64url') !== cursor) throw invalid();
    for (const secret of this.#secrets) {
      const decipher = createDecipheriv(ALGORITHM, deriveKey(secret, bytes.subarray(0, SALT_BYTES)), NONCE);
      decipher.setAAD(scope).setAuthTag(bytes.subarray(SALT_BYTES, SALT_BYTES + TAG_BYTES));
      try {
        return Buffer.concat([decipher.update(bytes.subarray(SALT_BYTES + TAG_BYTES)), decipher.final()]);
      } catch {
        // During a rotation, another secret may have sealed it.
      }
    }
    throw invalid();
  }
}

function deriveKey(secret: Uint8Array, salt: Uint8Array): Buffer {
  return hmac(secret, 'key ').update(salt).digest();
}

function hmac(secret: Uint8Array, purpose: string): ReturnType<typeof createHmac> {
  return createHmac('sha256', secret).update(purpose);
}

function invalid(): HoldfastError {
  const detail = 'invalid cursor: it was changed, or it belongs to another listing, statement or cluster';
  return new HoldfastError('HF_BAD_REQUEST', { detail });
}
