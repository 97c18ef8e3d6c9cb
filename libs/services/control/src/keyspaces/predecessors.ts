/** Tells long work whether the restores of its keyspace have left its rows alone. */
import type { KeyspaceRecord, Predecessor } from '@holdfast/catalog';
import { hasPrefixAmong, type KeyInterval, utf8 } from '@holdfast/io';

/** Work that began before more restores than these cannot continue. */
const PREDECESSORS_MAX = 8;
/** A longer prefix is cut, so that it stands for more keys. */
const PREFIX_CHARS_MAX = 128;

/** The predecessors of the keyspace that replaces this one. @param prefix of the keys that are restored */
export function addPredecessor(
  { id, predecessors = [] }: KeyspaceRecord,
  prefix: string,
): readonly Predecessor[] {
  const added = { id, prefix: Array.from(prefix).slice(0, PREFIX_CHARS_MAX).join('') };
  return [...predecessors, added].slice(-PREDECESSORS_MAX);
}

/** Whether a keyspace has the id, or has taken over the rows with these keys from the keyspace with that id. */
export function keepsRowsOf(record: KeyspaceRecord, id: number, keys: readonly KeyInterval[]): boolean {
  const { predecessors = [] } = record;
  const first = predecessors.findIndex((one) => one.id === id);
  if (first === -1) return record.id === id;
  return !predecessors.slice(first).some(({ prefix }) => hasPrefixAmong(utf8(prefix), keys));
}
