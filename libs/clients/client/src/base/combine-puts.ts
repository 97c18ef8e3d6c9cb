import { EMPTY_BYTES } from '@holdfast/io';
import { createBlockBuilder, type PutOperation, type RowsFields, toPutRows } from '@holdfast/transport';
import { OpKind } from '@holdfast/wire';
import { validateOperation } from './refusal.ts';

/**
 * The operation that writes at least one row, all or none.
 *
 * @throws HoldfastError if a put of one of the rows would be refused before it is sent, or two have the same key
 * @internal
 */
export function combinePuts(
  rows: readonly Pick<PutOperation, 'key' | 'value' | 'contentType'>[],
  fields: RowsFields,
): ReturnType<typeof toPutRows> {
  const builder = createBlockBuilder(rows);
  for (const { key, value = EMPTY_BYTES, contentType = EMPTY_BYTES } of rows) {
    const refusal = validateOperation({
      kind: OpKind.put,
      keyspace: fields.keyspace,
      key,
      value,
      contentType,
    });
    if (refusal !== undefined) throw refusal;
    builder.add(key, contentType, value);
  }
  return toPutRows(builder, fields);
}
