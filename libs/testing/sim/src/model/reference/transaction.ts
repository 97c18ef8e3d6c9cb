/** The meaning of transactions and of writes of single keys, as `docs/reference/transactions.md` defines it. */
import {
  type Document,
  formatKey,
  type Interval,
  JSON_TYPE,
  type KeyspaceName,
  KEYSPACES,
  keysIn,
  type RowKey,
  type Value,
} from '../schema.ts';
import { fields, isUnordered, type Select, select, updated } from './statement.ts';
import { type DatedRange, isInRange } from './times.ts';
import { list } from './listing.ts';
import type { Row, Snapshot } from './versioned-map.ts';
import { canonical } from '../canonical.ts';

/** Revision 0 stands for a key without a value. */
type Condition =
  | { readonly revision: number }
  | { readonly exists: boolean }
  | { readonly value: Value }
  | FieldCheck;

/** The condition `a >= aMin`, or else that of `or`. */
export interface FieldCheck {
  readonly aMin: number;
  readonly or?: DatedRange | undefined;
}

export type KeyCheck = RowKey & Condition;

/** A scan of `db.transaction`: the interval has exactly the rows with these revisions. */
export interface ScanCheck extends Interval {
  readonly rows: readonly { readonly key: string | undefined; readonly revision: number }[];
}

/** A statement of `db.transaction`: it has this answer, with the pending writes in place of the stored rows. */
export interface QueryCheck {
  readonly select: Select;
  readonly pending: readonly (RowKey & { readonly value: Value })[];
  readonly answer: readonly unknown[];
}

export type Column = 'a' | 'b' | 'id' | 'updates' | '_value';

/** A call of `db.transaction` that names its keys: it has this answer, after the pending steps have been applied to the stored rows. */
export interface AnswerCheck {
  readonly keyspace: KeyspaceName;
  readonly keys: readonly string[];
  /** The condition `a >= aMin`. */
  readonly aMin?: number | undefined;
  /** For an upsert, which also changes a key without a value. */
  readonly matchesAbsent?: boolean;
  /** Besides `_key`. */
  readonly columns: readonly Column[];
  readonly pending: readonly Step[];
  readonly answer: readonly unknown[];
}

export type Check = KeyCheck | ScanCheck | QueryCheck | AnswerCheck;

export const CREATED = { b: 'w', tags: [] } as const;

export type Step = RowKey &
  (
    | { readonly op: 'get' }
    | { readonly op: 'delete' }
    | {
        readonly op: 'put';
        readonly value: Value;
        readonly ttlMs?: number | undefined;
        /** Not with `ttlMs`. */
        readonly keepTtl?: true | undefined;
        readonly contentType?: string | undefined;
      }
    | {
        /** Gives a document a new `id`, as a put does, adds `delta` to `a`, and may set `mail`. */
        readonly op: 'patch';
        readonly id: number;
        readonly delta: number;
        readonly mail?: string | undefined;
        /** It also sets {@link CREATED}, so that it can begin with an empty object. */
        readonly create?: true | undefined;
        readonly ttlMs?: number | undefined;
      }
    | { readonly op: 'increment'; readonly delta: number; readonly ttlMs?: number | undefined }
    | {
        /** An `UPDATE` by key inside `db.transaction`, or with `inserted`, an upsert. A check has its condition. */
        readonly op: 'update';
        readonly id: number;
        readonly shift: number;
        readonly inserted?: Document | undefined;
      }
  );

export interface Transaction<C = Check> {
  readonly checks: readonly C[];
  readonly success: readonly Step[];
  readonly failure: readonly Step[];
}

/** A `get` of a missing key has revision 0 and nothing else. */
export interface StepResult extends Partial<Row> {
  readonly revision: number;
  readonly existed?: boolean;
}

/** The state in which a transaction leaves a key that it writes. */
interface Effect extends RowKey {
  /** Undefined after a deletion. */
  readonly row: Row | undefined;
  /** The time to live that begins with this write. Undefined when the row has none, or keeps its expiry. */
  readonly ttlMs?: number | undefined;
}

export interface Execution {
  readonly failedCheck: number | undefined;
  readonly results: readonly StepResult[];
  readonly effects: readonly Effect[];
}

