/** Capacity is reported by the rules of DynamoDB, for applications that log or budget it. It limits nothing. */
import type { IndexDefinition, Table } from '../tables/table.ts';
import { createItem, isEqual, isSameItem, type Item, sizeOfItem } from '../values/attribute-value.ts';
import { hasKey, pickKey } from '../values/item-key.ts';

const READ_UNIT_BYTES = 4096;
const WRITE_UNIT_BYTES = 1024;

/** The attributes of an item that an index has. */
export function projectToIndex(table: Table, { key, projection }: IndexDefinition, item: Item): Item {
  if (projection.ProjectionType === 'ALL') return item;
  const kept = createItem(pickKey([...table.key, ...key], item));
  for (const name of projection.NonKeyAttributes ?? []) if (name in item) kept[name] = item[name];
  return kept;
}

/** The units of one request, by table and index. */
export class Capacity {
  readonly isWanted: boolean;
  readonly #isByIndex: boolean;
  readonly #transaction: 'Read' | 'Write' | undefined;
  readonly #units = new Map<string, Map<IndexDefinition | undefined, number>>();

  /** @param transaction its units count twice, and are also reported under their kind */
  constructor(level: 'INDEXES' | 'TOTAL' | 'NONE' | undefined, transaction?: 'Read' | 'Write') {
    this.isWanted = level === 'INDEXES' || level === 'TOTAL';
    this.#isByIndex = level === 'INDEXES';
    this.#transaction = transaction;
  }

  read(table: Table, bytes: number, isConsistent: boolean | undefined, index?: IndexDefinition): this {
    if (this.isWanted)
      this.#add(table, index, toUnits(bytes, READ_UNIT_BYTES) * (isConsistent === true ? 1 : 0.5));
    return this;
  }

  write(table: Table, before: Item | undefined, after: Item | undefined): this {
    if (!this.isWanted) return this;
    const larger = (...items: (Item | undefined)[]): number =>
      toUnits(Math.max(...items.map(sizeOfItem)), WRITE_UNIT_BYTES);
    this.#add(table, undefined, larger(before, after));
    for (const index of table.definition.indexes) {
      const [old, current] = [before, after].map((item) =>
        item !== undefined && hasKey(index.key, item) ? projectToIndex(table, index, item) : undefined,
      );
      if (old === undefined || current === undefined) {
        if (old !== current) this.#add(table, index, larger(old, current));
      } else if (!index.key.every(({ name }) => isEqual(old[name], current[name]))) {
        this.#add(table, index, larger(old) + larger(current));
      } else if (!isSameItem(old, current)) this.#add(table, index, larger(old, current));
    }
    return this;
  }

  /** The member `ConsumedCapacity` of a batch or a transaction. */
  list(): readonly object[] | undefined {
    if (!this.isWanted) return undefined;
    return [...this.#units].map(([TableName, parts]) => {
      const total = this.#describe([...parts.values()].reduce((sum, units) => sum + units));
      if (!this.#isByIndex) return { TableName, ...total };
      const ofIndexes = (isGlobal: boolean): object | undefined => {
        const entries = [...parts].flatMap(([index, units]) =>
          index?.isGlobal === isGlobal ? [[index.name, this.#describe(units)] as const] : [],
        );
        return entries.length === 0 ? undefined : Object.fromEntries(entries);
      };
      const Table = this.#describe(parts.get(undefined) ?? 0);
      return {
        TableName,
        ...total,
        Table,
        GlobalSecondaryIndexes: ofIndexes(true),
        LocalSecondaryIndexes: ofIndexes(false),
      };
    });
  }

  /** The member `ConsumedCapacity` of a request with one table. */
  only(): object | undefined {
    return this.list()?.[0];
  }

  #describe(units: number): object {
    return {
      CapacityUnits: units,
      ...(this.#transaction && { [`${this.#transaction}CapacityUnits`]: units }),
    };
  }

  #add({ name }: Table, index: IndexDefinition | undefined, units: number): void {
    const parts = this.#units.get(name) ?? new Map<IndexDefinition | undefined, number>();
    this.#units.set(
      name,
      parts.set(index, (parts.get(index) ?? 0) + units * (this.#transaction === undefined ? 1 : 2)),
    );
  }
}

function toUnits(bytes: number, unitBytes: number): number {
  return Math.max(1, Math.ceil(bytes / unitBytes));
}
