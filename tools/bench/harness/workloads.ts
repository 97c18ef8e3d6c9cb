/** What a logical client can do next. */
export type OpName = KeyOpName | 'transaction' | 'transactionAcross' | 'query';
export type KeyOpName = 'put' | 'get' | 'staleGet' | 'scan';

/** `insert` puts a new key, `modify` gets a key and then puts it, `shortScan` reads between 1 and 100 rows, and `listing` 50. */
export type Step = OpName | 'insert' | 'modify' | 'shortScan' | 'listing';

/** How keys are chosen. `latest` is Zipfian over their age. */
export type Distribution = 'uniform' | 'zipfian' | 'latest';

export interface Workload {
  readonly about: string;
  readonly read: Step;
  readonly write: Step;
  /** From 0 to 1. */
  readonly writeShare: number;
  readonly distribution: Distribution;
}

const UNIFORM = { read: 'get', write: 'put', writeShare: 0, distribution: 'uniform' } as const;
const ZIPFIAN = { ...UNIFORM, distribution: 'zipfian' } as const;
const INSERTS = { ...ZIPFIAN, write: 'insert', writeShare: 0.05 } as const;

/** The core workloads of YCSB (Cooper et al., SoCC 2010, table 2; F is from its distribution), with our keys and values. */
const YCSB = {
  'ycsb-a': { ...ZIPFIAN, about: 'YCSB A: 50 % gets, 50 % puts', writeShare: 0.5 },
  'ycsb-b': { ...ZIPFIAN, about: 'YCSB B: 95 % gets, 5 % puts', writeShare: 0.05 },
  'ycsb-c': { ...ZIPFIAN, about: 'YCSB C: gets' },
  'ycsb-d': { ...INSERTS, about: 'YCSB D: 95 % gets of recent keys, 5 % inserts', distribution: 'latest' },
  'ycsb-e': { ...INSERTS, about: 'YCSB E: 95 % short scans, 5 % inserts', read: 'shortScan' },
  'ycsb-f': {
    ...ZIPFIAN,
    about: 'YCSB F: 50 % gets, 50 % read-modify-writes',
    write: 'modify',
    writeShare: 0.5,
  },
} as const;

export const WORKLOADS = {
  put: { ...UNIFORM, about: 'puts', writeShare: 1 },
  get: { ...UNIFORM, about: 'linearizable gets' },
  stale: { ...UNIFORM, about: 'stale gets', read: 'staleGet' },
  mixed: { ...UNIFORM, about: '90 % linearizable gets, 10 % puts', writeShare: 0.1 },
  scan: { ...UNIFORM, about: 'scans of 100', read: 'scan' },
  listing: { ...UNIFORM, about: 'listings of 50 rows', read: 'listing' },
  transaction: {
    ...UNIFORM,
    about: 'transactions with one check and two puts',
    write: 'transaction',
    writeShare: 1,
  },
  across: { ...UNIFORM, about: 'the same across two ranges', write: 'transactionAcross', writeShare: 1 },
  query: { ...UNIFORM, about: 'queries for 20 rows by an index', read: 'query' },
  ...YCSB,
} as const satisfies Readonly<Record<string, Workload>>;

export type WorkloadName = keyof typeof WORKLOADS;

export const WORKLOAD_NAMES = Object.keys(WORKLOADS) as readonly WorkloadName[];

/** The names of all workloads but these. */
export function workloadsExcept(...names: readonly WorkloadName[]): readonly WorkloadName[] {
  return WORKLOAD_NAMES.filter((name) => !names.includes(name));
}

export const KEY_BYTES = 16;
export const VALUE_BYTES = 256;
/** Rows that a scan asks for. */
export const SCAN_ROWS = 100;
export const LISTING_ROWS = 50;
export const QUERY_ROWS = 20;

/** One measurement: a workload with a number of logical clients, each with one operation under way at a time. */
export interface Point {
  readonly workload: WorkloadName;
  readonly clients: number;
  /** Operations per second of all clients together. Default: each client starts its next operation at once. */
  readonly rate?: number | undefined;
}

/**
 * Before all measurements of a system. Threads for flushes and compactions start with their first job, and their code is
 * compiled then: about a second of processor time for each, once in the life of a node.
 */
export const FIRST_LOAD = { point: { workload: 'put', clients: 256 }, seconds: 15 } as const;
