import { isWrite, OpKind } from '@holdfast/wire';

/** Counters of operations. */
export const OPERATION_FIELDS = [
  'gets',
  'puts',
  'deletes',
  'scans',
  'increments',
  'transactions',
  'lookups',
  'watches',
] as const;

/** The counters, with the names in records and responses. Their order is that of the array. */
export const USAGE_FIELDS = [
  'requests',
  'bytes_in',
  'bytes_out',
  'bytes_written',
  ...OPERATION_FIELDS,
] as const;
export type UsageField = (typeof USAGE_FIELDS)[number];
export type UsageCounts = Readonly<Record<UsageField, number>>;

const SLOT = Object.fromEntries(USAGE_FIELDS.map((field, i) => [field, i])) as Record<UsageField, number>;
/** Other writes count as puts, other reads as scans. */
const SLOT_OF_KIND: Readonly<Partial<Record<OpKind, number>>> = {
  [OpKind.get]: SLOT.gets,
  [OpKind.getRevision]: SLOT.gets,
  [OpKind.delete]: SLOT.deletes,
  [OpKind.deleteRange]: SLOT.deletes,
  [OpKind.dropKeyspace]: SLOT.deletes,
  [OpKind.increment]: SLOT.increments,
  [OpKind.transaction]: SLOT.transactions,
  [OpKind.putRows]: SLOT.transactions,
  [OpKind.lookup]: SLOT.lookups,
};

/** The counters of one tenant on one day in this process. */
export class Usage {
  readonly #counts = new Float64Array(USAGE_FIELDS.length);
  /** Increases with every change, to detect unsaved usage. */
  changes = 0;
  /** Requests that were rejected because of a limit. Not stored. */
  limited = 0;

  operation(kind: OpKind, count = 1): void {
    this.#add(SLOT_OF_KIND[kind] ?? (isWrite(kind) ? SLOT.puts : SLOT.scans), count);
  }

  watch(): void {
    this.#add(SLOT.watches, 1);
  }

  /** Counts a finished request. */
  request(): void {
    this.#add(SLOT.requests, 1);
  }

  /** Counts the bytes of request and response bodies. */
  bytes(bytesIn: number, bytesOut: number): void {
    this.#add(SLOT.bytes_in, bytesIn);
    this.#add(SLOT.bytes_out, bytesOut);
  }

  /** Counts the bytes that writes have stored. */
  written(bytes: number): void {
    this.#add(SLOT.bytes_written, bytes);
  }

  counts(): UsageCounts {
    return Object.fromEntries(USAGE_FIELDS.map((field, i) => [field, this.#counts[i] ?? 0])) as UsageCounts;
  }

  #add(slot: number, amount: number): void {
    this.#counts[slot] = (this.#counts[slot] ?? 0) + amount;
    this.changes += 1;
  }
}

/** The total of each counter. */
export function sumOfUsage(all: Iterable<Partial<UsageCounts>>): UsageCounts {
  const sum = Object.fromEntries(USAGE_FIELDS.map((field) => [field, 0])) as Record<UsageField, number>;
  for (const counts of all) for (const field of USAGE_FIELDS) sum[field] += counts[field] ?? 0;
  return sum;
}
