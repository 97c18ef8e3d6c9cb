/** What every interface is asked to do, and the rows for it. */
import { hash } from 'node:crypto';

/** The small and the large size of each feature, in its unit. */
export const FEATURES = {
  backup: { unit: 'copy of all rows', sizes: [1] },
  get: { unit: 'bytes', sizes: [200, 200_000] },
  put: { unit: 'bytes', sizes: [200, 200_000] },
  patch: { unit: 'bytes', sizes: [200, 200_000] },
  listing: { unit: 'rows', sizes: [10, 5000] },
  index: { unit: 'rows', sizes: [10, 5000] },
  transaction: { unit: 'puts', sizes: [2, 99] },
  queue: { unit: 'messages', sizes: [1, 100] },
  lock: { unit: 'contenders', sizes: [1, 16] },
  watch: { unit: 'changes', sizes: [1, 5000] },
  feed: { unit: 'changes', sizes: [1, 1000] },
} as const;
export type Feature = keyof typeof FEATURES;

/** One use of a feature. It checks its result. @param caller from 0; each makes one call at a time */
export type Call = (size: number, caller: number) => PromiseLike<unknown>;
export type Calls = Partial<Record<Feature, Call>>;

export interface Load {
  readonly feature: Feature;
  readonly size: number;
  readonly callers: number;
  readonly seconds: number;
}

export interface Interface {
  readonly name: string;
  readonly features: readonly Feature[];
  /** Resolves to the number of completed calls. */
  readonly run: (load: Load) => Promise<number>;
}

export interface Row {
  readonly owner: string;
  readonly n: number;
  readonly note: string;
}

/** The keyspace `t` has so many rows of two owners, with an index on the owner and `n`. */
export const ROWS = 10_000;
export const INDEX = 'CREATE INDEX by_owner ON t (owner, n DESC)';
export const MESSAGES_MAX = 100;
const ROW_BYTES = 200;

export const selectByIndex = (rows: number): string =>
  `SELECT * FROM t WHERE owner = $1 ORDER BY n DESC LIMIT ${rows}`;
export const toRowKey = (i: number): string => `k${String(i).padStart(5, '0')}`;
export const toOwner = (i: number): string => `owner-${i % 2}`;
/** The keyspace `documents` has one of each size for each caller. */
export const toDocumentKey = (bytes: number, caller: number): string => `${bytes}-${caller}`;
export const toLockName = (contenders: number, caller: number): string =>
  `lock-${contenders}-${Math.floor(caller / contenders)}`;
export const listWrittenKeys = (puts: number, caller: number): string[] =>
  Array.from({ length: puts }, (_, i) => `written-${caller}-${i}`);

/** A document of about this size, whose text does not compress well. */
export function createRow(n: number, bytes = ROW_BYTES): Row {
  const note = hash('shake256', String(n), { outputLength: (bytes - 40) / 2 });
  return { owner: toOwner(n), n, note };
}

export const SMALL = createRow(0);
export const DOCUMENTS: ReadonlyMap<number, Row> = new Map(
  FEATURES.put.sizes.map((bytes) => [bytes, createRow(0, bytes)]),
);

export function countCallers(feature: Feature, size: number): number {
  if (feature === 'backup' || feature === 'feed') return 1;
  return feature === 'lock' || size === FEATURES[feature].sizes[0] ? 64 : 4;
}

export function expectCount(actual: number, expected: number): void {
  if (actual !== expected) throw new Error(`a call has returned ${actual} results instead of ${expected}`);
}

/** @param callersMax for an interface that starts a process for each call */
export function fromCalls(name: string, calls: Calls, callersMax = Number.POSITIVE_INFINITY): Interface {
  return {
    name,
    features: Object.keys(calls) as Feature[],
    async run({ feature, size, callers, seconds }) {
      const endMs = performance.now() + 1000 * seconds;
      let count = 0;
      const loop = async (_: unknown, caller: number): Promise<void> => {
        for (let isFirst = true; isFirst || performance.now() < endMs; isFirst = false, count++)
          await calls[feature]?.(size, caller);
      };
      await Promise.all(Array.from({ length: Math.min(callers, callersMax) }, loop));
      return count;
    },
  };
}
