import { loadU53, storeU53 } from '@holdfast/io';
import { encodeFields, FieldReader } from '../../range/state/transactions/fields.ts';
import type { Claim } from '../../range/state/unique/claim.ts';

/** Most claims of a step of an index build, and of one range until the upgrade from 0.1.0 is finalized. */
export const SMALL_CLAIMS_MAX = 256;

/** A claim that a row needs. */
export interface WantedClaim extends Claim {
  /** The row that gives up the value in the same transaction. */
  readonly from: Uint8Array | undefined;
  /** Revision of a claim of another row that is void; 0: none is known. */
  readonly replaces: number;
}

/** A claim, its owner and its revision. */
export interface OwnedClaim {
  readonly key: Uint8Array;
  /** Tree key of the row. */
  readonly owner: Uint8Array;
  readonly revision: number;
}

export function encodeWantedClaims(claims: readonly WantedClaim[]): Uint8Array {
  return encodeFields(claims.flatMap(({ key, row, from, replaces }) => [number(replaces), key, row, from]));
}

/** Its byte fields are views. */
export function decodeWantedClaims(bytes: Uint8Array): readonly WantedClaim[] {
  const claims: WantedClaim[] = [];
  for (const fields = new FieldReader(bytes); !fields.isAtEnd;) {
    const replaces = loadU53(fields.next(), 0);
    claims.push({ replaces, key: fields.next(), row: fields.next(), from: fields.maybe() });
  }
  return claims;
}

export function encodeOwnedClaims(claims: readonly OwnedClaim[]): Uint8Array {
  return encodeFields(claims.flatMap(({ key, owner, revision }) => [number(revision), key, owner]));
}

/** Its byte fields are views. */
export function decodeOwnedClaims(bytes: Uint8Array): readonly OwnedClaim[] {
  const claims: OwnedClaim[] = [];
  for (const fields = new FieldReader(bytes); !fields.isAtEnd;) {
    const revision = loadU53(fields.next(), 0);
    claims.push({ revision, key: fields.next(), owner: fields.next() });
  }
  return claims;
}

function number(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  storeU53(bytes, 0, value);
  return bytes;
}
