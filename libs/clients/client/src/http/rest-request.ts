import {
  base64Url,
  decodeUtf8,
  EMPTY_BYTES,
  encodeUtf8,
  type Random,
  randomHex,
  utf8,
  keyText,
} from '@holdfast/io';
import { decodeFieldCondition } from '@holdfast/query';
import type { Idempotency, IdempotencyScope, Operation, ReadFields } from '@holdfast/transport';
import {
  Condition,
  Consistency,
  decodeSetChange,
  findReturned,
  HoldfastError,
  isLeaderlessLevel,
  isWrite,
  OpKind,
  PatchFlag,
} from '@holdfast/wire';
import { REST_RETURN } from '../base/limits.ts';
import { coordinatedRefusal } from './rest-coordinated.ts';
import { rangeQuery } from './rest-range.ts';
import { readDelta, missingInTransaction, transactionBody } from './rest-transaction.ts';
import { encodeValues } from './rest-values.ts';
import type { HttpRequest } from './http-exchange.ts';
import { fitsHeader } from '../base/refusal.ts';
import { chooseScope } from '../base/retry/idempotent-writes.ts';

const JSON_TYPE = 'application/json';
/** Longest deadline that a gateway accepts, in milliseconds. The client itself can wait longer. */
const REST_DEADLINE_MS_MAX = 60_000;
/** Most bytes of a page or a transaction result: 8 MiB, times six for text of only escaped characters. */
export const PAGE_BYTES_MAX = 64 * 1024 * 1024;
/** Keys that no proxy changes in a path. */
const PLAIN_KEY = /^[A-Za-z0-9_~-][A-Za-z0-9._~-]*$/;

/** Requests values in JSON documents byte for byte. Otherwise a gateway changes the white space of JSON values. */
export const EXACT_VALUES = { 'holdfast-value-encoding': 'base64' } as const;
/** Operations whose response can have values in a JSON document; for a get, those are concurrent values. */
const RETURN_VALUES: ReadonlySet<OpKind> = new Set([OpKind.get, OpKind.scan, OpKind.transaction]);

const METHODS: { readonly [K in OpKind]?: HttpRequest['method'] } = {
  [OpKind.get]: 'GET',
  [OpKind.getRevision]: 'HEAD',
  [OpKind.put]: 'PUT',
  [OpKind.delete]: 'DELETE',
  [OpKind.increment]: 'POST',
  [OpKind.transaction]: 'POST',
  [OpKind.putRows]: 'POST',
  [OpKind.scan]: 'GET',
  [OpKind.deleteRange]: 'DELETE',
  [OpKind.lookup]: 'GET',
  [OpKind.changeSet]: 'POST',
};

/** Operations that are actions of a key. */
const ACTIONS: {
  readonly [K in OpKind]?: {
    readonly name: string;
    readonly encodeBody: (value: Uint8Array | undefined) => Uint8Array;
  };
} = {
  [OpKind.increment]: {
    name: ':increment',
    encodeBody: (value) => utf8(JSON.stringify({ delta: readDelta(value) })),
  },
  [OpKind.changeSet]: {
    name: ':change',
    encodeBody(value = EMPTY_BYTES) {
      const { removed = [], added = [] } = decodeSetChange(value) ?? {};
      return utf8(JSON.stringify({ remove: removed.map(decodeUtf8), add: added.map(decodeUtf8) }));
    },
  },
};

const NAMES = ['strong', 'bounded', 'eventual', 'one', 'quorum', 'all'] as const;

/** Operations that a gateway does not support, with a description. The first match is used. */
const MISSING: readonly (readonly [string, (operation: Operation) => boolean])[] = [
  ['this operation', ({ kind }) => METHODS[kind] === undefined],
  ['keyspaces by number', ({ kind, keyspace }) => kind !== OpKind.lookup && typeof keyspace !== 'string'],
  [
    'these idempotency keys',
    ({ idempotencyKey }) => idempotencyKey !== undefined && !fitsHeader(idempotencyKey),
  ],
  ['fingerprints', ({ fingerprint, isStatement }) => fingerprint !== undefined || isStatement === true],
  ['keyspaces by number', ({ fence }) => typeof fence?.keyspace === 'number'],
  ['fixed times of expiry', ({ ttlMs }) => typeof ttlMs === 'object'],
  [
    'increments beyond 2^53',
    ({ kind, value }) => kind === OpKind.increment && !Number.isSafeInteger(readDelta(value)),
  ],
];

/**
 * Why an operation is not possible over REST, or undefined. A gateway would ignore some options, so the client rejects
 * them.
 */
export function unsupportedOverRest(operation: Operation): HoldfastError | undefined {
  const invalid = coordinatedRefusal(operation);
  if (invalid !== undefined) return invalid;
  const missing =
    MISSING.find(([, isRequested]) => isRequested(operation))?.[0] ?? missingInTransaction(operation);
  return missing === undefined ? undefined : notOverHttp(missing);
}

/** @param missing a plural, such as `ranges` */
export function notOverHttp(missing: string): HoldfastError {
  return new HoldfastError('HF_UNSUPPORTED', {
    detail: `${missing} are not available over HTTP; use holdfast://`,
  });
}

