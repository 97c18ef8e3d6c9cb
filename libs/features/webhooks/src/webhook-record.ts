/** The record of a webhook, and the pure rules for its secrets (ADR 0126). */
import type { OwnerInfo } from '@holdfast/client';
import { badRequest } from '@holdfast/wire';

/**
 * Webhooks in one cluster.
 *
 * Every gateway keeps a watch for each of them.
 */
export const WEBHOOKS_MAX = 1000;
/** Requests that one gateway sends to one webhook at the same time. */
export const WEBHOOK_CONCURRENCY_MAX = 64;
/**
 * The sum of the concurrency of all webhooks.
 *
 * It bounds the sockets that deliveries take in a gateway.
 */
export const WEBHOOK_CONCURRENCY_TOTAL_MAX = 4096;
/** The time limit of one request of a webhook, in milliseconds. */
export const WEBHOOK_TIMEOUT_MS_MAX = 60_000;
/** The URL of a webhook, in characters. */
export const WEBHOOK_URL_CHARS_MAX = 2048;
/**
 * Secrets of one webhook that are valid at the same time.
 *
 * Each adds a signature to every request.
 */
export const WEBHOOK_SECRETS_MAX = 4;
/** How long a replaced secret of a webhook stays valid, in milliseconds: 30 days. */
export const WEBHOOK_OVERLAP_MS_MAX: number = 30 * 24 * 60 * 60 * 1000;

export const WEBHOOK_FORMATS = ['plain', 'cloudevents'] as const;

export interface WebhookSettings {
  /** Who has set it last. */
  readonly owner: OwnerInfo;
  readonly url: string;
  readonly format: (typeof WEBHOOK_FORMATS)[number];
  readonly timeoutMs: number;
  /** For each gateway. */
  readonly concurrency: number;
  readonly paused: boolean;
}

export interface WebhookSecret {
  /** `whsec_` and the base64 of the key, encrypted with the wrapping key. */
  readonly wrapped: string;
  /** Milliseconds since 1970. The current secret has none. */
  readonly expiresAtMs?: number | undefined;
}

export interface WebhookRecord extends WebhookSettings {
  readonly keyspace: string;
  /** The internal keyspace with the queue. A later keyspace of the same name has another one, and so does not inherit the webhook. */
  readonly companion: string;
  readonly queue: string;
  /** 1 for the first secret, and one more after each rotation. The audit log shows rotations by it. */
  readonly secretVersion: number;
  /** The newest comes first. */
  readonly secrets: readonly WebhookSecret[];
}

export function listValidSecrets(secrets: readonly WebhookSecret[], nowMs: number): readonly WebhookSecret[] {
  return secrets.filter(({ expiresAtMs = Number.POSITIVE_INFINITY }) => nowMs < expiresAtMs);
}

/**
 * Adds a secret. All earlier ones stay valid for at most `overlapMs`, so 0 revokes them.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` if more than {@link WEBHOOK_SECRETS_MAX} would be valid
 */
export function rotateSecrets(
  secrets: readonly WebhookSecret[],
  wrapped: string,
  overlapMs: number,
  nowMs: number,
): readonly WebhookSecret[] {
  const endMs = nowMs + overlapMs;
  // They are dropped instead of being compared with the time later, when the clock of another gateway could be behind.
  const earlier = listValidSecrets(
    secrets.map((secret) => ({ ...secret, expiresAtMs: Math.min(secret.expiresAtMs ?? endMs, endMs) })),
    nowMs,
  );
  if (earlier.length < WEBHOOK_SECRETS_MAX) return [{ wrapped }, ...earlier];
  throw badRequest(
    `a webhook has at most ${WEBHOOK_SECRETS_MAX} valid secrets; wait until one expires, or revoke the earlier ones with an overlap of 0`,
  );
}
