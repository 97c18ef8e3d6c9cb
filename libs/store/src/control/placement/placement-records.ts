import {
  decodePlacementOrders,
  decodeRangeRecord,
  PLACEMENT_ORDERS_KEY,
  type PlacementOrder,
  RANGE_CHANGES_KEY,
  RANGE_RECORDS,
  type RangeRecord,
} from '@holdfast/catalog';
import { compareBytes, fromHex, type RangeId, type KeyInterval } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { readStoredValue } from '../../base/stored-value.ts';
import { SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';
import { hasNext } from '../../base/cursor.ts';
import { dataKey } from '../../base/tree-keys.ts';

const ORDERS = dataKey(SYSTEM_KEYSPACE, PLACEMENT_ORDERS_KEY);
const CHANGES = dataKey(SYSTEM_KEYSPACE, RANGE_CHANGES_KEY);

/** The records of the placement, as the local replica of `meta` has applied them. */
export class PlacementRecords {
  readonly #tree: Pick<Tree, 'multiGet' | 'iterator'>;
  #orders: ReadonlyMap<RangeId, PlacementOrder> = new Map();
  #ordersRevision = 0;
  #ranges: ReadonlyMap<RangeId, RangeRecord> = new Map();
  #rangesRevision = 0;
  /** In the order of their keys. */
  #sorted: readonly { readonly start: Uint8Array; readonly end: Uint8Array; readonly record: RangeRecord }[] =
    [];
  #readAt = -1;
  #reading = false;

  constructor(tree: Pick<Tree, 'multiGet' | 'iterator'>) {
    this.#tree = tree;
  }

  /** The keys of each range. */
  get bounds(): readonly KeyInterval[] {
    return this.#sorted;
  }

  get orders(): ReadonlyMap<RangeId, PlacementOrder> {
    return this.#orders;
  }

  /** Condition of the next update; 0 = no record. */
  get ordersRevision(): number {
    return this.#ordersRevision;
  }

  get ranges(): ReadonlyMap<RangeId, RangeRecord> {
    return this.#ranges;
  }

  /** The range with this tree key. */
  find(key: Uint8Array): RangeRecord | undefined {
    let low = 0;
    let high = this.#sorted.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes(this.#sorted[middle].start, key) <= 0) low = middle + 1;
      else high = middle;
    }
    const found = low === 0 ? undefined : this.#sorted[low - 1];
    return found !== undefined && compareBytes(key, found.end) < 0 ? found.record : undefined;
  }

  /** Increases with every change of {@link ranges}. */
  get rangesRevision(): number {
    return this.#rangesRevision;
  }

  /** The records are those of this applied index of `meta`. */
  isAt(metaApplied: number): boolean {
    return this.#readAt === metaApplied && !this.#reading;
  }

  /** Reads what has changed since the last call. @throws CorruptionError */
  async refresh(metaApplied: number): Promise<void> {
    if (this.#reading || metaApplied === this.#readAt) return;
    this.#reading = true;
    try {
      const [orders, changes] = await this.#tree.multiGet([ORDERS, CHANGES]);
      if (orders !== undefined && orders.revision !== this.#ordersRevision) {
        const list = decodePlacementOrders(readStoredValue(orders.value).value);
        this.#orders = new Map(list.map((order) => [order.range, order]));
        this.#ordersRevision = orders.revision;
      }
      if (changes !== undefined && changes.revision !== this.#rangesRevision) {
        this.#ranges = await this.#readRanges();
        this.#rangesRevision = changes.revision;
        this.#sorted = Array.from(this.#ranges.values(), (record) => {
          return { start: fromHex(record.start), end: fromHex(record.end), record };
        }).sort((a, b) => compareBytes(a.start, b.start));
      }
      this.#readAt = metaApplied;
    } finally {
      this.#reading = false;
    }
  }

  async #readRanges(): Promise<ReadonlyMap<RangeId, RangeRecord>> {
    const ranges = new Map<RangeId, RangeRecord>();
    const cursor = this.#tree.iterator({
      start: dataKey(SYSTEM_KEYSPACE, RANGE_RECORDS.start),
      end: dataKey(SYSTEM_KEYSPACE, RANGE_RECORDS.end),
    });
    try {
      while (await hasNext(cursor)) {
        const record = decodeRangeRecord(readStoredValue(cursor.value).value);
        ranges.set(record.id, record);
      }
    } finally {
      cursor.close();
    }
    return ranges;
  }
}
