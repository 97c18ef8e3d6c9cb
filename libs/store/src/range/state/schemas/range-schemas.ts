import type { SchemaChange } from '@holdfast/catalog';
import { compareBytes, EMPTY_BYTES, type KeyInterval, utf8 } from '@holdfast/io';
import { dataKey } from '../../../base/tree-keys.ts';

/** The schema of one keyspace in a range. A removed one stays without its definition, so that a delayed request cannot restore it. */
export interface RangeSchema extends SchemaChange {
  readonly keyspace: number;
}

/** Undefined stands for none. */
export type RangeSchemas = readonly RangeSchema[] | undefined;

/** The schemas after a change; the same object if the range has this version or a later one. */
export function withSchema(schemas: RangeSchemas, schema: RangeSchema): RangeSchemas {
  const at = schemas?.findIndex(({ keyspace }) => keyspace === schema.keyspace) ?? -1;
  if (schemas === undefined || at < 0) return [...(schemas ?? []), schema];
  return schemas[at].version < schema.version ? schemas.with(at, schema) : schemas;
}

/** The schemas after a keyspace was closed. The last one takes its position, so that all others keep their marks. */
export function withoutSchema(schemas: RangeSchemas, closed: number): RangeSchemas {
  const at = schemas?.findIndex(({ keyspace }) => keyspace === closed) ?? -1;
  if (schemas === undefined || at < 0) return schemas;
  return orNone(schemas.with(at, schemas[schemas.length - 1]).slice(0, -1));
}

/** The schemas of the keyspaces that can have keys in these bounds. */
export function schemasWithin(schemas: RangeSchemas, { start, end }: KeyInterval): RangeSchemas {
  const hasKeys = ({ keyspace }: RangeSchema): boolean =>
    compareBytes(start, dataKey(keyspace + 1, EMPTY_BYTES)) < 0 &&
    compareBytes(dataKey(keyspace, EMPTY_BYTES), end) < 0;
  return orNone(schemas?.filter(hasKeys) ?? []);
}

/** The schemas of two merged ranges. The later version counts: it is on its way to all ranges, and may have passed the other one. */
export function joinSchemas(
  left: RangeSchemas,
  right: RangeSchemas,
  isClosed: (keyspace: number) => boolean,
): RangeSchemas {
  const joined = new Map<number, RangeSchema>();
  for (const schema of [...(left ?? []), ...(right ?? [])]) {
    const { keyspace, version } = schema;
    if (!isClosed(keyspace) && version > (joined.get(keyspace)?.version ?? 0)) joined.set(keyspace, schema);
  }
  return orNone([...joined.values()]);
}

const storedBytes = new WeakMap<RangeSchema, number>();

/** The bytes of the definitions as they are stored. Removed schemas do not count, so a removal always succeeds. */
export function measureSchemas(schemas: RangeSchemas): number {
  let sum = 0;
  for (const schema of schemas ?? []) {
    const bytes = storedBytes.get(schema) ?? (schema.definition ? utf8(JSON.stringify(schema)).length : 0);
    storedBytes.set(schema, bytes);
    sum += bytes;
  }
  return sum;
}

function orNone(schemas: readonly RangeSchema[]): RangeSchemas {
  return schemas.length === 0 ? undefined : schemas;
}
