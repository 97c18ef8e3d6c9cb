import type { IncomingHttpHeaders } from 'node:http';
import type { Caller } from '@holdfast/access';
import type {
  DeleteOperation,
  Exact,
  GetOperation,
  IncrementOperation,
  OperationTrace,
  PutOperation,
} from '@holdfast/client';
import { PARAMETER_TYPES } from '@holdfast/client';
import { EMPTY_BYTES, utf8, encodeInt64 } from '@holdfast/io';
import { findJsonProblem, RawJson } from '@holdfast/json';
import { CONTENT_TYPE_BYTES_MAX, HoldfastError, KEEP_TTL, OpKind, toPutFlags } from '@holdfast/wire';
import { readFence, readLease } from '../coordination/write-conditions.ts';
import { checkPatchedPut, toFieldCondition, toPatch } from '../values/patch.ts';
import { parseContext } from './concurrent-values.ts';
import { writeCondition } from '@holdfast/http';
import { readIdempotency } from '../../core/idempotency.ts';
import { type KeyTarget, readKeyTarget } from './key-target.ts';
import {
  readDeadline,
  readLevel,
  type ReadQuery,
  returnsExisted,
  single,
  ttlMs,
  wantsBase64,
  writeLevel,
} from '../../core/request-options.ts';
import { readJsonBody } from '../../core/json-body.ts';
import { incrementSchema } from './key-schema.ts';

export interface KeyQuery extends ReadQuery {
  readonly key_encoding?: string | readonly string[];
  readonly ttl?: string | readonly string[];
  readonly where?: string | readonly string[];
  readonly parameters?: string | readonly string[];
  readonly patch?: string | readonly string[];
  readonly parameter_types?: string | readonly string[];
  readonly create?: string | readonly string[];
  readonly return?: string | readonly string[];
}

/** A request for one key whose token is valid. */
export interface KeyRequest {
  /** The request target. */
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly query: KeyQuery;
  /** The received bytes, if any. */
  readonly body?: unknown;
  readonly caller: Caller | undefined;
  readonly trace: OperationTrace | undefined;
}

export type KeyOperation = Exact<GetOperation | PutOperation | DeleteOperation | IncrementOperation>;

/** `GET`. @throws HoldfastError when the request is invalid. */
export function readOperation(request: KeyRequest): KeyOperation {
  const { headers, query } = request;
  if (headers['if-match'] !== undefined) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'If-Match applies to writes only' });
  }
  // Validated here, because the response uses it only when the key has concurrent values.
  wantsBase64(headers);
  const level = readLevel(query, headers['holdfast-min-revision']);
  const { keyspace, key } = parseTarget(request);
  return {
    kind: OpKind.get,
    keyspace,
    key,
    consistency: level.consistency,
    maxStalenessMs: level.maxStalenessMs,
    minRevision: level.minRevision,
    revision: level.revision,
    deadlineMs: readDeadline(request),
    trace: request.trace,
  };
}

/** `PUT`. @throws HoldfastError when the request is invalid. */
export function putOperation(request: KeyRequest): PutOperation {
  const { headers, query, body } = request;
  const value = body instanceof Uint8Array ? body : EMPTY_BYTES;
  refuseTransformed(headers);
  const { keyspace, key } = parseTarget(request);
  const { condition, revision } = writeCondition(headers['if-match'], headers['if-none-match']);
  const returnExisted = returnsExisted(headers['holdfast-return-existed']);
  const { idempotencyKey, idempotencyScope, repeatedSince } = readIdempotency(request);
  const { consistency, minRevision, beforeRevision, afterRevision } = writeLevel(request.query, headers);
  // With both, `ttlMs` reports that.
  const keepsTtl =
    (query.ttl ?? headers['holdfast-ttl']) === 'keep' &&
    (query.ttl === undefined || headers['holdfast-ttl'] === undefined);
  const contentType = parseContentType(headers['content-type']);
  const isPatched = parseChoice(query.patch, 'patch', ['true', 'false']) === 'true';
  if (isPatched) checkPatchedPut({ value, contentType });
  return {
    kind: OpKind.put,
    keyspace,
    key,
    value,
    contentType,
    ttlMs: keepsTtl ? undefined : ttlMs(query.ttl, headers['holdfast-ttl']),
    patchFlags: toPutFlags(isPatched, keepsTtl),
    where: parseCondition(keyspace, query),
    lease: readLease(headers),
    fence: readFence(headers, keyspace),
    condition,
    revision,
    returnExisted,
    idempotencyKey,
    idempotencyScope,
    repeatedSince,
    consistency,
    minRevision,
    beforeRevision,
    afterRevision,
    context: parseContext(headers['holdfast-context']),
    deadlineMs: readDeadline(request),
    trace: request.trace,
  };
}

const PATCH_TYPE = /^application\/(merge|json)-patch\+json\s*(?:;\s*charset=(?:"utf-8"|utf-8)\s*)?$/i;
/** The media types of `PATCH`, as `Accept-Patch` lists them (RFC 5789, section 3.1). */
export const PATCH_TYPES = 'application/merge-patch+json, application/json-patch+json';

