/** What gateways and restores both know about wrapped secrets (ADR 0147). */

/** The system record with the ids of the wrapping keys of the gateways, as a JSON array. A restore compares a backup with it. */
export const WRAPPING_KEY_IDS_KEY = 'wrapping-key-ids';
/** The system records of the credentials for the API of DynamoDB are under this prefix. */
export const DYNAMODB_CREDENTIAL_PREFIX = 'dynamodb-credential/';

/** A wrapped secret is the id of its wrapping key, a dot, and the ciphertext in base64url. */
export function readWrappingKeyId(wrapped: string): string {
  return wrapped.split('.', 1)[0];
}
