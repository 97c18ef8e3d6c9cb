import type { FindPrecision } from '@holdfast/expression';
import { keyText } from '@holdfast/io';
import { Schema, type SchemaDefinition, type Verdict } from '@holdfast/schema';
import { isJsonType } from '@holdfast/wire';
import { findValueStart, isMarkedPlainJson, readStoredValue } from '../../../base/stored-value.ts';
import { decodeKeyspaceId, decodeUserKey } from '../../../base/tree-keys.ts';
import type { RangeSchema, RangeSchemas } from './range-schemas.ts';

/** Each is compiled at its first write, because a node can have thousands of idle keyspaces. */
const compiled = new WeakMap<RangeSchema, Schema>();

/**
 * Decides whether a range may store a row. Every write of a value passes {@link validate} with its result, after patches and
 * increments, and at its place in the log (ADR 0127).
 */
export class RowValidator {
  readonly schemas: RangeSchemas;
  /** By keyspace. Only those with a definition. */
  readonly #enforced: ReadonlyMap<number, RangeSchema>;

  constructor(schemas: RangeSchemas) {
    this.schemas = schemas;
    this.#enforced = new Map(
      schemas?.filter(({ definition }) => definition).map((one) => [one.keyspace, one]),
    );
  }

  /** Whether the rows of the keyspace are validated. */
  has(keyspace: number): boolean {
    return this.#enforced.size > 0 && this.#enforced.has(keyspace);
  }

  /**
   * A pure function of the schemas and the row. Undefined: the keyspace accepts every row.
   *
   * @param key a tree key
   * @param stored a stored value
   */
  validate(key: Uint8Array, stored: Uint8Array): Verdict | undefined {
    const own = this.#enforced.size === 0 ? undefined : this.#enforced.get(decodeKeyspaceId(key));
    if (own?.definition === undefined) return undefined;
    const schema = compile(own, own.definition);
    const rowKey = own.definition.key && decodeUserKey(key);
    if (isMarkedPlainJson(stored))
      return schema.validate(stored.subarray(findValueStart(stored, 0)), true, rowKey);
    const { contentType, value } = readStoredValue(stored);
    return schema.validate(isJsonType(keyText(contentType)) ? value : undefined, false, rowKey);
  }

  /** For the increments of a row. @param key a tree key */
  findPrecision(key: Uint8Array): FindPrecision {
    return (pointer, budget) => {
      const own = this.#enforced.get(decodeKeyspaceId(key));
      if (own?.definition === undefined) return 'operands';
      const { isDecimal, steps } = compile(own, own.definition).findDecimal(pointer);
      budget.charge(steps);
      return isDecimal ? 'decimal' : 'operands';
    };
  }
}

function compile(own: RangeSchema, definition: SchemaDefinition): Schema {
  let schema = compiled.get(own);
  if (schema === undefined) compiled.set(own, (schema = Schema.compile(definition)));
  return schema;
}
