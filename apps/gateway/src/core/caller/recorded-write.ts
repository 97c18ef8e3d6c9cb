import type { Caller, Span } from '@holdfast/access';
import { LEASES_KEYSPACE } from '@holdfast/catalog';
import { readName } from '@holdfast/coordination';
import { HoldfastError, isInternalKeyspace, type OperationRecord, OpKind } from '@holdfast/wire';
import type { KeyspaceNames } from './keyspace-names.ts';

/** Finds the record of a write by the idempotency key of the caller; undefined when there is none. */
export type FindRecord = (key: string) => Promise<OperationRecord | undefined>;

/**
 * The outcome of the write with this idempotency key. The deletion of a range has a record for each of its parts,
 * `<key>`, `<key>#1` and so on, whose counts are added.
 */
export async function recordedWrite(find: FindRecord, key: string): Promise<OperationRecord | undefined> {
  let whole = await find(key);
  // The payload of a deletion is the key at which it continues.
  for (let part = 1; whole?.kind === OpKind.deleteRange && whole.payload.length > 0; part++) {
    const record = await find(`${key}#${part}`);
    // The operations of a batch have the same names.
    if (record?.kind !== OpKind.deleteRange) break;
    whole = joined(whole, record);
  }
  return whole;
}

function joined(before: OperationRecord, part: OperationRecord): OperationRecord {
  return {
    ...part,
    counter: before.counter + part.counter,
    revision: Math.max(before.revision, part.revision),
    expiresAtMs: Math.min(before.expiresAtMs, part.expiresAtMs),
    keys: [...before.keys, ...part.keys],
  };
}

/**
 * Whether the caller may read the outcome of a write. The outcome includes counters and whether keys exist, so it needs
 * the right to read every key of the write.
 *
 * @throws HoldfastError HF_FORBIDDEN when the record does not name the keys, and the caller may not read everything.
 */
export async function mayKnow(
  caller: Caller,
  { kind, keys }: OperationRecord,
  names: KeyspaceNames,
): Promise<boolean> {
  if (caller.mayCluster('read')) return true;
  if (keys.length === 0) {
    throw new HoldfastError('HF_FORBIDDEN', {
      detail: 'the record names no keys: reading it requires access to all keyspaces',
    });
  }
  for (const { keyspace, key, endKey } of keys) {
    const name = await names.resolveName(keyspace);
    const span: Span = kind === OpKind.deleteRange ? { start: key, end: endKey } : { key };
    if (name === undefined) return false;
    // A lease belongs to the tenant, like the idempotency key.
    if (name === LEASES_KEYSPACE) continue;
    if (isInternalKeyspace(name)) {
      const owner = await names.resolveOwner(name);
      if (owner === undefined || !caller.mayRead({ name: owner }, { key: readName(key) })) return false;
      continue;
    }
    // The record of a statement says nothing about any row.
    const named = { name, id: keyspace };
    if (!(kind === OpKind.query ? caller.mayReadSome(named) : caller.mayRead(named, span))) return false;
  }
  return true;
}

/** Whether a transaction whose checks have failed had a lease, a fence or messages. */
export async function isCoordinated(
  { kind, succeeded, keys }: OperationRecord,
  names: KeyspaceNames,
): Promise<boolean> {
  if (kind !== OpKind.transaction || succeeded) return false;
  for (const keyspace of new Set(keys.map((key) => key.keyspace)))
    if (isInternalKeyspace((await names.resolveName(keyspace)) ?? '')) return true;
  return false;
}
