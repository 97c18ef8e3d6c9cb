/** Size of the fingerprint that distinguishes requests under one idempotency key, in bytes: the first half of a SHA-256. */
export const FINGERPRINT_BYTES = 16;
