import { EMPTY_BYTES, equalBytes } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { Condition, OpKind, type Transaction } from '@holdfast/wire';
import { decodeKeyspaceId, decodeUserKey } from '../../base/tree-keys.ts';
import { readOwner } from '../../range/state/unique/claim.ts';
import type { OwnedClaim, WantedClaim } from './claim-messages.ts';

/** The state of requested claims in a range. */
export interface ClaimedValues {
  /** For each claim, the revision that it must still have when it is written: 0 if it does not exist. */
  readonly revisions: readonly number[];
  /** Claims of other rows. */
  readonly owned: readonly OwnedClaim[];
}

/** Looks up claims in the range that has them. Only a hint: the log entry that writes them compares the revisions. */
export async function lookUpClaims(
  tree: Pick<Tree, 'multiGet'>,
  wanted: readonly WantedClaim[],
): Promise<ClaimedValues> {
  const found = tree.multiGet(wanted.map(({ key }) => key));
  return judge(wanted, found instanceof Promise ? await found : found);
}

function judge(
  wanted: readonly WantedClaim[],
  found: readonly ({ readonly value: Uint8Array; readonly revision: number } | undefined)[],
): ClaimedValues {
  const owned: OwnedClaim[] = [];
  const revisions = wanted.map(({ key, row, from, replaces }, i) => {
    const claim = found[i];
    if (claim === undefined) return 0;
    const { revision } = claim;
    const owner = readOwner(claim.value, decodeKeyspaceId(row));
    const isFree =
      revision === replaces || equalBytes(owner, row) || (from !== undefined && equalBytes(owner, from));
    if (!isFree) owned.push({ key, owner, revision });
    return revision;
  });
  return { revisions, owned };
}

/** Writes claims if they are unchanged. Which list of steps is chosen does not matter: rows of both have requested them. */
export function toTransaction(wanted: readonly WantedClaim[], revisions: readonly number[]): Transaction {
  const puts = wanted.map(({ key, row }) => ({
    kind: OpKind.put,
    keyspace: decodeKeyspaceId(key),
    key: decodeUserKey(key),
    value: decodeUserKey(row),
    contentType: EMPTY_BYTES,
    ttlMs: 0,
  }));
  const checks = puts.map(({ keyspace, key }, i) => ({
    keyspace,
    key,
    condition: Condition.revisionEquals,
    revision: revisions[i],
    value: EMPTY_BYTES,
  }));
  return { checks, success: puts, failure: puts };
}
