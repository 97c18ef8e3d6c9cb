/** The arguments of the methods of the client itself. */
import type { KeyInterval } from '@holdfast/io';
import type { StatementRequest, StatementRunner, TransactionState } from '@holdfast/query';
import type {
  ChangeSetOperation,
  DeleteOperation,
  DeleteRangeOperation,
  EvaluateOperation,
  ExpiryTime,
  GetOperation,
  IncrementOperation,
  LookupOperation,
  Operation,
  PutOperation,
  RangeChangeOperation,
  RequestedCheck,
  RequestedStep,
  RestoreRowsOperation,
  ScanOperation,
  TransactionOperation,
  TransactionRequest,
  WatchQuery,
} from '@holdfast/transport';
import { Condition, Consistency, OpKind } from '@holdfast/wire';
import type { QueryOptions } from '../options.ts';
import type { Statement } from '../query/sql-template.ts';
import {
  CALL,
  callOptions,
  codec,
  fence,
  GET,
  milliseconds,
  nameOrId,
  revision,
  signal,
  ttlMs,
} from './common-rules.ts';
import {
  anything,
  arrayOf,
  boolean,
  byteArray,
  callable,
  type Fields,
  implementing,
  integer,
  number,
  object,
  oneOf,
  optional,
  options,
  rule,
  type Rule,
  string,
  stringOr,
  unicode,
} from './rules.ts';
import { COORDINATED_STEPS, COORDINATION_HANDLES } from './coordination-signatures.ts';
import { rejects, type Signatures, throws } from './signature.ts';

// For an operation, these rules check only the types. The transport checks the limits, and reports them to the sink.
const keyspace = stringOr(string, number);
const condition = oneOf(...Object.values(Condition));
const consistency = oneOf(...Object.values(Consistency));
const kind = integer(0, 0xff);

const checks = arrayOf(
  object<Omit<RequestedCheck, 'keyspaceId'>>(
    { isRequired: boolean, sealed: string, keyspace, key: byteArray, condition, revision, value: byteArray },
    'key',
    'condition',
  ),
);
const expiryTime = object<ExpiryTime>({ atMs: number }, 'atMs');
const steps = arrayOf(
  object<RequestedStep>(
    {
      patchFlags: integer(0, 255),
      needsQuota: boolean,
      lease: integer(1, Number.MAX_SAFE_INTEGER),
      kind,
      keyspace,
      key: byteArray,
      value: byteArray,
      contentType: byteArray,
      ttlMs,
    },
    'kind',
    'key',
  ),
);

const BASE = {
  kind,
  keyspace,
  keyspaceId: number,
  key: byteArray,
  deadlineMs: number,
  repeatedSince: number,
  needsNewMap: boolean,
  tenant: number,
  meter: implementing('a meter', 'chargeWritten'),
  trace: implementing('a trace'),
};
const READ = {
  ...BASE,
  consistency,
  revision: number,
  maxStalenessMs: number,
  minRevision: number,
  node: number,
};
const IDEMPOTENCY = { idempotencyKey: byteArray, idempotencyScope: oneOf('call', 'long-call') };
const WRITE = {
  ...BASE,
  ...IDEMPOTENCY,
  beforeRevision: number,
  afterRevision: number,
  consistency,
  minRevision: number,
  context: byteArray,
  leaseTenant: string,
  mayReadPrefix: callable,
  ignoresLimits: boolean,
  isCompleteRestore: boolean,
};
const KEY_WRITE = { ...WRITE, condition, revision: number, fence, returnExisted: boolean };
const INTERVAL = { endKey: byteArray, limit: number };

function ofKind<T extends Pick<Operation, 'kind' | 'keyspace' | 'key'>>(
  fields: Fields<T>,
  ...required: readonly (keyof T & string)[]
): Rule {
  return object<T>(fields, 'kind', 'keyspace', 'key', ...required);
}

const get = ofKind<GetOperation>({ ...READ, includesExpired: boolean });
const evaluate = ofKind<EvaluateOperation>(
  { ...READ, value: byteArray, endKey: byteArray, reverse: boolean, pinned: boolean, range: number },
  'value',
);
const rangeChange = ofKind<RangeChangeOperation>({ ...BASE, value: byteArray, range: number, limit: number });

