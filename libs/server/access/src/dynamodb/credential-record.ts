/**
 * The record of a credential for the API of DynamoDB. Its access key id is made of hexadecimal digits, none of which is secret:
 *
 * ```
 *  0    2                     22     24       40
 *  +----+---------------------+------+--------+
 *  | HF | digest of the owner | slot | random |
 *  +----+---------------------+------+--------+
 * ```
 *
 * The key of the record ends after the slot. So the credentials of an owner are one interval, and no race can exceed their limit.
 */
import { hash, randomBytes } from 'node:crypto';
import { DYNAMODB_CREDENTIAL_PREFIX, type Owner } from '@holdfast/catalog';
import { HoldfastError } from '@holdfast/wire';
import { z } from 'zod';

/** Valid DynamoDB credentials of one principal, such as an API key. */
export const DYNAMODB_CREDENTIALS_MAX = 256;
const ACCESS_KEY_ID = /^HF[0-9A-F]{38}$/;

const recordSchema = z.object({
  id: z.string(),
  name: z.string(),
  owner: z.object({ id: z.string(), tenant: z.string() }),
  /** The JSON of {@link Secrets}, wrapped. A revocation removes it. */
  wrapped: z.string().optional(),
  createdAtMs: z.number(),
  /** That of the JWT that has issued it. */
  expiresAtMs: z.number().optional(),
  rewrappedAtMs: z.number().optional(),
  revokedAtMs: z.number().optional(),
});
export type CredentialRecord = z.output<typeof recordSchema>;

export interface Secrets {
  readonly secretAccessKey: string;
  /** The SHA-256 of the token that has issued the credential, hexadecimal. */
  readonly issuerDigest: string;
  /** That token, if it is a JWT: nothing else says which rights it has, and whether it is still valid. */
  readonly jwt?: string | undefined;
}

export function parseRecord(json: unknown): CredentialRecord {
  const { success, data, error } = recordSchema.safeParse(json);
  if (!success)
    throw new HoldfastError('HF_CORRUPTION', { detail: 'not a DynamoDB credential', cause: error });
  return data;
}

export function isAccessKeyId(text: string): boolean {
  return ACCESS_KEY_ID.test(text);
}

/** How all access key ids of an owner begin. */
export function toIdPrefix({ id, tenant }: Owner): string {
  return `HF${hash('sha256', `${tenant}/${id}`).slice(0, 20).toUpperCase()}`;
}

/** The beginnings of the ids for all slots of an owner. The same seed gives the same order. */
export function listSlots(owner: Owner, seed: string): readonly string[] {
  const [prefix, first] = [toIdPrefix(owner), hash('sha256', seed, 'buffer')[0]];
  return Array.from(
    { length: DYNAMODB_CREDENTIALS_MAX },
    (_, i) =>
      prefix +
      Buffer.of((first + i) % DYNAMODB_CREDENTIALS_MAX)
        .toString('hex')
        .toUpperCase(),
  );
}

export function newAccessKeyId(slot: string): string {
  return slot + randomBytes(8).toString('hex').toUpperCase();
}

/** @param id an access key id, or its beginning */
export function toRecordKey(id: string): string {
  return DYNAMODB_CREDENTIAL_PREFIX + id.slice(0, 24);
}

/** Binds the secrets to their owner, so that a changed record cannot give them the rights of another one. */
export function toContext({ id, owner }: Pick<CredentialRecord, 'id' | 'owner'>): string {
  return `dynamodb ${id} ${owner.id}`;
}
