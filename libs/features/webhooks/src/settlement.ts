import { BACKOFF_MS_MAX } from '@holdfast/coordination';
import type { SendResult } from './webhook-sender.ts';

const DEFERRAL_MS_MIN = 1000;

/** What becomes of a message after a request. A deferral does not use an attempt. */
export type Settlement =
  | { readonly outcome: 'delivered' }
  | { readonly outcome: 'failed'; readonly error: string }
  | { readonly outcome: 'deferred'; readonly error?: string; readonly delayMs: number };

/** Only 2xx is a success. @param nowMs milliseconds since 1970 */
export function decideSettlement(result: SendResult, nowMs: number): Settlement {
  if (result.status === undefined) return { outcome: 'failed', error: result.error };
  const { status, retryAfter = '' } = result;
  if (status >= 200 && status < 300) return { outcome: 'delivered' };
  const isRedirect = status >= 300 && status < 400;
  const error = `the response has the status ${status}${isRedirect ? ', and redirects are not followed' : ''}`;
  const askedMs = status === 429 || status === 503 ? parseRetryAfterMs(retryAfter, nowMs) : Number.NaN;
  if (Number.isNaN(askedMs)) return { outcome: 'failed', error };
  return {
    outcome: 'deferred',
    error,
    delayMs: Math.min(Math.max(askedMs, DEFERRAL_MS_MIN), BACKOFF_MS_MAX),
  };
}

/** Seconds or a date (RFC 9110, section 10.2.3); NaN for anything else. */
function parseRetryAfterMs(text: string, nowMs: number): number {
  if (/^\d+$/.test(text)) return Number(text) * 1000;
  return text.endsWith(' GMT') ? Math.ceil(Date.parse(text) - nowMs) : Number.NaN;
}
