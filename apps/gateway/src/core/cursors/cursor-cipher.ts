import { createCipheriv, createHmac, createSecretKey, type KeyObject, timingSafeEqual } from 'node:crypto';
import { type HoldfastError, invalidCursor } from '@holdfast/wire';

/** The length of the secret of a {@link CursorCipher}, in bytes. */
export const CURSOR_SECRET_BYTES = 32;

const ALGORITHM = 'aes-256-ctr';
const TAG_BYTES = 16;

interface Keys {
  readonly authentication: KeyObject;
  readonly encryption: KeyObject;
}

/**
 * Encrypts and authenticates cursors with a synthetic IV (SIV; Rogaway and Shrimpton, Eurocrypt 2006). A cursor is the base64url of:
 *
 * ```
 *  0     16
 *  +-----+------------+
 *  | tag | ciphertext |
 *  +-----+------------+
 * ```
 *
 * The tag is an HMAC-SHA256 of the scope and the content, and also the first counter block of AES-256-CTR. So a repeated request gets
 * the same cursor, and the keys can be derived once: with random nonces, GCM would allow only 2^32 cursors for a key.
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
    const [keys] = this.#keys;
    const tag = computeTag(keys, scope, content);
    return Buffer.concat([tag, applyKeystream(keys, tag, content)]).toString('base64url');
  }

  /** @throws HoldfastError HF_CURSOR_INVALID unless {@link seal} has made this cursor for the same scope. */
  open(scope: Uint8Array, cursor: string): Buffer {
    const bytes = Buffer.from(cursor, 'base64url');
    if (bytes.length < TAG_BYTES || bytes.toString('base64url') !== cursor) throw invalid();
    const tag = bytes.subarray(0, TAG_BYTES);
    // During a rotation, another secret may have sealed it.
    for (const keys of this.#keys) {
      const content = applyKeystream(keys, tag, bytes.subarray(TAG_BYTES));
      if (timingSafeEqual(tag, computeTag(keys, scope, content))) return content;
    }
    throw invalid();
  }

  /** For content that its receiver may know: the tag, and then the content itself. Its scope must differ from all those of {@link seal}. */
  sign(scope: Uint8Array, content: Uint8Array): Buffer {
    return Buffer.concat([computeTag(this.#keys[0], scope, content), content]);
  }

  /** The content; undefined unless {@link sign} has returned these bytes for the same scope. */
  verify(scope: Uint8Array, signed: Uint8Array): Uint8Array | undefined {
    const [tag, content] = [signed.subarray(0, TAG_BYTES), signed.subarray(TAG_BYTES)];
    const isSigner = (keys: Keys): boolean => timingSafeEqual(tag, computeTag(keys, scope, content));
    return tag.length === TAG_BYTES && this.#keys.some(isSigner) ? content : undefined;
  }
}

function deriveKey(secret: Uint8Array, purpose: keyof Keys): KeyObject {
  return createSecretKey(createHmac('sha256', secret).update(purpose).digest());
}

/** With one call of `update`, and with the digest as text instead of a new buffer, a tag takes half of the time (Node.js 26). */
function computeTag({ authentication }: Keys, scope: Uint8Array, content: Uint8Array): Buffer {
  const message = Buffer.concat([Buffer.from(`${scope.length} `), scope, content]);
  const digest = createHmac('sha256', authentication).update(message).digest('binary');
  return Buffer.from(digest.slice(0, TAG_BYTES), 'binary');
}

/** Encrypts or decrypts. A stream cipher holds back nothing for `final`. */
function applyKeystream({ encryption }: Keys, tag: Uint8Array, bytes: Uint8Array): Buffer {
  return createCipheriv(ALGORITHM, encryption, tag).update(bytes);
}

function invalid(): HoldfastError {
  return invalidCursor('it was changed, or it belongs to another listing, statement or cluster');
}
