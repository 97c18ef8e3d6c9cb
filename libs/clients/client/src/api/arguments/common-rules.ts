/** The rules for arguments and options that several methods have. */
import { builtInClass, type CallOptions, isBytes } from '@holdfast/transport';
import { Consistency, TTL_MS_MAX } from '@holdfast/wire';
import type {
  CompareOptions,
  DeleteOptions,
  GetOptions,
  IncrementOptions,
  PatchOptions,
  PatchStepOptions,
  ReadOptions,
  ScanCallOptions,
  SetOptions,
  WriteCallOptions,
} from '../options.ts';
import type { Bounds } from '../interval.ts';
import type { Statement } from '../query/sql-template.ts';
import {
  anything,
  arrayOf,
  object,
  boolean,
  byteArray,
  explicit,
  type Fields,
  having,
  implementing,
  optional,
  integer,
  oneOf,
  options,
  rule,
  type Rule,
  string,
  stringOr,
  unicode,
} from './rules.ts';

/** The greatest count or id that the protocol can carry. */
export const U32_MAX = 0xffff_ffff;

/** `keyBytes` checks keys, because they also occur in iterables, which can be read only once. */
export const key = anything;
/** The codec checks values. */
export const value = anything;
export const bound = rule('a string or a Uint8Array', (given) => typeof given === 'string' || isBytes(given));
export const revision = integer(0);
export const nameOrId = stringOr(unicode, integer(0, U32_MAX));
export const milliseconds = rule(
  'a number of milliseconds, at least 0',
  (given) => typeof given === 'number' && given >= 0,
);
export const signal = implementing('an AbortSignal', 'addEventListener', 'removeEventListener');

const count = integer(0);
export const limit: Rule = (given) => (given === Number.POSITIVE_INFINITY ? undefined : count(given));

const coder = implementing('a codec, such as json(), text or bytes', 'encode', 'decode');
export const codec: Rule = (given) => {
  const problem = coder(given);
  if (problem !== undefined) return problem;
  const { contentType } = given as { readonly contentType?: unknown };
  return typeof contentType === 'string' ? undefined : '.contentType must be a string';
};

export const CALL: Fields<CallOptions> = { deadlineMs: milliseconds, signal };
export const callOptions = options<CallOptions>(CALL);
export const BOUNDS: Fields<Bounds> = { prefix: bound, start: bound, end: bound };

// The options below are without those of `CALL`, because an operation in a batch has none of these.
export type PerCall<O> = Omit<O, keyof CallOptions>;

export const READ: Fields<PerCall<ReadOptions>> = {
  consistency: oneOf(...Object.keys(Consistency)),
  maxStalenessMs: integer(0, U32_MAX),
  minRevision: revision,
};
const date = rule('a valid Date', (value) => builtInClass(value) === 'Date' && !Number.isNaN(Number(value)));
/** 0 is the revision of a missing key, and names no state to read at. */
export const GET: Fields<PerCall<GetOptions>> = { ...READ, revision: integer(1), at: date };
export const SCAN: Fields<PerCall<ScanCallOptions>> = {
  ...GET,
  ...BOUNDS,
  reverse: boolean,
  snapshot: boolean,
  keysOnly: boolean,
  limit,
  pageSize: integer(1, U32_MAX),
};

export const ttlMs = stringOr(oneOf('never'), integer(0, TTL_MS_MAX));
export const fence = having('a lock, or its keyspace, name and token', {
  keyspace: nameOrId,
  name: string,
  token: integer(1),
  isElection: optional(boolean),
});
const leaseId = integer(1);
const leaseObject = having('a lease or its id', { id: leaseId });
export const lease = explicit((given) => (typeof given === 'number' ? leaseId : leaseObject)(given));
const FENCED = { fence: explicit(fence) };
export const LEVEL: Fields<Pick<WriteCallOptions, 'consistency' | 'minRevision'>> = {
  consistency: READ.consistency,
  minRevision: revision,
};
const WRITE: Fields<PerCall<WriteCallOptions>> = { ...LEVEL, idempotencyKey: string, context: byteArray };
export const where = explicit(
  stringOr(
    unicode,
    object<Statement>({ text: unicode, parameters: arrayOf(anything) }, 'text', 'parameters'),
  ),
);
export const PATCH_STEP: Fields<PatchStepOptions> = {
  create: boolean,
  returning: oneOf('new', 'old'),
  ttlMs,
  lease,
};
export const PATCH: Fields<PerCall<PatchOptions>> = {
  ...PATCH_STEP,
  ...FENCED,
  idempotencyKey: string,
  ifRevision: explicit(revision),
  where,
};
export const SET: Fields<PerCall<SetOptions>> = {
  ...WRITE,
  ...FENCED,
  lease,
  ttlMs,
  keepTtl: boolean,
  where,
  contentType: string,
  returnExisted: boolean,
};
export const DELETE: Fields<PerCall<DeleteOptions>> = {
  ...WRITE,
  ...FENCED,
  ifRevision: explicit(revision),
  where,
};
export const COMPARE: Fields<PerCall<CompareOptions>> = {
  ...SET,
  ifRevision: explicit(revision),
  ifAbsent: explicit(boolean),
};
export const INCREMENT: Fields<PerCall<IncrementOptions>> = {
  ...LEVEL,
  ...FENCED,
  idempotencyKey: string,
  ttlMs,
  lease,
};
export const delta = integer(Number.MIN_SAFE_INTEGER);

/** `fields` without some names. */
export function without<T extends object, Name extends keyof T & string>(
  fields: T,
  ...names: readonly Name[]
): Omit<T, Name> {
  const kept = Object.entries(fields).filter(([name]) => !names.includes(name as Name));
  return Object.fromEntries(kept) as Omit<T, Name>;
}
