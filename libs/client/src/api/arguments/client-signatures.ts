/** The arguments of the methods of the client itself. */
import type { StatementRequest, StatementRunner } from '@holdfast/query';
import type {
  ExpiryTime,
  Operation,
  RequestedCheck,
  RequestedStep,
  TransactionRequest,
  WatchQuery,
} from '@holdfast/transport';
import { Condition, Consistency } from '@holdfast/wire';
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
  implementing,
  integer,
  number,
  object,
  oneOf,
  optional,
  options,
  rule,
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
  object<RequestedCheck>(
    { isRequired: boolean, keyspace, key: byteArray, condition, revision, value: byteArray },
    'key',
    'condition',
  ),
);
const expiryTime = object<ExpiryTime>({ atMs: number }, 'atMs');
const steps = arrayOf(
  object<RequestedStep>(
    {
      patchFlags: integer(0, 255),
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

const operation = object<Operation>(
  {
    patchFlags: integer(0, 255),
    where: byteArray,
    lease: integer(1),
    leaseTenant: string,
    fence,
    kind,
    keyspace,
    keyspaceId: number,
    key: byteArray,
    value: byteArray,
    contentType: byteArray,
    condition,
    revision: number,
    ttlMs: (given) => (typeof given === 'object' ? expiryTime : ttlMs)(given),
    idempotencyKey: byteArray,
    briefRecord: oneOf(true, false, 'long-call'),
    maybeApplied: boolean,
    repeatedSince: number,
    needsNewMap: boolean,
    ignoresLimits: boolean,
    isCompleteRestore: boolean,
    beforeRevision: number,
    afterRevision: number,
    consistency,
    maxStalenessMs: number,
    node: number,
    minRevision: number,
    context: byteArray,
    deadlineMs: number,
    endKey: byteArray,
    limit: number,
    limitBytes: number,
    reverse: boolean,
    keysOnly: boolean,
    countOnly: boolean,
    pinned: boolean,
    returnExisted: boolean,
    isChange: boolean,
    transaction: object<TransactionRequest>(
      { checks, success: steps, failure: steps, ...COORDINATED_STEPS },
      'checks',
      'success',
      'failure',
    ),
    range: number,
    tenant: number,
    trace: implementing('a trace'),
  },
  'kind',
  'keyspace',
  'key',
);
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
  parts: throws({ keyspace: nameOrId }),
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
  inOrder: throws(),
};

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
        atomic: oneOf(false),
        consistency,
        maxStalenessMs: number,
        minRevision: number,
        revision: number,
        deadlineMs: number,
        briefRecord: oneOf(true, false, 'long-call'),
        idempotencyKey: byteArray,
        repeatedSince: number,
        tenant: number,
        permit: callable,
        permitAdmin: callable,
      },
      'text',
      'parameters',
    ),
  }),
};