/** Executes a transaction at `revision`. Returns undefined when an increment meets a document, or a patch none: nothing is applied then. */
export function execute(before: Snapshot, transaction: Transaction, revision: number): Execution | undefined {
  const failed = transaction.checks.findIndex((check) => !holds(before, check));
  const effects = new Map<string, Effect>();
  const results: StepResult[] = [];
  for (const step of failed < 0 ? transaction.success : transaction.failure) {
    const { keyspace, key } = step;
    const earlier = effects.get(formatKey(step));
    const current = earlier === undefined ? before(step) : earlier.row;
    /** @param keepsExpiry the time to live applies only to a key without a value */
    const write = (
      value: Value,
      contentType: string,
      keepsExpiry: boolean,
      given: number | undefined,
    ): void => {
      const isKept = keepsExpiry && current !== undefined;
      const ttlMs = isKept ? earlier?.ttlMs : (given ?? KEYSPACES[keyspace].defaultTtlMs);
      const expires = isKept ? current.expires : ttlMs !== undefined;
      effects.set(formatKey(step), { keyspace, key, row: { value, contentType, revision, expires }, ttlMs });
    };
    if (step.op === 'get') {
      results.push(current ?? { revision: 0 });
    } else if (step.op === 'delete') {
      effects.set(formatKey(step), { keyspace, key, row: undefined });
      results.push({ revision, existed: current !== undefined });
    } else if (step.op === 'put') {
      write(step.value, step.contentType ?? JSON_TYPE, step.keepTtl === true, step.ttlMs);
      results.push({ revision, existed: current !== undefined });
    } else if (step.op === 'patch') {
      const { id, delta, mail, create, ttlMs } = step;
      const old = current?.value ?? (create && { ...CREATED, a: 0 });
      if (typeof old !== 'object') return undefined;
      const members = {
        id,
        updates: 0,
        updatedBy: 0,
        ...(create && CREATED),
        ...(mail !== undefined && { mail }),
      };
      const value = { ...old, a: old.a + delta, ...members };
      write(value, current?.contentType ?? JSON_TYPE, ttlMs === undefined, ttlMs);
      results.push({ revision, existed: current !== undefined, value });
    } else if (step.op === 'update') {
      const old = current?.value;
      const value = typeof old === 'object' ? updated(old, step) : step.inserted;
      if (value === undefined || typeof old === 'number') return undefined;
      write(value, current?.contentType ?? JSON_TYPE, true, undefined);
      results.push({ revision });
    } else {
      const counter = current?.value ?? 0;
      if (typeof counter !== 'number') return undefined;
      // The first increment sets the expiry of a counter, and later ones keep it.
      write(counter + step.delta, JSON_TYPE, true, step.ttlMs);
      results.push({ revision, value: counter + step.delta });
    }
  }
  // A key that has no value before and after the transaction is not written.
  const changes = [...effects.values()].filter((effect) => (effect.row ?? before(effect)) !== undefined);
  return { failedCheck: failed < 0 ? undefined : failed, results, effects: changes };
}

function hasAnswer(snapshot: Snapshot, { select: statement, pending, answer }: QueryCheck): boolean {
  const withPending: Snapshot = (key) => {
    const own = pending.findLast((write) => formatKey(write) === formatKey(key));
    return own ? { value: own.value, contentType: JSON_TYPE, revision: 0, expires: false } : snapshot(key);
  };
  const [predicted, actual] = [select(withPending, statement), answer].map((rows) => {
    const lines = rows.map(canonical);
    return (isUnordered(statement) ? lines.sort() : lines).join();
  });
  return predicted === actual;
}

function hasAnswerByKey(snapshot: Snapshot, check: AnswerCheck): boolean {
  const { keyspace, aMin, matchesAbsent, columns, pending, answer } = check;
  const keys = [...new Set(check.keys)].sort();
  const gets = keys.map((key): Step => ({ keyspace, key, op: 'get' }));
  const execution = execute(snapshot, { checks: [], success: [...pending, ...gets], failure: [] }, 0);
  const rows = execution?.results.slice(pending.length).flatMap(({ value }, i) => {
    if (value === undefined) return matchesAbsent === true ? { _key: keys[i] } : [];
    const all = { ...fields(value), _value: value };
    if (aMin !== undefined && (all.a === undefined || all.a < aMin)) return [];
    return { _key: keys[i], ...Object.fromEntries(columns.map((name) => [name, all[name]])) };
  });
  return canonical(rows) === canonical(answer);
}

function holds(snapshot: Snapshot, check: Check): boolean {
  if ('columns' in check) return hasAnswerByKey(snapshot, check);
  if ('select' in check) return hasAnswer(snapshot, check);
  if ('rows' in check) {
    const rows = list(snapshot, check).map(({ key, revision }) => ({ key, revision }));
    return JSON.stringify(rows) === JSON.stringify(check.rows);
  }
  const row = snapshot(check);
  if ('revision' in check) return (row?.revision ?? 0) === check.revision;
  if ('aMin' in check)
    return (
      typeof row?.value === 'object' &&
      (row.value.a >= check.aMin || (check.or !== undefined && isInRange(check.or, row.value)))
    );
  if ('exists' in check) return (row !== undefined) === check.exists;
  return JSON.stringify(row?.value) === JSON.stringify(check.value);
}

/** The keys on which the result depends, given the first check that failed. Checks after that one do not matter. */
export function keysUsed(transaction: Transaction, failedCheck: number | undefined): readonly RowKey[] {
  const { checks, success, failure } = transaction;
  const checked = failedCheck === undefined ? checks : checks.slice(0, failedCheck + 1);
  return [...checked.flatMap(keysChecked), ...(failedCheck === undefined ? success : failure)];
}

function keysChecked(check: Check): readonly RowKey[] {
  if ('columns' in check) return check.keys.map((key) => ({ keyspace: check.keyspace, key }));
  return 'select' in check ? keysIn(check.select) : 'rows' in check ? keysIn(check) : [check];
}

/** The keys of all checks and of both branches. */
export function keysNamed(transaction: Transaction): readonly RowKey[] {
  return [...keysUsed(transaction, undefined), ...transaction.failure];
}
