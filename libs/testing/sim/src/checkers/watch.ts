import type { Operation } from './history.ts';

export type WatchedCall =
  | {
      readonly kind: 'put';
      readonly value: string;
      /** Another key that the same transaction sets to the same value, with `+` behind it. */
      readonly other?: string;
    }
  | { readonly kind: 'delete' };
export interface WatchedResult {
  readonly revision: number;
  /** Of a deletion: false when the key had no value, so that there is no change to report. */
  readonly existed?: boolean | undefined;
}
export type WatchedWrite = Operation<WatchedCall, WatchedResult>;

/** A change that a follower has received. `value` undefined: the key was deleted. */
export interface ToldChange {
  readonly key: string;
  readonly value: string | undefined;
  readonly revision: number;
}

/**
 * The changes that one follower has received across all its watches, each of which resumed where the previous one
 * ended. It has every change of its keys after `after`, up to `upTo`.
 */
export interface Followed {
  readonly name: string;
  readonly after: number;
  readonly upTo: number;
  readonly told: readonly ToldChange[];
  readonly follows: (key: string) => boolean;
}

/**
 * Problems in the received changes: they are in the order of revisions, without duplicates, include every acknowledged
 * write in between, no write that failed or never happened, and are the same for all followers of the same keys. Every
 * value is written once only.
 */
export function watchProblems(
  writes: readonly WatchedWrite[],
  followers: readonly Followed[],
): readonly string[] {
  const problems: string[] = [];
  const byValue = new Map<string, WatchedWrite>();
  for (const write of writes) if (write.call.kind === 'put') byValue.set(write.call.value, write);
  for (const follower of followers) {
    problems.push(...orderProblems(follower));
    for (const change of follower.told) problems.push(...originProblems(follower, change, byValue));
    const byRevision = Map.groupBy(follower.told, ({ revision }) => revision);
    for (const write of writes) {
      problems.push(
        ...lossProblems(follower, byRevision, write),
        ...partProblems(follower, byRevision, write),
      );
    }
  }
  for (const [i, one] of followers.entries()) {
    for (const other of followers.slice(i + 1)) problems.push(...differences(one, other));
  }
  return problems;
}

function orderProblems({ name, told, after }: Followed): readonly string[] {
  const problems: string[] = [];
  const seen = new Set<string>();
  let last = after;
  for (const { key, revision } of told) {
    if (revision <= after) problems.push(`${name} reports ${key}@${revision}, before its beginning ${after}`);
    if (revision < last) problems.push(`${name} reports ${key}@${revision} after revision ${last}`);
    if (seen.has(`${key}@${revision}`)) problems.push(`${name} reports ${key}@${revision} twice`);
    seen.add(`${key}@${revision}`);
    last = revision;
  }
  return problems;
}

function originProblems(
  { name, follows }: Followed,
  { key, value, revision }: ToldChange,
  byValue: ReadonlyMap<string, WatchedWrite>,
): readonly string[] {
  if (!follows(key)) return [`${name} reports ${key}, which it does not watch`];
  if (value === undefined) return [];
  const write = byValue.get(value.replace('+', ''));
  const isOther = write?.call.kind === 'put' && write.call.other === key && value.endsWith('+');
  if (write === undefined || (write.key !== key && !isOther))
    return [`${name} reports ${key}=${value}, which was never written`];
  if (write.outcome === 'fail') return [`${name} reports ${key}=${value}, which had certainly failed`];
  if (write.result !== undefined && write.result.revision !== revision)
    return [
      `${name} reports ${key}=${value} at ${revision}, it was acknowledged at ${write.result.revision}`,
    ];
  return [];
}

function lossProblems(
  { name, after, upTo, follows }: Followed,
  byRevision: ReadonlyMap<number, readonly ToldChange[]>,
  { key, call, outcome, result }: WatchedWrite,
): readonly string[] {
  if (outcome !== 'ok' || result === undefined || !follows(key)) return [];
  const { revision } = result;
  if (revision <= after || revision > upTo) return [];
  const value = call.kind === 'put' ? call.value : undefined;
  const told = byRevision.get(revision) ?? [];
  const isTold = told.some((change) => change.key === key && change.value === value);
  if (result.existed === false)
    return isTold ? [`${name} reports a deletion of the missing ${key}@${revision}`] : [];
  return isTold ? [] : [`${name} lacks ${key}=${value}@${revision}, and is at ${upTo}`];
}

/** Both changes of a transaction have the same revision, even if its outcome was not known. */
function partProblems(
  { name, told, upTo, follows }: Followed,
  byRevision: ReadonlyMap<number, readonly ToldChange[]>,
  { key, call }: WatchedWrite,
): readonly string[] {
  if (call.kind === 'delete' || call.other === undefined || !follows(key) || !follows(call.other)) return [];
  const { value, other } = call;
  const parts = told.filter(
    (change) =>
      (change.key === key && change.value === value) ||
      (change.key === other && change.value === `${value}+`),
  );
  if (parts.length === 0 || parts[0].revision > upTo) return [];
  const isWhole = parts.length === 2 && byRevision.get(parts[0].revision)?.includes(parts[1]) === true;
  return isWhole ? [] : [`${name} reports a part of ${key}=${value} and ${other}: ${JSON.stringify(parts)}`];
}

/** Where both have all changes, both must have the same ones. This also checks writes with an unknown outcome. */
function differences(one: Followed, other: Followed): readonly string[] {
  const after = Math.max(one.after, other.after);
  const upTo = Math.min(one.upTo, other.upTo);
  const known = ({ told }: Followed): ReadonlySet<string> =>
    new Set(
      told
        .filter(
          ({ key, revision }) =>
            revision > after && revision <= upTo && one.follows(key) && other.follows(key),
        )
        .map(({ key, value, revision }) => `${key}=${value}@${revision}`),
    );
  const left = known(one);
  const right = known(other);
  return [
    ...[...left]
      .filter((change) => !right.has(change))
      .map((change) => `${change}: ${one.name} only, not ${other.name}`),
    ...[...right]
      .filter((change) => !left.has(change))
      .map((change) => `${change}: ${other.name} only, not ${one.name}`),
  ];
}
