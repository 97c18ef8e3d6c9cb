import type { KeyInterval, KeyspaceId } from '@holdfast/io';
import { isInternalKeyspace, isStagingKeyspace, KEY_BYTES_MAX } from '@holdfast/wire';
import { ANY_NAME, type Grant, type Principal, type Role, ROLES } from './principal.ts';

/** A keyspace with its name, and its id if known. */
export interface NamedKeyspace {
  readonly name: string;
  readonly id?: number | undefined;
}

/** The keys of an operation: one key, or an interval (an empty `end` is the end of the keyspace). */
export type Span = { readonly key: Uint8Array } | KeyInterval;

/**
 * `keyspace_hidden`: the principal has no rights in the keyspace, so it seems not to exist. `key_hidden`: the principal
 * cannot read the key, so it seems to have no value. `forbidden`: the principal can read the keys, but not do this; or it can
 * read no key at all, so that there is nothing to hide.
 */
export type Decision = 'allowed' | 'keyspace_hidden' | 'key_hidden' | 'forbidden';

/** Native, because one request can compare 64 grants with 64 others whose long prefixes differ only at the end. */
const compareBytes = (a: Uint8Array, b: Uint8Array): number => Buffer.compare(a, b);

const NOTHING = new Uint8Array(0);
/** All keys of a keyspace. Also required for operations on the keyspace itself. */
export const WHOLE_KEYSPACE: Span = { start: NOTHING, end: NOTHING };

/**
 * Whether the principal may use this role on this part of a keyspace. All of it must be granted: an interval can be
 * covered by several grants, and a gap of one key rejects it. The decision depends on the arguments only, so a
 * rejection does not disclose what is stored.
 *
 * Without an id, a grant for an earlier keyspace of this name is accepted: see {@link grantedKeyspace}.
 */
export function authorize(
  { grants }: Pick<Principal, 'grants'>,
  role: Role,
  keyspace: NamedKeyspace,
  span: Span,
): Decision {
  const rank = ROLES.indexOf(role);
  let visible = false;
  let readsSome = false;
  let usable: Grant[] | undefined;
  for (const grant of grants) {
    if (!matches(grant, keyspace)) continue;
    visible = true;
    readsSome ||= grant.role !== 'monitor';
    if (ROLES.indexOf(grant.role) < rank) continue;
    if (covers(grant, span)) return 'allowed';
    (usable ??= []).push(grant);
  }
  if (!visible) return 'keyspace_hidden';
  if ('key' in span) return role === 'read' && readsSome ? 'key_hidden' : 'forbidden';
  return joinGrants(usable ?? []).some((keys) => covers(keys, span)) ? 'allowed' : 'forbidden';
}

/** After every key. */
const BEHIND_ALL = new Uint8Array(KEY_BYTES_MAX + 1).fill(0xff);

/** The intervals of keys in which the principal has this role, in order. Grants that overlap or touch are joined. */
export function grantedSpans(
  { grants }: Pick<Principal, 'grants'>,
  role: Role,
  keyspace: string,
): readonly KeyInterval[] {
  const rank = ROLES.indexOf(role);
  const usable = grants.filter(
    (grant) => matches(grant, { name: keyspace }) && ROLES.indexOf(grant.role) >= rank,
  );
  return joinGrants(usable).map(({ start, end }) => ({ start, end: end.length === 0 ? BEHIND_ALL : end }));
}

/**
 * The keyspace for an allowed request: its name, or the id in the grant. With the id, a request never reaches a later
 * keyspace of the same name, even if the map of this gateway is outdated.
 */
export function grantedKeyspace(
  { grants }: Pick<Principal, 'grants'>,
  role: Role,
  name: string,
  span: Span,
): string | KeyspaceId {
  const id = grants.find((grant) => grant.keyspace === name && grant.keyspaceId !== undefined)?.keyspaceId;
  if (id === undefined) return name;
  const others = grants.filter(({ keyspaceId }) => keyspaceId === undefined);
  return authorize({ grants: others }, role, { name }, span) === 'allowed' ? name : id;
}

/** Whether a grant applies to the keyspace that has, or had, its name and this id. */
export function isForKeyspaceId({ keyspaceId, firstKeyspaceId }: Grant, id: number | undefined): boolean {
  return (
    keyspaceId === undefined ||
    id === undefined ||
    (id >= (firstKeyspaceId ?? keyspaceId) && id <= keyspaceId)
  );
}

function matches(grant: Grant, { name, id }: NamedKeyspace): boolean {
  const { role, keyspace: pattern } = grant;
  if (isInternalKeyspace(name)) return false;
  // A staging keyspace has the rows of another one, so a grant that happens to match its name must not apply.
  if (isStagingKeyspace(name)) return role === 'admin' && pattern === ANY_NAME;
  if (pattern.endsWith(ANY_NAME)) return name.startsWith(pattern.slice(0, -1));
  return pattern === name && isForKeyspaceId(grant, id);
}

/** Whether the keys of one grant, or of several joined ones, are sufficient. */
function covers(grant: KeyInterval, span: Span): boolean {
  if (grant.start.length === 0) return true;
  if ('key' in span) return compareBytes(span.key, grant.start) >= 0 && isBefore(span.key, grant.end);
  return compareBytes(span.start, grant.start) >= 0 && endsWithin(span.end, grant.end);
}

/** The keys of the grants as intervals in order, with gaps between them. */
function joinGrants(grants: readonly Grant[]): readonly KeyInterval[] {
  const joined: { start: Uint8Array; end: Uint8Array }[] = [];
  for (const { start, end } of grants.toSorted((a, b) => compareBytes(a.start, b.start))) {
    const last = joined.at(-1);
    if (last === undefined || (last.end.length > 0 && compareBytes(start, last.end) > 0))
      joined.push({ start, end });
    else if (!endsWithin(end, last.end)) last.end = end;
  }
  return joined;
}

/** `key < end`, where an empty end is after every key. */
function isBefore(key: Uint8Array, end: Uint8Array): boolean {
  return end.length === 0 || compareBytes(key, end) < 0;
}

/** `end <= outer`, where empty ends are after every key. */
function endsWithin(end: Uint8Array, outer: Uint8Array): boolean {
  if (outer.length === 0) return true;
  return end.length > 0 && compareBytes(end, outer) <= 0;
}
