/** The numbers of producers, in total and for each tenant, which enforce their limits and shares. */
import { findExceededBound, type Owner, PRODUCERS_KEYSPACE } from '@holdfast/catalog';
import { encodeFieldCondition } from '@holdfast/query';
import { HoldfastError } from '@holdfast/wire';
import type { Call } from '../rows/call.ts';
import type { Draft } from '../rows/draft.ts';
import type { Place } from '../rows/keys.ts';
import {
  type DefinitionRow,
  type OwnedProducer,
  type ProducerId,
  type ProducerKind,
  toEntry,
  toOwnerEntry,
  toRows,
} from './producer-rows.ts';

const SCOPES = ['keyspace', 'cluster'] as const;
type Scope = (typeof SCOPES)[number];

/**
 * Counts a producer that is new, or that passes to another tenant.
 *
 * @param old its present definition, whose revision the draft checks
 * @throws HoldfastError `HF_QUOTA_EXCEEDED`
 */
export async function countProducer(
  draft: Draft,
  {
    kind,
    id,
    owner,
  }: { readonly kind: ProducerKind; readonly id: ProducerId; readonly owner: Owner | undefined },
  old: { readonly owner?: Owner | undefined } | undefined,
  call: Call,
): Promise<void> {
  if (old !== undefined && old.owner?.tenant === owner?.tenant) return;
  const added = old === undefined ? 1 : 0;
  const admit = async (scope: Scope): Promise<void> => {
    const limit = scope === 'keyspace' ? kind.perKeyspaceMax : kind.perClusterMax;
    const counters = listCounters(id, scope, owner);
    const counts = await Promise.all(counters.map(async (place) => (await call.read<number>(place))?.value));
    const [total = 0, ofTenant = 0] = counts;
    const findBound = (others: number) =>
      findExceededBound(limit, { total: total + added + others, ofTenant: ofTenant + 1 + others }, owner);
    const bound = findBound(0);
    if (bound !== undefined) {
      const what = `${limit} ${kind.noun ?? kind.name}s`;
      const detail =
        bound === 'limit'
          ? `a ${scope} has at most ${what}`
          : `this tenant has used its share of the ${what} of the ${scope}`;
      throw new HoldfastError('HF_QUOTA_EXCEEDED', { detail });
    }
    // So many concurrent requests can commit first. Unlike checks of revisions, these conflict only near the bound.
    let slack = limit;
    while (findBound(slack) !== undefined) slack = Math.floor(slack / 2);
    for (const [i, count] of counts.entries())
      draft.check(counters[i], count !== undefined && isAtMost(count + slack));
    for (const place of counters.slice(1 - added)) draft.increment(place, 1);
    for (const place of listCounters(id, scope, old?.owner).slice(1)) draft.increment(place, -1);
  };
  await Promise.all(SCOPES.map(admit));
}

/** Writes the definition of a producer with its entries in the registry. */
export function register(draft: Draft, id: ProducerId, row: DefinitionRow<unknown>): Draft {
  const { keyspace, owner } = row;
  if (owner !== undefined)
    draft.put(toOwnerEntry(id, owner), { ...id, keyspace, owner: owner.id } satisfies OwnedProducer);
  return draft.put(toRows(id).definition, row).put(toEntry(id), owner ?? null);
}

/** Removes a producer from the registry and from the counts. @param scopes without `keyspace` if that has been deleted */
export function unregister(
  draft: Draft,
  id: ProducerId,
  owner: Owner | undefined,
  scopes: readonly Scope[] = SCOPES,
): Draft {
  for (const place of scopes.flatMap((scope) => listCounters(id, scope, owner))) draft.increment(place, -1);
  if (owner !== undefined) draft.delete(toOwnerEntry(id, owner));
  return draft.delete(toEntry(id));
}

/** The counter of all producers of a kind, followed by that of the tenant if there is one. */
function listCounters(
  { companion, kind }: ProducerId,
  scope: Scope,
  owner: Owner | undefined,
): readonly Place[] {
  const total = { keyspace: scope === 'keyspace' ? companion : PRODUCERS_KEYSPACE, key: `n${kind}` };
  return owner === undefined ? [total] : [total, { ...total, key: `${total.key}/${owner.tenant}` }];
}

function isAtMost(max: number): Uint8Array {
  return encodeFieldCondition({ text: `_value <= ${max}`, parameters: [] }, 'counters');
}
