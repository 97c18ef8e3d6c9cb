import { endedKeyspaceKey, keyspaceRecordKey } from '@holdfast/catalog';
import { keyspaceId } from '@holdfast/io';
import { z } from 'zod';
import { ANY_NAME, type Grant } from './principal.ts';
import type { SystemRecords } from '../cluster/system-records.ts';

const recordSchema = z.object({ id: z.int().positive() });
const endSchema = z.object({ endedMs: z.number() });
const text = new TextDecoder();
/** The precision of `iat`. */
export const SECOND_MS = 1000;

export interface TokenGrants {
  readonly grants: readonly Grant[];
  /** Every keyspace that is named was found, or has ended: the grants stay as they are. */
  readonly isFinal: boolean;
}

/**
 * The grants of a token that the cluster has not issued. As with an API key, one that names a keyspace is for the keyspace
 * that had the name when the token was issued: it ends with that one. Where there has been none so far, it is for the first.
 *
 * Tokens have whole seconds. One of the second in which a keyspace has ended is for that keyspace, not for the next one;
 * {@link sameSecondMs} keeps issuers from making such a token for the next one.
 *
 * @param issuedAtSeconds since 1970, by the clock of the issuer
 * @throws HoldfastError when the cluster does not answer
 */
export async function tokenGrants(
  records: Pick<SystemRecords, 'get'>,
  grants: readonly Grant[],
  issuedAtSeconds: number,
): Promise<TokenGrants> {
  const names = new Set(grants.map(({ keyspace }) => keyspace).filter((name) => !name.endsWith(ANY_NAME)));
  const found = new Map(
    await Promise.all(
      [...names].map(async (name) => [name, await keyspaceOfToken(records, name, issuedAtSeconds)] as const),
    ),
  );
  const isFinal = [...found.values()].every((keyspace) => keyspace !== 'none');
  return {
    isFinal,
    grants: grants.flatMap((grant) => {
      const keyspace = found.get(grant.keyspace);
      if (keyspace === 'ended') return [];
      return typeof keyspace === 'object' ? [{ ...grant, keyspaceId: keyspaceId(keyspace.id) }] : [grant];
    }),
  };
}

/** `ended`: the keyspace was deleted; `none`: there has never been one of this name. */
async function keyspaceOfToken(
  records: Pick<SystemRecords, 'get'>,
  name: string,
  issuedAtSeconds: number,
): Promise<z.output<typeof recordSchema> | 'ended' | 'none'> {
  const record = await records.get(text.decode(keyspaceRecordKey(name)));
  // Asked afterwards: when nothing has ended by now, the record was that of the first keyspace.
  const endedMs = await readKeyspaceEnd(records, name);
  if (issuedAtSeconds * SECOND_MS <= endedMs) return 'ended';
  return recordSchema.safeParse(record?.json).data ?? 'none';
}

/**
 * Milliseconds that are left of the second in which the last keyspace of this name has ended; 0 when that second is over.
 *
 * @throws HoldfastError when the cluster does not answer
 */
export async function sameSecondMs(
  records: Pick<SystemRecords, 'get'>,
  name: string,
  wallMs: number,
): Promise<number> {
  const nextSecondMs = (Math.floor((await readKeyspaceEnd(records, name)) / SECOND_MS) + 1) * SECOND_MS;
  // The end was stamped by another clock, which may be ahead.
  return Math.min(Math.max(nextSecondMs - wallMs, 0), SECOND_MS);
}

/** When the last keyspace of this name has ended, in milliseconds since 1970; 0 when none has. */
async function readKeyspaceEnd(records: Pick<SystemRecords, 'get'>, name: string): Promise<number> {
  const end = await records.get(text.decode(endedKeyspaceKey(name)));
  return endSchema.safeParse(end?.json).data?.endedMs ?? 0;
}
