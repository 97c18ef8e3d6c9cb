import { isApiKeyId } from '@holdfast/catalog';
import { hasCode } from '@holdfast/wire';
import { z } from 'zod';
import { AccessDenied } from './grants/access-denied.ts';
import type { Caller } from './grants/caller.ts';
import type { Owners } from './owners.ts';

/** The member `owner_key` of a request that puts a schedule, a feed or a webhook. */
export const ownerKeySchema = z
  .string()
  .min(1)
  .max(128)
  .optional()
  .describe(
    'The API key that becomes the owner, and needs the rights for this request: its id for an administrator of the cluster, and otherwise the whole key. Default: the caller. It is required with a session, a JWT or a client certificate.',
  );

/**
 * Decides who owns what a request puts. It must stop with the rights of its owner, and the only credentials that data nodes can check
 * are API keys (ADR 0146).
 *
 * It uses the rights, the limits and the share of its owner. So the caller must be able to act as a named key anyway: it has the secret,
 * or it administers the cluster and could rotate it.
 *
 * @param ownerKey see {@link ownerKeySchema}
 * @param permit throws unless a caller has the rights for the request. It is called for the API key.
 * @throws HoldfastError `HF_FORBIDDEN`
 */
export async function findOwner(
  caller: Caller,
  ownerKey: string | undefined,
  keys: Pick<Owners, 'findApiKey'> | undefined,
  permit: (owner: Caller) => unknown,
): Promise<Caller> {
  const { id, isTemporary, session } = caller.principal;
  if (isTemporary === true && session === undefined)
    throw denied('A temporary token cannot put a schedule. Use an API key.');
  if (ownerKey === undefined || ownerKey === id) {
    if (isApiKeyId(id) || id === 'root' || id === 'anonymous') return caller;
    throw denied(
      'A schedule, a feed or a webhook would outlive this credential. Give it to an API key with owner_key.',
    );
  }
  const owner = await keys?.findApiKey(ownerKey, caller.mayCluster('admin'));
  if (owner === undefined)
    throw denied(
      'owner_key is not a valid API key. It must not be revoked or expired, and only administrators of the cluster can name a key by its id.',
    );
  try {
    permit(owner);
  } catch (error) {
    throw hasCode(error, 'HF_FORBIDDEN', 'HF_KEYSPACE_NOT_FOUND')
      ? denied('The API key in owner_key lacks the rights for this request.')
      : error;
  }
  return owner;
}

function denied(detail: string): AccessDenied {
  return new AccessDenied('HF_FORBIDDEN', {}, detail);
}
