import { BytesMap, concatBytes } from '@holdfast/io';
import type { CommandOverlay } from '../writes/command-overlay.ts';
import type { Decision } from '../writes/decision.ts';
import { hasSucceeded, type AtomicMutation } from '../writes/atomic-mutation.ts';
import type { RangeState } from '../range-state.ts';
import { type Claim, encodeOwner, type GrantedClaim } from './claim.ts';
import { computeClaims } from './unique-rows.ts';

/**
 * Whether a mutation comes with exactly the claims that its writes need. The leader has determined them with an older state,
 * and another row can have got a value since. This rule makes every way of writing safe.
 */
export function hasItsClaims(
  state: RangeState,
  unit: AtomicMutation,
  { outcome, writes }: Decision,
  overlay: CommandOverlay,
): boolean | Promise<boolean> {
  const { unique } = state.rows;
  const granted = unit.votes?.granted;
  if (outcome.verdict !== 'applied') return true;
  if (granted !== undefined && granted.succeeded !== hasSucceeded(unit, outcome)) return false;
  const claims = granted?.claims ?? [];
  const rows = new BytesMap<true>();
  for (const { key } of writes) rows.set(key, true);
  // The other claims belong to rows that this entry only checks, or to rows of other ranges.
  const brought = claims.filter(({ row }) => rows.has(row)).map(claimName);
  const compare = (needed: readonly Claim[]): boolean | Promise<boolean> => {
    const names = new BytesMap<true>();
    for (const claim of needed) names.set(claimName(claim), true);
    const isSame = names.size === brought.length && brought.every((name) => names.has(name));
    const { held } = state.transactions.locks;
    // Since they were granted, a split can have given them to another range, and a transaction can have locked them.
    const isHere = (key: Uint8Array): boolean =>
      !state.rules.isMoved(key) && held.findHolder(key) === undefined;
    const isFree = claims.every(({ key, granted: how }) => typeof how !== 'number' || isHere(key));
    return isSame && isFree && areUnchanged(claims, overlay);
  };
  if (unique === undefined) return compare([]);
  const nowMs = state.timeMs;
  const needed = computeClaims(unique, writes, (key) => overlay.live(key, nowMs));
  if (needed instanceof Promise) return needed.then(({ claimed }) => compare(claimed));
  return compare(needed.claimed);
}

/** Writes the claims that are in this range. */
export function writeClaims(
  state: RangeState,
  { votes, revision }: AtomicMutation,
  overlay: CommandOverlay,
): void {
  for (const claim of votes?.granted?.claims ?? []) {
    if (typeof claim.granted !== 'number') continue;
    state.rows.write(claim.key, encodeOwner(claim), revision, overlay);
  }
}

function claimName({ key, row }: Claim): Uint8Array {
  return concatBytes([key, row]);
}

/** Whether the claims of this range have the revisions with which they were granted. */
async function areAllUnchanged(claims: readonly GrantedClaim[], overlay: CommandOverlay): Promise<boolean> {
  for (const { key, granted } of claims) {
    if (typeof granted === 'number' && (await overlay.live(key, 0)).revision !== granted) return false;
  }
  return true;
}

function areUnchanged(claims: readonly GrantedClaim[], overlay: CommandOverlay): boolean | Promise<boolean> {
  return claims.some(({ granted }) => typeof granted === 'number') ? areAllUnchanged(claims, overlay) : true;
}
