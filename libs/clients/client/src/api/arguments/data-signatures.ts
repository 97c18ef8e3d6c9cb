/** The arguments of the methods that read and write keys. */
import type { ElementChange } from '@holdfast/wire';
import type { DeleteRangeCallOptions, WatchCallOptions } from '../options.ts';
import { STATEMENT } from './client-signatures.ts';
import {
  bound,
  BOUNDS,
  CALL,
  callOptions,
  codec,
  COMPARE,
  DELETE,
  delta,
  GET,
  INCREMENT,
  key,
  lease,
  LEVEL,
  limit,
  PATCH,
  PATCH_STEP,
  READ,
  revision,
  SCAN,
  SET,
  signal,
  ttlMs,
  value,
  where,
  without,
} from './common-rules.ts';
import {
  arrayOf,
  boolean,
  callable,
  explicit,
  implementing,
  integer,
  iterable,
  object,
  optional,
  options,
  type Rule,
  string,
} from './rules.ts';
import { COORDINATED_PARTS } from './coordination-signatures.ts';
import { rejects, throws } from './signature.ts';

const keyspace = implementing('a keyspace, as db.keyspace(name) returns it', 'requestsFor');
/** Each one is checked when the patch is encoded. */
const operations = arrayOf(value);
const readOptions = options({ ...CALL, ...READ });

export const KEYSPACE = {
  with: throws({ codec }),
  queue: throws({ name: string, options: options({ codec }) }),
  get: rejects({ key, options: options({ ...CALL, ...GET }) }),
  getConcurrent: rejects({ key, options: readOptions }),
  getMany: rejects({ keys: iterable, options: readOptions }),
  set: rejects({ key, value, options: options({ ...CALL, ...SET }) }),
  setMany: rejects({ entries: iterable, options: options({ ...CALL, ...without(SET, 'idempotencyKey') }) }),
  update: rejects({ key, changes: value, options: options({ ...CALL, ...PATCH }) }),
  patch: rejects({ key, operations, options: options({ ...CALL, ...PATCH }) }),
  delete: rejects({ key, options: options({ ...CALL, ...DELETE }) }),
  compareAndSet: rejects({ key, value, options: object({ ...CALL, ...COMPARE }) }),
  increment: rejects({ key, delta: optional(delta), options: options({ ...CALL, ...INCREMENT }) }),
  change: rejects({
    key,
    elements: object<ElementChange>({ add: iterable, remove: iterable }),
    options: options({ ...CALL, ...LEVEL }),
  }),
  scan: throws({ options: options({ ...CALL, ...SCAN }) }),
  count: rejects({ options: options({ ...CALL, ...without(SCAN, 'reverse', 'keysOnly', 'pageSize') }) }),
  deleteRange: rejects({
    options: object<DeleteRangeCallOptions>({
      ...CALL,
      ...LEVEL,
      prefix: explicit(bound),
      start: explicit(bound),
      end: explicit(bound),
      limit,
    }),
  }),
  atomic: throws(),
  watch: throws({
    options: options<WatchCallOptions>({
      ...BOUNDS,
      key: bound,
      from: integer(1),
      progress: boolean,
      signal,
    }),
  }),
};

export const BATCH = {
  get: throws({ keyspace, key, options: options(GET) }),
  set: throws({ keyspace, key, value, options: options(SET) }),
  update: throws({ keyspace, key, changes: value, options: options(PATCH) }),
  patch: throws({ keyspace, key, operations, options: options(PATCH) }),
  delete: throws({ keyspace, key, options: options(DELETE) }),
  increment: throws({ keyspace, key, delta: optional(delta), options: options(INCREMENT) }),
  compareAndSet: throws({ keyspace, key, value, options: object(COMPARE) }),
  send: rejects({ options: callOptions }),
};

export const ATOMIC_STEPS = {
  get: throws({ key }),
  set: throws({ key, value, options: options({ ttlMs, lease, keepTtl: boolean, contentType: string }) }),
  update: throws({ key, changes: value, options: options(PATCH_STEP) }),
  patch: throws({ key, operations, options: options(PATCH_STEP) }),
  delete: throws({ key }),
  increment: throws({ key, delta: optional(delta), options: options({ ttlMs, lease }) }),
};

const conditions = object({ revision, exists: boolean, value, where });
const condition: Rule = (given) => {
  const problem = conditions(given);
  if (problem !== undefined) return problem;
  const parts = Object.values(given as object);
  return parts.length === 1 && parts[0] !== undefined
    ? undefined
    : ' must have exactly one of revision, exists, value and where, which must not be undefined';
};

export const ATOMIC = {
  ...ATOMIC_STEPS,
  ...COORDINATED_PARTS,
  in: throws({ keyspace }),
  check: throws({ key, condition }),
  otherwise: throws({ steps: callable }),
  commit: rejects({ options: options({ ...CALL, idempotencyKey: string }) }),
};

export const TRANSACTION = {
  ...COORDINATED_PARTS,
  in: ATOMIC.in,
  query: throws({ ...STATEMENT, options: options({ bigint: boolean }) }),
};

export const TRANSACTION_KEYS = {
  get: rejects({ key }),
  set: ATOMIC_STEPS.set,
  update: rejects({ key, changes: value, options: options(PATCH_STEP) }),
  patch: rejects({ key, operations, options: options(PATCH_STEP) }),
  increment: rejects({ key, delta: optional(delta), options: options({ ttlMs, lease }) }),
  delete: ATOMIC_STEPS.delete,
  scan: throws({ options: options({ ...BOUNDS, limit, pageSize: SCAN.pageSize }) }),
};
