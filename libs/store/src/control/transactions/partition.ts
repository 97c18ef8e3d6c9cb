import {
  BytesMap,
  compareBytes,
  EMPTY_BYTES,
  type KeyInterval,
  keySuccessor,
  type RangeId,
} from '@holdfast/io';
import {
  allSteps,
  changesKey,
  type CheckStep,
  Condition,
  encodeStatementStep,
  findEndKey,
  isStatementStep,
  readSeenMatches,
  readStatementStep,
  type Transaction,
  type TransactionStep,
} from '@holdfast/wire';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';
import { dataKey, decodeKeyspaceId } from '../../base/tree-keys.ts';
import {
  joinUsedKeys,
  NO_KEYS,
  toUsedIntervals,
  type UsedKeys,
  widen,
} from '../../range/state/transactions/used-keys.ts';
import type { OtherKey } from '../../range/state/transactions/votes.ts';

/** The checks and steps of a transaction in one range. */
export interface TransactionPart {
  readonly range: RangeId;
  readonly transaction: Transaction;
  /** For each check, and each step of both lists: its place in the whole transaction. */
  readonly places: Readonly<Record<keyof Transaction, readonly number[]>>;
  /** Tree keys, each once, in their order. */
  readonly keys: readonly OtherKey[];
  /** Whose rows are compared. They begin in the range, and may end behind it. */
  readonly intervals: readonly KeyInterval[];
}

/**
 * Divides a transaction by range. The parts are in the order of their keys, so that transactions which lock one part
 * after the other can't wait for each other in a circle.
 *
 * @returns undefined when the range of a key is not known
 */
export function partition(
  transaction: Transaction,
  findRange: (treeKey: Uint8Array) => RangeId | undefined,
): readonly TransactionPart[] | undefined {
  const parts = new Map<RangeId, Draft>();
  for (const list of LISTS) {
    const steps = transaction[list];
    let statement: Uint8Array = EMPTY_BYTES;
    for (let place = 0; place < steps.length; place++) {
      const step = steps[place];
      const key = dataKey(step.keyspace, step.key);
      const range = findRange(key);
      if (range === undefined) return undefined;
      let part = parts.get(range);
      if (part === undefined) parts.set(range, (part = new Draft(range)));
      if ('kind' in step && isStatementStep(step)) {
        const given = readStatementStep(step.value).statement;
        if (given.length > 0) statement = given;
        part.add(list, place, part.withStatement(step, statement), key);
      } else {
        part.add(list, place, step, key);
      }
    }
  }
  const finished: TransactionPart[] = [];
  for (const part of parts.values()) finished.push(part.finish());
  return finished.length === 1
    ? finished
    : finished.sort((a, b) => compareBytes(a.keys[0].key, b.keys[0].key));
}

const LISTS = ['checks', 'success', 'failure'] as const;

type AnyStep = Transaction[keyof Transaction][number];

class Draft {
  readonly #range: RangeId;
  readonly #steps: Record<keyof Transaction, AnyStep[]> = { checks: [], success: [], failure: [] };
  readonly #places: Record<keyof Transaction, number[]> = { checks: [], success: [], failure: [] };
  readonly #keys = new BytesMap<OtherKey>();
  readonly #intervals: KeyInterval[] = [];
  #statement: Uint8Array | undefined;

  constructor(range: RangeId) {
    this.#range = range;
  }

