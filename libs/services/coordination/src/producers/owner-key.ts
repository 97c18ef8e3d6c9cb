import {
  API_KEY_PREFIX,
  type ApiKeyValidity,
  CREDENTIAL_SUSPENSION_KEY,
  isApiKeyId,
  type Owner,
  SuspendedError,
  SYSTEM_KEYSPACE_ID,
} from '@holdfast/catalog';
import type { KeyspaceId } from '@holdfast/io';
import { badRequest } from '@holdfast/wire';
import type { Call } from '../rows/call.ts';
import { Draft } from '../rows/draft.ts';
import {
  type DefinitionRow,
  type ProducerId,
  type ProducerRecord,
  toEntry,
  toRows,
} from './producer-rows.ts';

/** A gateway replaces `ownerKey` by the owner. @throws HoldfastError `HF_BAD_REQUEST` for the request of any other client */
export function refuseOwnerKey({ ownerKey }: { readonly ownerKey?: string | undefined }): void {
  if (ownerKey !== undefined) throw badRequest('only a gateway can give a schedule or a feed to an API key');
}

/** When the producers of an owner stop, in milliseconds since 1970, and why. Only API keys end. */
export async function findKeyEnd(
  owner: Owner | undefined,
  call: Call,
): Promise<{ readonly atMs: number; readonly reason: string }> {
  if (owner === undefined || !isApiKeyId(owner.id)) return { atMs: Number.POSITIVE_INFINITY, reason: '' };
  const key = await readKey(owner, call);
  if (key === undefined) return { atMs: 0, reason: 'its API key does not exist' };
  if (key.revokedAtMs !== undefined) return { atMs: 0, reason: 'its API key was revoked' };
  return { atMs: key.expiresAtMs ?? Number.POSITIVE_INFINITY, reason: 'its API key has expired' };
}

/** A run that fails is repeated, so a producer waits as long as this throws. @throws SuspendedError */
export async function refuseSuspendedKey(owner: Owner | undefined, call: Call): Promise<void> {
  if (owner === undefined || !isApiKeyId(owner.id)) return;
  const place = { keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key: CREDENTIAL_SUSPENSION_KEY };
  if ((await call.read(place)) !== undefined) throw new SuspendedError();
}

/** Why a producer is stopped that has returned with a deleted keyspace. */
export const GRANT_ENDED = 'the grant of its owner has ended with the keyspace';

/**
 * Whether the owner of a producer had rights that the next keyspace of this name does not give it. The cluster has no record of the
 * grants of other credentials than API keys.
 */
export async function hasLostGrant(
  { owner, keyspace }: DefinitionRow<unknown>,
  call: Call,
): Promise<boolean> {
  if (owner === undefined || owner.isAdministrator === true) return false;
  if (!isApiKeyId(owner.id)) return true;
  const { grants = [] } = (await readKey(owner, call)) ?? {};
  return grants.some((grant) => grant.keyspace === keyspace && grant.keyspaceId !== undefined);
}

async function readKey({ id }: Owner, call: Call): Promise<ApiKeyValidity | undefined> {
  const place = { keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId, key: API_KEY_PREFIX + id };
  return (await call.read<ApiKeyValidity, KeyspaceId>(place))?.value;
}

/** Pauses a producer at whichever checkpoint it has. It changes only the definition, so a busy run cannot make it fail. */
export function draftPause(
  id: ProducerId,
  { keyspace, definition, owner, revision }: ProducerRecord<unknown, unknown>,
  pauseReason: string,
): Draft {
  const place = toRows(id).definition;
  const row: DefinitionRow<unknown> = { keyspace, definition, owner, pauseReason };
  return new Draft()
    .check(place, revision)
    .put(place, row)
    .put(toEntry(id), owner ?? null);
}
