import { EMPTY_BYTES, loadU53, storeU53 } from '@holdfast/io';
import { encodeStoredValue, readStoredValue } from '../../../base/stored-value.ts';
import { encodeFields, type FieldReader } from '../transactions/fields.ts';
import { dataKey, decodeUserKey } from '../../../base/tree-keys.ts';

/**
 * The right of one row to a value of a unique index. Claims are rows themselves, in a keyspace that only the index uses:
 *
 * ```
 * key: SHA-256 of the value          value: key of the row
 * ```
 *
 * Every row has the claims of all its values. A claim whose row has another value by now is void: it is taken over by
 * the next row with the value, or removed later.
 *
 * The entries of a global index are claims too. Their keys are those of `GlobalEntries`, which no two rows have in common.
 */
export interface Claim {
  /** Tree key. */
  readonly key: Uint8Array;
  /** Tree key of the row. */
  readonly row: Uint8Array;
}

/** In place of the key: the row has too many values, so no claim can be granted. */
export const UNCLAIMABLE: Uint8Array = EMPTY_BYTES;

/** What a transaction changes about claims. */
export interface ClaimChanges {
  /** Values that rows get. */
  readonly claimed: readonly Claim[];
  /** Values that rows give up. */
  readonly left: readonly Claim[];
}

export const NO_CLAIMS: ClaimChanges = { claimed: [], left: [] };

/** The content of a claim: a stored value. */
export function encodeOwner({ row }: Pick<Claim, 'row'>): Uint8Array {
  return encodeStoredValue(EMPTY_BYTES, decodeUserKey(row), 0);
}

/** The tree key of the row that has a claim. @param keyspace of the index */
export function readOwner(stored: Uint8Array, keyspace: number): Uint8Array {
  return dataKey(keyspace, readStoredValue(stored).value);
}

/** `locked`: another range has locked it for the transaction. `void`: its index is being dropped, so nothing is written. */
type GrantedElsewhere = 'locked' | 'void';

/** A claim that a transaction has got, in the log entry that writes its row. */
export interface GrantedClaim extends Claim {
  /** Otherwise the claim is in the same range, and still has to have this revision: 0 if it does not exist. */
  readonly granted: GrantedElsewhere | number;
}

/** The claims of a transaction. */
export interface GrantedClaims {
  /** The list of steps to which they belong. */
  readonly succeeded: boolean;
  readonly claims: readonly GrantedClaim[];
}

const ELSEWHERE = ['locked', 'void'] as const;

/** As fields: `u8 succeeded`, then for each claim `u8 kind | u64 revision`, its key, and that of its row. */
export function encodeGrantedClaims({ succeeded, claims }: GrantedClaims): readonly Uint8Array[] {
  const fields: Uint8Array[] = [Uint8Array.of(succeeded ? 1 : 0)];
  for (const { granted, key, row } of claims) {
    const head = new Uint8Array(9);
    if (typeof granted === 'number') storeU53(head, 1, granted);
    else head[0] = 1 + ELSEWHERE.indexOf(granted);
    fields.push(head, key, row);
  }
  return fields;
}

/** Reads the rest of the fields. */
export function decodeGrantedClaims(fields: FieldReader): GrantedClaims {
  const succeeded = fields.next()[0] === 1;
  const claims: GrantedClaim[] = [];
  while (!fields.isAtEnd) {
    const head = fields.next();
    const granted = head[0] === 0 ? loadU53(head, 1) : ELSEWHERE[head[0] - 1];
    claims.push({ granted, key: fields.next(), row: fields.next() });
  }
  return { succeeded, claims };
}

/** Claims as one field. */
export function encodeClaims(claims: readonly Claim[]): Uint8Array {
  return encodeFields(claims.flatMap(({ key, row }) => [key, row]));
}

export function decodeClaims(fields: FieldReader): readonly Claim[] {
  const claims: Claim[] = [];
  while (!fields.isAtEnd) claims.push({ key: fields.next(), row: fields.next() });
  return claims;
}