  /** The first step of a statement in each part has its text. */
  withStatement(step: TransactionStep, statement: Uint8Array): TransactionStep {
    if (statement === this.#statement) return step;
    this.#statement = statement;
    return { ...step, value: encodeStatementStep({ ...readStatementStep(step.value), statement }) };
  }

  add(list: keyof Transaction, place: number, step: AnyStep, key: Uint8Array): void {
    this.#steps[list].push(step);
    this.#places[list].push(place);
    const interval = 'condition' in step ? comparedInterval(step) : undefined;
    if (interval !== undefined) this.#intervals.push(interval);
    const known = this.#keys.get(key);
    const writes = 'kind' in step && changesKey(step.kind);
    this.#keys.set(key, {
      key,
      inSuccess: known?.inSuccess === true || (writes && list === 'success'),
      inFailure: known?.inFailure === true || (writes && list === 'failure'),
    });
  }

  finish(): TransactionPart {
    const keys = this.#keys.values();
    if (keys.length > 1) keys.sort((a, b) => compareBytes(a.key, b.key));
    return {
      range: this.#range,
      transaction: this.#steps as Transaction,
      places: this.#places,
      keys,
      intervals: this.#intervals,
    };
  }
}

/**
 * The first part with an interval in the same keyspace as this one; the part itself if it has none. Statements that read all ranges of
 * a keyspace conflict in any of them, and must agree on one to wait in.
 */
export function findFirstOfIntervals(
  parts: readonly Pick<TransactionPart, 'intervals'>[],
  part: number,
): number {
  const keyspaces = new Set(parts[part].intervals.map(({ start }) => decodeKeyspaceId(start)));
  if (keyspaces.size === 0) return part;
  return parts.findIndex(({ intervals }) =>
    intervals.some(({ start }) => keyspaces.has(decodeKeyspaceId(start))),
  );
}

/** What a part locks. */
export function collectUsedKeys({ keys, intervals, transaction }: TransactionPart): UsedKeys {
  const reads: Uint8Array[] = [];
  const writes: Uint8Array[] = [];
  for (const { key, inSuccess, inFailure } of keys) (inSuccess || inFailure ? writes : reads).push(key);
  if (intervals.length === 0) return { ...NO_KEYS, reads, writes };
  // The key of a check of an interval only says where that begins.
  const named = allSteps(transaction).map(({ keyspace, key }) => dataKey(keyspace, key));
  const compared: UsedKeys[] = [];
  for (const check of transaction.checks) {
    const rows = comparedInterval(check);
    const spans = check.condition === Condition.sameMatches ? readSeenMatches(check.value).spans : undefined;
    if (rows === undefined) named.push(dataKey(check.keyspace, check.key));
    else compared.push({ ...NO_KEYS, ...toUsedIntervals(rows, spans) });
  }
  return joinUsedKeys([{ ...NO_KEYS, reads: named, writes }, ...compared]);
}

/** The keys of all rows that may have been read, as intervals. */
export function listSpans(used: UsedKeys): readonly KeyInterval[] {
  return [...widen(used).intervals, ...used.reads.map((key) => ({ start: key, end: keySuccessor(key) }))];
}

/** The interval whose rows a check compares; undefined for a check of one key. */
export function comparedInterval(check: CheckStep): KeyInterval | undefined {
  const { keyspace, key } = check;
  const endKey = findEndKey(check);
  if (endKey === undefined) return undefined;
  const end = endKey.length === 0 ? dataKey(keyspace + 1, EMPTY_BYTES) : dataKey(keyspace, endKey);
  return { start: dataKey(keyspace, key), end };
}

/** Whether the range has all of these intervals. */
export function hasIntervals(
  { end }: Pick<RangeDescriptor, 'end'>,
  intervals: readonly KeyInterval[],
): boolean {
  return intervals.every((interval) => compareBytes(interval.end, end) <= 0);
}

/** The part without its checks of intervals, which can be in several ranges by now. */
export function withoutIntervals(part: TransactionPart): TransactionPart {
  if (part.intervals.length === 0) return part;
  const checks = part.transaction.checks.filter((check) => findEndKey(check) === undefined);
  return { ...part, transaction: { ...part.transaction, checks }, intervals: [] };
}

/** The number of ops that the steps of a transaction take in a command, with their head. */
export function countOps({ checks, success, failure }: Transaction): number {
  return 1 + checks.length + success.length + failure.length;
}
