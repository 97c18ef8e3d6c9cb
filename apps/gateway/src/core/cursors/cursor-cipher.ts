import {
  createCipheriv,
  createDecipheriv,
  createHmac,
  createSecretKey,
  type KeyObject,
  timingSafeEqual,
} from 'node:crypto';
import { HoldfastError } from '@holdfast/wire';

/** The length of the secret of a {@link CursorCipher}, in bytes. */
export const CURSOR_SECRET_BYTES = 32;

const ALGORITHM = 'aes-256-ctr';
const IV_BYTES = 16;

/** Independent keys that are derived from one secret. */
interface Keys {
  readonly authentication: KeyObject;
  readonly encryption: KeyObject;
}

/**
 * Encrypts and authenticates cursors with the SIV construction (Rogaway and Shrimpton, "Deterministic Authenticated-Encryption",
 * section 4), from HMAC-SHA-256 and AES-256-CTR. A cursor is the base64url of a synthetic IV of 16 bytes and the ciphertext.
 *
 * The IV is the HMAC of the scope and the content, so it is also the tag, and a repeated request gets the same cursor.
 */
export class CursorCipher {
  readonly #keys: readonly Keys[];

  /** @param secrets the first one seals, and all of them open */
  constructor(...secrets: readonly Uint8Array[]) {
    this.#keys = secrets.map((secret) => ({
      authentication: deriveKey(secret, 'authentication'),
      encryption: deriveKey(secret, 'encryption'),
    }));
  }

  /** @param scope describes the request, including its keyspace; the cursor is only valid with the same bytes */
  seal(scope: Uint8Array, content: Uint8Array): string {
    const [{ authentication, encryption }] = this.#keys;
    const iv = computeIv(authentication, scope, content);
    return Buffer.concat([iv, createCipheriv(ALGORITHM, encryption, iv).update(content)]).toString(
      'base64url',
    );
  }

  /** @throws HoldfastError HF_BAD_REQUEST unless {@link seal} has made this cursor for the same scope. */
  open(scope: Uint8Array, cursor: string): Buffer {
    const bytes = Buffer.from(cursor, 'base64url');
    if (bytes.length < IV_BYTES || bytes.toString('base64url') !== cursor) throw invalid();
    const iv = bytes.subarray(0, IV_BYTES);
    for (const { authentication, encryption } of this.#keys) {
      const content = createDecipheriv(ALGORITHM, encryption, iv).update(bytes.subarray(IV_BYTES));
      if (timingSafeEqual(iv, computeIv(authentication, scope, content))) return content;
    }
    throw invalid();
  }
}

function deriveKey(secret: Uint8Array, purpose: keyof Keys): KeyObject {
  return createSecretKey(createHmac('sha256', secret).update(purpose).digest());
}

/** The length of the scope makes its boundary to the content unambiguous. */
function computeIv(key: KeyObject, scope: Uint8Array, content: Uint8Array): Buffer {
  return createHmac('sha256', key)
    .update(`${scope.length} `)
    .update(scope)
    .update(content)
    .digest()
    .subarray(0, IV_BYTES);
}

function invalid(): HoldfastError {
  const detail = 'invalid cursor: it was changed, or it belongs to another listing, statement or cluster';
  return new HoldfastError('HF_BAD_REQUEST', { detail });
}
