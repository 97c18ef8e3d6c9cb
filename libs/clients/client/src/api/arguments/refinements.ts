/**
 * The rules that say more than a type can. All other rules are generated from the types (ADR 0166). A plain `number` needs an entry
 * only if the code behind the method does not check its range.
 */
import { MESSAGES_MAX, VISIBILITY_MS_MAX } from '@holdfast/coordination';
import { builtInClass } from '@holdfast/transport';
import { TTL_MS_MAX } from '@holdfast/wire';
import {
  anything,
  arrayOf,
  boolean,
  byteArray,
  callable,
  having,
  integer,
  number,
  object,
  oneOf,
  optional,
  rule,
  type Rule,
  string,
  unicode,
  union,
} from './rules.ts';

/** The greatest count or id that the protocol can carry. */
export const U32_MAX = 0xffff_ffff;

const count = integer(0);
const positive = integer(1);
const u32 = integer(0, U32_MAX);
const milliseconds = rule(
  'a number of milliseconds, at least 0',
  (given) => typeof given === 'number' && given >= 0,
);
const limit: Rule = (given) => (given === Number.POSITIVE_INFINITY ? undefined : count(given));
const ttl = { string: oneOf('never'), number: integer(0, TTL_MS_MAX) };
const byte = integer(0, 0xff);
const named = { keyspace: union({ string: unicode, number: u32 }), name: string };
const parameters = arrayOf(rule('a JSON value (use null for NULL)', (given) => given !== undefined));

/** A key is `Interface.property`, `method(parameter)`, or a type or a parameter as its declaration spells it. An unused key fails the generator. */
export const REFINED = {
  // `keyBytes` checks keys, because they also occur in iterables, which can be read only once.
  'key: Key': anything,
  Key: union({ string, object: byteArray }),
  // The encoder of a patch checks each operation.
  'readonly PatchOperation<T>[]': arrayOf(anything),
  'readonly unknown[]': parameters,
  Date: rule('a valid Date', (given) => builtInClass(given) === 'Date' && !Number.isNaN(Number(given))),
  NodeId: u32,
  RangeId: u32,
  KeyspaceId: u32,
  Ttl: union(ttl),
  'Ttl | ExpiryTime': union({ ...ttl, object: object({ atMs: number }, 'atMs') }),
  Codec: having('a codec, such as json(), text or bytes', {
    encode: callable,
    decode: callable,
    contentType: string,
  }),
  JsonSchema: union({
    string: unicode,
    boolean,
    object: rule(
      'a plain object',
      (given) => Object.getPrototypeOf(Object.getPrototypeOf(given) ?? Object.prototype) === null,
    ),
  }),

  // Callers pass objects with further members here, such as a `Lock`, a `Lease` or a `Message`.
  Owner: having('an owner', { id: string, tenant: string }),
  'cancel(ticket)': having('a ticket of submit()', { fail: callable }),
  Fence: having('a lock, or its keyspace, name and token', {
    ...named,
    token: positive,
    isElection: optional(boolean),
  }),
  LeaseReference: union({ number: positive, object: having('a lease or its id', { id: positive }) }),
  'acknowledge(message)': having('a received message', { ...named, receipt: string }),

  'renewLock(fence)': object({ ...named, token: number, isElection: boolean }, 'keyspace', 'name', 'token'),
  'CallOptions.deadlineMs': milliseconds,
  'ready(deadlineMs)': milliseconds,
  'settled(timeoutMs)': milliseconds,
  'increment(delta)': integer(Number.MIN_SAFE_INTEGER),
  'HoldOptions.deadlineMs': milliseconds,
  'HoldOptions.waitMs': milliseconds,
  'ClientOptions.deadlineMs': milliseconds,
  'ReadOptions.maxStalenessMs': u32,
  'QueryOptions.maxStalenessMs': u32,
  'MembershipChange.replicas': u32,
  'ExpectedStatement.expect': union({ number: count, object: object({ min: count, max: count }) }),
  'ReadOptions.minRevision': count,
  'WriteCallOptions.minRevision': count,
  'QueryOptions.minRevision': count,
  'DeleteOptions.ifRevision': count,
  'PatchOptions.ifRevision': count,
  'CompareOptions.ifRevision': count,
  'Check.revision': count,
  'RequestedCheck.revision': count,
  'WatchQuery.after': count,
  'GetOptions.revision': positive,
  'ScanCallOptions.revision': positive,
  'QueryOptions.revision': positive,
  'WatchCallOptions.from': positive,
  'QueryOptions.pageSize': positive,
  'StatementRequest.rowsMax': positive,
  'PutOperation.lease': positive,
  'RequestedStep.lease': positive,
  'skipEntry(entry)': positive,
  'ScanCallOptions.limit': limit,
  'DeleteRangeCallOptions.limit': limit,
  'PutOperation.patchFlags': byte,
  'RequestedStep.patchFlags': byte,
  'ScanCallOptions.pageSize': integer(1, U32_MAX),
  'WorkOptions.concurrency': integer(1, 10_000),
  'WorkOptions.prefetch': integer(0, MESSAGES_MAX),
  'WorkOptions.visibilityMs': integer(100, VISIBILITY_MS_MAX),
  'WorkOptions.timeoutMs': integer(1, 2 ** 31 - 1),
  'ClientOptions.clusterId': rule(
    '32 hexadecimal digits',
    (given) => typeof given === 'string' && /^[0-9a-f]{32}$/i.test(given),
  ),

  // The transport checks these, and reports to the sink of the operation.
  'BaseOperation.kind': byte,
  'BaseOperation.keyspace': union({ string, number }),
  // The message of an exception can have a lone surrogate, which is replaced.
  'RetryMessageBody.error': string,
} satisfies Readonly<Record<string, Rule>>;
