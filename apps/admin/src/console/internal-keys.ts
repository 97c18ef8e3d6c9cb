/** Tells which queue or lock a key of an internal keyspace belongs to (docs/formats/coordination.md). */
import { companionName } from '@holdfast/catalog';
import type { KeyspaceInfo } from '@holdfast/client';
import { isInternalKeyspace } from '@holdfast/wire';

/** By the first character of a key in a companion. */
const NOUNS: Readonly<Record<string, string>> = { q: 'queue', l: 'lock', e: 'election', r: 'rate limit' };
/** The key of a producer continues with its kind, a slash and its name. */
const PRODUCER = 'p';

export interface InternalKeyspace {
  readonly name: string;
  /** For a companion: the id of the keyspace whose queues and locks it has. */
  readonly owner: number | undefined;
}

/** By their ids. */
export function findInternal(all: readonly KeyspaceInfo[]): ReadonlyMap<number, InternalKeyspace> {
  const owners = new Map(
    all.filter(({ name }) => !isInternalKeyspace(name)).map((one) => [companionName(one), one.id]),
  );
  return new Map(
    all
      .filter(({ name }) => isInternalKeyspace(name))
      .map(({ id, name }) => [id, { name, owner: owners.get(name) }]),
  );
}

/** The beginning that all keys of one object share. It is empty for rows that belong to none. @param isCut only the beginning of the key is known */
export function toObjectKey({ owner }: InternalKeyspace, key: string, isCut: boolean): string {
  // A listing is sampled with its prefix, which is no name.
  if (!isCut && !key.includes('\0')) return '';
  const isNamed = owner !== undefined && (key.startsWith(PRODUCER) || Object.hasOwn(NOUNS, key.charAt(0)));
  return isNamed ? (key.split('\0', 1)[0] ?? '') : '';
}

/** For example, `queue mails`. @param key from {@link toObjectKey} */
export function nameObject({ name, owner }: InternalKeyspace, key: string): string {
  if (key === '') return owner === undefined ? `(${name.slice(1)})` : '(bookkeeping)';
  const rest = key.slice(1);
  return key.startsWith(PRODUCER) ? rest.replace('/', ' ') : `${NOUNS[key.charAt(0)]} ${rest}`;
}