/** The request for a supported operation. @param leftMs time for the gateway, in milliseconds */
export function restRequest(operation: Operation, leftMs: number): HttpRequest {
  const { kind, keyspace, key, value, contentType, ttlMs } = operation;
  const headers = Object.assign(commonHeaders(leftMs), idempotencyHeaders(operation));
  if (RETURN_VALUES.has(kind)) Object.assign(headers, EXACT_VALUES);
  if (kind === OpKind.putRows) {
    headers['content-type'] = JSON_TYPE;
    if (ttlMs !== undefined) headers['holdfast-ttl'] = formatTtl(ttlMs);
    const target = `${keyspacePath(String(keyspace))}/keys${operation.condition ? '?if_absent=true' : ''}`;
    return { method: 'POST', target, headers, body: encodeValues(value) };
  }
  if (kind === OpKind.transaction) {
    headers['content-type'] = JSON_TYPE;
    const { acknowledge = [], failure } = operation.transaction;
    if (acknowledge.length > 0 && failure.length === 0) headers['holdfast-acknowledges'] = 'true';
    const body = utf8(transactionBody(operation));
    return {
      method: 'POST',
      target: '/v1/transactions',
      headers,
      body,
      answerBytesMax: PAGE_BYTES_MAX,
      canPipeline: true,
    };
  }
  if (kind === OpKind.lookup) {
    return { method: 'GET', target: `/v1/operations/${percentEncoded(key)}`, headers, body: undefined };
  }
  if (isRange(operation)) {
    const query = rangeQuery(operation);
    const { keyspaceId = 0 } = operation;
    if (keyspaceId !== 0) headers['holdfast-keyspace-id'] = String(keyspaceId);
    addLevel(query, headers, operation);
    const target = `${keyspacePath(String(keyspace))}/keys?${query.join('&')}`;
    return {
      method: METHODS[kind] ?? 'GET',
      target,
      headers,
      body: undefined,
      answerBytesMax: PAGE_BYTES_MAX,
      // Only later pages know their keyspace. They are likely to be large, and would delay the other lines of a pipeline.
      canPipeline: kind === OpKind.scan && keyspaceId === 0,
    };
  }
  addCondition(headers, operation);
  addLeaseAndFence(headers, operation);
  if ((operation.context?.length ?? 0) > 0)
    headers['holdfast-context'] = base64Url(operation.context ?? EMPTY_BYTES);
  const put = kind === OpKind.put;
  if (put && contentType !== undefined && contentType.length > 0) {
    headers['content-type'] = keyText(contentType);
  }
  const query: string[] = [];
  const isPatch = addPatch(query, headers, operation);
  const text = decodeUtf8(key) ?? '';
  const plain = PLAIN_KEY.test(text);
  if (!plain) query.push('key_encoding=base64url');
  const increment = kind === OpKind.increment;
  const action = ACTIONS[kind];
  if ((put || increment) && ttlMs !== undefined) headers['holdfast-ttl'] = formatTtl(ttlMs);
  addLevel(query, headers, operation);
  if (action !== undefined) headers['content-type'] = JSON_TYPE;
  const path = `${keyspacePath(String(keyspace))}/keys/${plain ? text : base64Url(key)}${action?.name ?? ''}`;
  return {
    method: isPatch ? 'PATCH' : (METHODS[kind] ?? 'GET'),
    answerBytesMax: findReturned(operation) === undefined ? undefined : PAGE_BYTES_MAX,
    canPipeline: kind !== OpKind.getRevision && kind !== OpKind.changeSet,
    target: query.length === 0 ? path : `${path}?${query.join('&')}`,
    headers,
    body: action?.encodeBody(value) ?? (put ? (value ?? new Uint8Array(0)) : undefined),
  };
}

function formatTtl(ttlMs: Operation['ttlMs']): string {
  return typeof ttlMs === 'number' && ttlMs > 0 ? `${ttlMs}ms` : 'never';
}

/** Adds the options of a patch and a condition on fields. Returns whether the operation is a `PATCH`. */
function addPatch(
  query: string[],
  headers: Record<string, string>,
  { patchFlags, where }: Operation,
): boolean {
  if (where !== undefined) {
    const { text, parameters, parameterTypes } = decodeFieldCondition(where);
    query.push(`where=${percentEncoded(utf8(text))}`);
    if (parameters.length > 0) query.push(`parameters=${percentEncoded(utf8(`[${parameters.join(',')}]`))}`);
    if (parameterTypes !== undefined) query.push(`parameter_types=${parameterTypes.join('%2C')}`);
  }
  if (patchFlags === undefined) return false;
  if ((patchFlags & PatchFlag.replaces) !== 0) {
    if ((patchFlags & PatchFlag.keepsExpiry) !== 0) headers['holdfast-ttl'] = 'keep';
    if ((patchFlags & PatchFlag.jsonPatch) !== 0) query.push('patch=true');
    return false;
  }
  headers['content-type'] =
    `application/${(patchFlags & PatchFlag.jsonPatch) === 0 ? 'merge' : 'json'}-patch+json`;
  if ((patchFlags & PatchFlag.creates) !== 0) query.push('create=true');
  const returned = findReturned({ patchFlags });
  if (returned !== undefined) {
    query.push(`return=${returned}`);
    Object.assign(headers, EXACT_VALUES);
  }
  return true;
}

