import { createHmac } from 'node:crypto';
import type { CursorSecret } from '../core/cursors/cursor-secret.ts';

const SCOPE = Buffer.from('access key of DynamoDB');
/** An id that began with a hyphen would be taken for an option by command lines. */
const PREFIX = 'HF';
const CACHED_KEYS = 10_000;

/** What an access key id stands for. */
export interface AccessKey {
  /** A bearer token, which is authenticated as on any other route. */
  readonly token: string;
  readonly secretAccessKey: string;
}

/**
 * Signature Version 4 needs a secret that the server knows, but the cluster stores only digests of API keys. So the access key id is
 * the token itself, encrypted with the secret of the cluster, and the secret access key is derived from the token (ADR 0134). Nothing is
 * stored, and neither the records of the cluster nor the id alone can sign a request.
 */
export class Credentials {
  readonly #secret: CursorSecret;
  readonly #opened = new Map<string, AccessKey>();

  constructor(secret: CursorSecret) {
    this.#secret = secret;
  }

  /** The same token always gets the same pair. */
  async issue(token: string): Promise<{ readonly accessKeyId: string; readonly secretAccessKey: string }> {
    const cipher = await this.#secret.cipher();
    return {
      accessKeyId: PREFIX + cipher.seal(SCOPE, Buffer.from(token, 'latin1')),
      secretAccessKey: deriveSecret(token),
    };
  }

  /** Undefined for an id that this cluster has not issued. @throws HoldfastError `HF_UNAVAILABLE` */
  async open(accessKeyId: string): Promise<AccessKey | undefined> {
    const known = this.#opened.get(accessKeyId);
    if (known !== undefined || !accessKeyId.startsWith(PREFIX)) return known;
    const cipher = await this.#secret.cipher();
    let token: string;
    try {
      token = cipher.open(SCOPE, accessKeyId.slice(PREFIX.length)).toString('latin1');
    } catch {
      return undefined;
    }
    const key = { token, secretAccessKey: deriveSecret(token) };
    if (this.#opened.size >= CACHED_KEYS) this.#opened.clear();
    this.#opened.set(accessKeyId, key);
    return key;
  }
}

function deriveSecret(token: string): string {
  return createHmac('sha256', token).update(SCOPE).digest('hex');
}
