import { utf8 } from '@holdfast/io';
import { OpKind, type StepResult } from '@holdfast/wire';
import type { Call } from '../requests/call.ts';
import type { Table } from '../tables/table.ts';
import type { Item } from '../values/attribute-value.ts';
import { encodeKey } from '../values/item-key.ts';

/** The place of an item, which the caller may access. */
export interface ItemRow {
  readonly table: Table;
  readonly key: string;
  readonly bytes: Uint8Array;
  /** An identifier of the row that is unique in the cluster. */
  readonly id: string;
}

/** The content of a row. */
export interface Version {
  /** Undefined: the row does not exist. */
  readonly value: Uint8Array | undefined;
  /** Also undefined for a row that is no item. */
  readonly item: Item | undefined;
  /** Undefined for a version that has not been committed yet. */
  readonly revision: number | undefined;
  /** Another protocol, or the default of the keyspace, has given the row an expiry or a lease. */
  readonly expires?: boolean | undefined;
}

/**
 * Derives the row of an item from its key, and checks the caller's right to it.
 *
 * @param key has valid key attributes
 * @throws HoldfastError without the right
 */
export function locate(call: Call, role: 'read' | 'write', table: Table, key: Item): ItemRow {
  const text = encodeKey(table.key, key);
  const bytes = utf8(text);
  call.rights.permit(role, table.keyspace, { key: bytes });
  return { table, key: text, bytes, id: `${table.keyspace.id}/${text}` };
}

/** Reads each row by itself. @param revision default: the latest one, which is read strongly */
export async function readVersions(
  call: Call,
  rows: readonly ItemRow[],
  revision?: number,
): Promise<readonly Version[]> {
  const results = await Promise.all(
    rows.map(({ table, bytes }) =>
      call.execute({ kind: OpKind.get, keyspace: table.keyspace.id, key: bytes, revision }),
    ),
  );
  call.rights.hold(results.reduce((sum, { value }) => sum + value.length, 0));
  return call.map(results, (result, i) => toVersion(rows[i], result));
}

/** Decodes the result of a read of a row. */
export function toVersion({ table, key }: ItemRow, read: StepResult): Version {
  const { found, value, contentType, revision } = read;
  if (!found) return { value: undefined, item: undefined, revision };
  return {
    value,
    item: table.toItem(key, value, contentType),
    revision,
    expires: read.expiresAtMs !== 0 || read.lease !== undefined,
  };
}
