/** Bytes of a SHA-256 digest. */
export const SHA256_BYTES = 32;

/**
 * SHA-256 by native code.
 * @param native the digest as text with one character per byte, which Node.js makes in a quarter of the time of a
 * buffer
 */
export function sha256Over(native: (bytes: Uint8Array) => string): (bytes: Uint8Array) => Uint8Array {
  return (bytes) => {
    const text = native(bytes);
    const digest = new Uint8Array(SHA256_BYTES);
    for (let i = 0; i < SHA256_BYTES; i++) digest[i] = text.charCodeAt(i);
    return digest;
  };
}