const OPERATIONS: Readonly<Record<OpKind, Rule>> = {
  [OpKind.get]: get,
  [OpKind.getRevision]: get,
  [OpKind.scan]: ofKind<ScanOperation>({
    ...READ,
    ...INTERVAL,
    limitBytes: number,
    reverse: boolean,
    keysOnly: boolean,
    segment: object({ index: number, total: number }, 'index', 'total'),
    countOnly: boolean,
    pinned: boolean,
    isOfIndex: boolean,
  }),
  [OpKind.put]: ofKind<PutOperation>({
    ...KEY_WRITE,
    value: byteArray,
    contentType: byteArray,
    ttlMs: (given) => (typeof given === 'object' ? expiryTime : ttlMs)(given),
    patchFlags: integer(0, 255),
    where: byteArray,
    lease: integer(1),
  }),
  [OpKind.delete]: ofKind<DeleteOperation>({ ...KEY_WRITE, where: byteArray }),
  [OpKind.increment]: ofKind<IncrementOperation>(
    { ...KEY_WRITE, value: byteArray, ttlMs, lease: integer(1) },
    'value',
  ),
  [OpKind.changeSet]: ofKind<ChangeSetOperation>(
    { ...WRITE, value: byteArray, condition, revision: number, ttlMs },
    'value',
  ),
  [OpKind.deleteRange]: ofKind<DeleteRangeOperation>({ ...WRITE, ...INTERVAL }),
  [OpKind.transaction]: ofKind<TransactionOperation>(
    {
      ...WRITE,
      fingerprint: byteArray,
      transaction: object<TransactionRequest>(
        { checks, success: steps, failure: steps, ...COORDINATED_STEPS },
        'checks',
        'success',
        'failure',
      ),
    },
    'transaction',
  ),
  [OpKind.lookup]: ofKind<LookupOperation>({ ...READ, range: number, generation: number }),
  [OpKind.query]: evaluate,
  [OpKind.maintenance]: evaluate,
  [OpKind.exportRows]: evaluate,
  [OpKind.exportRecords]: evaluate,
  [OpKind.splitRange]: rangeChange,
  [OpKind.mergeRange]: rangeChange,
  [OpKind.index]: rangeChange,
  [OpKind.dropKeyspace]: rangeChange,
  [OpKind.fence]: rangeChange,
  [OpKind.schema]: rangeChange,
  [OpKind.restoreStep]: rangeChange,
  [OpKind.restoreRows]: ofKind<RestoreRowsOperation>({ ...BASE, ...IDEMPOTENCY, value: byteArray }, 'value'),
};

/** An operation has the fields of its kind and no others, which it would ignore. The transport refuses an unknown kind. */
const operation: Rule = (given) => {
  const { kind: own = 0 } = (given ?? {}) as { readonly kind?: number };
  return (Object.hasOwn(OPERATIONS, own) ? OPERATIONS[own as OpKind] : get)(given);
};
const sink = implementing('an OpSink', 'done', 'failed');

const parameters = arrayOf(rule('a JSON value (use null for NULL)', (given) => given !== undefined));

/** The first arguments of `query`. */
export const STATEMENT = {
  statement: stringOr(unicode, object<Statement>({ text: unicode, parameters }, 'text', 'parameters')),
  parameters: optional(parameters),
};

/** `submit` applies this itself, because a proxy skips it. */
export const SUBMIT = throws({ operation, sink, tag: optional(number) });

/** `close` is missing on purpose: it is also used as a listener, and must not fail. */
export const CLIENT = {
  ...COORDINATION_HANDLES,
  ready: rejects({ deadlineMs: optional(milliseconds) }),
  keyspace: throws({ name: unicode, codec: optional(codec) }),
  query: throws({
    ...STATEMENT,
    options: options<QueryOptions>({
      ...CALL,
      ...GET,
      idempotencyKey: string,
      pageSize: integer(1),
      atomic: oneOf(false),
      cursor: string,
      bigint: boolean,
    }),
  }),
  transaction: rejects({ perform: callable, options: callOptions }),
  batch: throws(),
  operation: rejects({ idempotencyKey: string, options: callOptions }),
  execute: rejects({ operation, signal: optional(signal) }),
  watch: throws({
    query: object<WatchQuery>(
      { keyspace: nameOrId, start: byteArray, end: byteArray, after: revision, tenant: number },
      'keyspace',
      'start',
      'end',
      'after',
    ),
    sink: implementing('a WatchSink', 'change', 'progress', 'ended'),
  }),
};

export const DIRECT_CLIENT = { parts: throws({ keyspace: nameOrId }), inOrder: throws() };

export const IN_ORDER = {
  submit: SUBMIT,
  cancel: throws({ ticket: implementing('a ticket of submit()', 'fail'), serial: number, cause: anything }),
};

/** The methods of a promise ignore what is not a function, and so do those of a query. */
export const QUERY = {
  all: rejects(),
  first: rejects(),
  page: rejects(),
  plan: rejects(),
  changes: rejects(),
};

export const STATEMENTS: Signatures<StatementRunner> = {
  page: rejects({
    request: object<StatementRequest>(
      {
        text: string,
        parameters: arrayOf(string),
        cursor: string,
        rowsMax: integer(1),
        isStreamed: boolean,
        signal,
        atomic: oneOf(false),
        consistency,
        maxStalenessMs: number,
        minRevision: number,
        revision: number,
        deadlineMs: number,
        idempotencyScope: oneOf('call', 'long-call'),
        idempotencyKey: byteArray,
        repeatedSince: number,
        tenant: number,
        fence,
        transaction: object<TransactionState>(
          {
            writes: steps,
            readCommitted: boolean,
            pinned: string,
            interval: object<KeyInterval>({ start: byteArray, end: byteArray }, 'start', 'end'),
          },
          'writes',
        ),
        meter: implementing('a meter', 'chargeWritten'),
        isAbandoned: callable,
        permit: callable,
        permitAdmin: callable,
      },
      'text',
      'parameters',
    ),
  }),
};