/** The part of the remaining time that the gateway gets, in milliseconds. */
export function gatewayMs(leftMs: number): number {
  return leftMs - Math.min(REST_RETURN.msMax, leftMs * REST_RETURN.share);
}

/** The header fields of every request. @param leftMs time for the gateway, in milliseconds */
export function commonHeaders(leftMs: number): Record<string, string> {
  const deadlineMs = Math.min(REST_DEADLINE_MS_MAX, Math.max(1, Math.ceil(leftMs)));
  return { 'holdfast-deadline-ms': String(deadlineMs) };
}

/** `Idempotency-Key` and its window; nothing without a key. */
export function idempotencyHeaders({
  idempotencyKey = EMPTY_BYTES,
  idempotencyScope,
}: Idempotency): Record<string, string> {
  if (idempotencyKey.length === 0) return {};
  return { 'idempotency-key': keyText(idempotencyKey), ...scopeHeaders(idempotencyScope) };
}

/** The header fields for a new idempotency key, which belongs to one call with this deadline. */
export function generateKeyHeaders(random: Random, deadlineMs: number): Record<string, string> {
  return { 'idempotency-key': randomHex(random, 32), ...scopeHeaders(chooseScope(deadlineMs)) };
}

/** Tells the gateway that the idempotency keys of a request belong to one call. */
export function scopeHeaders(scope: IdempotencyScope | undefined): Record<string, string> {
  return scope === undefined ? {} : { 'holdfast-idempotency-window': scope === 'call' ? '5m' : 'call' };
}

/** Whether the operation is on an interval of keys. */
export function isRange({ kind }: Operation): boolean {
  return kind === OpKind.scan || kind === OpKind.deleteRange;
}

/** Adds the consistency of an operation, and the revision of a read. */
export function addLevel(query: string[], headers: Record<string, string>, operation: Operation): void {
  const { kind, minRevision = 0, consistency } = operation;
  if (!isWrite(kind)) return addReadLevel(query, headers, operation);
  if (consistency !== undefined && isLeaderlessLevel(consistency))
    query.push(`consistency=${NAMES[consistency]}`);
  if (minRevision > 0) headers['holdfast-min-revision'] = String(minRevision);
}

export function addReadLevel(query: string[], headers: Record<string, string>, read: ReadFields): void {
  const { revision = 0, minRevision = 0, maxStalenessMs = 0, consistency } = read;
  if (revision > 0) query.push(`revision=${revision}`);
  if (consistency !== undefined) query.push(`consistency=${NAMES[consistency]}`);
  if (consistency === Consistency.bounded) query.push(`max_staleness=${maxStalenessMs}ms`);
  if (consistency === Consistency.strong) return;
  if (minRevision > 0) headers['holdfast-min-revision'] = String(minRevision);
}

/** Adds the condition of a write, and the request for whether the key existed. */
function addCondition(headers: Record<string, string>, operation: Operation): void {
  const { kind, condition, revision, returnExisted } = operation;
  if (!isWrite(kind)) return;
  if (returnExisted === true && kind !== OpKind.increment) headers['holdfast-return-existed'] = 'true';
  if (condition === Condition.absent) headers['if-none-match'] = '*';
  else if (condition === Condition.exists) headers['if-match'] = '*';
  else if (condition === Condition.revisionEquals) headers['if-match'] = `"${revision ?? 0}"`;
}

function addLeaseAndFence(headers: Record<string, string>, { lease, fence }: Operation): void {
  if (lease !== undefined) headers['holdfast-lease'] = String(lease);
  Object.assign(headers, fenceHeaders(fence));
}

export function fenceHeaders(fence: Operation['fence']): Readonly<Record<string, string>> | undefined {
  if (fence === undefined) return undefined;
  const [keyspace, name] = [String(fence.keyspace), fence.name].map((text) =>
    percentEncoded(encodeUtf8(text) ?? EMPTY_BYTES),
  );
  const election = fence.isElection === true ? ', is_election=true' : '';
  return { 'holdfast-fence': `keyspace=${keyspace}, name=${name}, token=${fence.token}${election}` };
}

/** The path of a keyspace. A name with a lone surrogate belongs to none. */
export function keyspacePath(keyspace: string): string {
  return `/v1/keyspaces/${/^[\w~-]+$/.test(keyspace) ? keyspace : percentEncoded(encodeUtf8(keyspace) ?? EMPTY_BYTES)}`;
}

/** Every byte except letters, digits, `_`, `~` and `-` as `%XX`. */
export function percentEncoded(bytes: Uint8Array): string {
  let encoded = '';
  for (const byte of bytes) {
    const char = String.fromCharCode(byte);
    encoded += /[A-Za-z0-9_~-]/.test(char) ? char : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return encoded;
}
