import { type Client, HoldfastError, type SetOptions, TTL_MS_MAX } from '@holdfast/client';
import { type ConnectOptions, open } from '@holdfast/client/node';

/**
 * The client of the application, or a new one.
 *
 * @param connecting the options that the adapter itself does not know
 * @throws HoldfastError `HF_BAD_REQUEST` for unknown options, and for those that would have no effect
 */
export function resolveClient(
  shared: Client | undefined,
  target: string | undefined,
  connecting: ConnectOptions,
): Client {
  if (shared === undefined) return open(target, connecting);
  const ignored = Object.entries({ target, ...connecting }).find(([, value]) => value !== undefined);
  if (ignored === undefined) return shared;
  throw new HoldfastError('HF_BAD_REQUEST', {
    detail: `${ignored[0]} is not supported together with client`,
  });
}

/**
 * Adapters concatenate prefixes and keys, which would turn all objects into one key.
 *
 * @throws HoldfastError `HF_KEY_INVALID`
 */
export function keyText(key: string | number): string {
  if (typeof key === 'string' || typeof key === 'number') return String(key);
  throw new HoldfastError('HF_KEY_INVALID', { detail: 'a key or a prefix must be a string' });
}

/**
 * The `ttlMs` of a write. Other libraries allow fractions, and use 0, `Infinity` or a huge number for "never".
 * Without a time to live, the default of the keyspace applies.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` for what is not a number
 */
export function toTtl(ms: number | undefined): SetOptions['ttlMs'] {
  if (ms === undefined) return undefined;
  if (typeof ms !== 'number' || Number.isNaN(ms))
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'a time to live must be a number' });
  return ms === 0 || ms > TTL_MS_MAX ? 'never' : Math.ceil(ms);
}

/** Checks the default time to live of an adapter. An invalid one would be ignored, and entries would never expire. */
export function checkDefaultTtl(name: string, ms: unknown): void {
  if (typeof ms !== 'number' || !(ms >= 0))
    throw new TypeError(`${name} must be a number of milliseconds, at least 0`);
}
