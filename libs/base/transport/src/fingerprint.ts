import { base64Url, type Kernels, utf8 } from '@holdfast/io';
import { FINGERPRINT_BYTES } from '@holdfast/wire';
import { isBytes } from './value-kind.ts';

/**
 * The `fingerprint` of a request: the first half of a SHA-256. The order of members does not count, and an undefined one is absent.
 *
 * @param request JSON data, in which any value can also be bytes
 */
export function computeFingerprint(kernels: Pick<Kernels, 'sha256'>, request: object): Uint8Array {
  const toCanonical = (value: unknown): unknown => {
    // No other value becomes an object, so bytes cannot be mistaken for anything else.
    if (isBytes(value)) return { sha256: base64Url(kernels.sha256(value)) };
    if (Array.isArray(value)) return ['array', ...value.map(toCanonical)];
    if (typeof value !== 'object' || value === null) return value;
    const members = Object.entries(value).filter(([, member]) => member !== undefined);
    return members.sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, member]) => [name, toCanonical(member)]);
  };
  return kernels.sha256(utf8(JSON.stringify(toCanonical(request)))).slice(0, FINGERPRINT_BYTES);
}