/** `PATCH`. @throws HoldfastError when the request is invalid. */
export function patchOperation(request: KeyRequest): KeyOperation {
  const { headers, query } = request;
  const format = PATCH_TYPE.exec(headers['content-type'] ?? '')?.[1].toLowerCase();
  if (format === undefined)
    throw new HoldfastError('HF_UNSUPPORTED_MEDIA_TYPE', {
      detail: `a patch has one of the types ${PATCH_TYPES}`,
    });
  // Validated here, because only the response uses it.
  wantsBase64(headers);
  const put = putOperation(request);
  const settings = {
    isJsonPatch: format === 'json',
    create: parseChoice(query.create, 'create', ['true', 'false']) === 'true',
    returning: parseChoice(query.return, 'return', ['new', 'old']),
    // A lease replaces the expiry. Together with `keep`, it is refused.
    hasTtl: put.ttlMs !== undefined || (put.lease !== undefined && put.patchFlags !== KEEP_TTL),
  };
  return Object.assign(put, toPatch(put.value ?? EMPTY_BYTES, settings), { returnExisted: true });
}

function parseChoice<const T extends string>(
  given: KeyQuery['create'],
  name: string,
  choices: readonly T[],
): T | undefined {
  const text = single(given, name);
  const choice = choices.find((one) => one === text);
  if (choice === text) return choice;
  throw new HoldfastError('HF_BAD_REQUEST', { detail: `${name} must be ${choices.join(' or ')}` });
}

function parseCondition(keyspace: string, query: KeyQuery): Uint8Array | undefined {
  const parameters = single(query.parameters, 'parameters')?.trim();
  const problem = parameters === undefined ? undefined : findJsonProblem(utf8(parameters));
  if (problem !== undefined)
    throw new HoldfastError('HF_BAD_REQUEST', { detail: `parameters is not a JSON array: ${problem}` });
  const types = single(query.parameter_types, 'parameter_types')?.split(',');
  return toFieldCondition(keyspace, {
    where: single(query.where, 'where'),
    parameters: parameters === undefined ? undefined : new RawJson(parameters),
    parameter_types: types?.map((type) => parseChoice(type, 'parameter_types', PARAMETER_TYPES) ?? 'json'),
  });
}

/** `DELETE`. @throws HoldfastError when the request is invalid. */
export function deleteOperation(request: KeyRequest): KeyOperation {
  const { headers } = request;
  const { keyspace, key } = parseTarget(request);
  const { condition, revision } = writeCondition(headers['if-match'], headers['if-none-match']);
  const returnExisted = returnsExisted(headers['holdfast-return-existed']);
  const { idempotencyKey, idempotencyScope, repeatedSince } = readIdempotency(request);
  const { consistency, minRevision, beforeRevision, afterRevision } = writeLevel(request.query, headers);
  return {
    kind: OpKind.delete,
    keyspace,
    key,
    where: parseCondition(keyspace, request.query),
    fence: readFence(headers, keyspace),
    condition,
    revision,
    returnExisted,
    idempotencyKey,
    idempotencyScope,
    repeatedSince,
    consistency,
    minRevision,
    beforeRevision,
    afterRevision,
    context: parseContext(headers['holdfast-context']),
    deadlineMs: readDeadline(request),
    trace: request.trace,
  };
}

/** Ends the path of an increment. */
export const INCREMENT = ':increment';
/** Largest body of an increment, in bytes. */
const INCREMENT_BYTES_MAX = 1024;

/** `POST …:increment`. @throws HoldfastError when the request is invalid. */
export function incrementOperation(request: KeyRequest): KeyOperation {
  const { headers, query, body } = request;
  const { keyspace, key } = parseTarget(request, INCREMENT);
  const { condition, revision } = writeCondition(headers['if-match'], headers['if-none-match']);
  const { delta } =
    !(body instanceof Uint8Array) || body.length === 0
      ? { delta: 1 }
      : readJsonBody({ headers, body }, incrementSchema, { bytesMax: INCREMENT_BYTES_MAX });
  return {
    kind: OpKind.increment,
    keyspace,
    key,
    value: encodeInt64(delta),
    ttlMs: ttlMs(query.ttl, headers['holdfast-ttl']),
    lease: readLease(headers),
    fence: readFence(headers, keyspace),
    condition,
    revision,
    ...readIdempotency(request),
    ...writeLevel(query, headers),
    deadlineMs: readDeadline(request),
    trace: request.trace,
  };
}

/** @param suffix text after the key in the path, if any */
export function parseTarget({ url, query }: Pick<KeyRequest, 'url' | 'query'>, suffix?: string): KeyTarget {
  return readKeyTarget(url, single(query.key_encoding, 'key_encoding'), suffix);
}

/** Only the media type is stored with a value, so other content headers are rejected. */
function refuseTransformed(headers: IncomingHttpHeaders): void {
  const encoding = headers['content-encoding'];
  if (encoding !== undefined && encoding !== 'identity') {
    throw new HoldfastError('HF_UNSUPPORTED_MEDIA_TYPE', {
      detail: 'Content-Encoding is not supported',
    });
  }
  if (headers['content-range'] !== undefined) {
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: 'partial writes are not supported: remove Content-Range',
    });
  }
}

function parseContentType(header: string | undefined): Uint8Array {
  if (header === undefined) return EMPTY_BYTES;
  if (header.length > CONTENT_TYPE_BYTES_MAX) {
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: `Content-Type has at most ${CONTENT_TYPE_BYTES_MAX} bytes`,
    });
  }
  return Buffer.from(header, 'latin1');
}
