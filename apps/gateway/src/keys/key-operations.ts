import type { IncomingHttpHeaders } from 'node:http';
import type { Caller } from '@holdfast/access';
import type { Operation, OperationTrace } from '@holdfast/client';
import { EMPTY_BYTES } from '@holdfast/io';
import { CONTENT_TYPE_BYTES_MAX, HoldfastError, OpKind } from '@holdfast/wire';
import { parseContext } from './concurrent-values.ts';
import { writeCondition } from './entity-tag.ts';
import { once } from '../idempotency.ts';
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
} from '../request-options.ts';

export interface KeyQuery extends ReadQuery {
  readonly key_encoding?: string | readonly string[];
  readonly ttl?: string | readonly string[];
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

/** An operation before `Caller.permit`, which completes it. */
export type KeyOperation = Operation & {
  keyspace: Operation['keyspace'];
  tenant?: number;
  transaction?: never;
};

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
export function putOperation(request: KeyRequest): KeyOperation {
  const { headers, query, body } = request;
  const value = body instanceof Uint8Array ? body : EMPTY_BYTES;
  refuseTransformed(headers);
  const { keyspace, key } = parseTarget(request);
  const { condition, revision } = writeCondition(headers['if-match'], headers['if-none-match']);
  const returnExisted = returnsExisted(headers['holdfast-return-existed']);
  const { idempotencyKey, briefRecord, repeatedSince } = once(request);
  const { consistency, minRevision, beforeRevision, afterRevision } = writeLevel(request.query, headers);
  return {
    kind: OpKind.put,
    keyspace,
    key,
    value,
    contentType: parseContentType(headers['content-type']),
    ttlMs: ttlMs(query.ttl, headers['holdfast-ttl']),
    condition,
    revision,
    returnExisted,
    idempotencyKey,
    briefRecord,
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

/** `DELETE`. @throws HoldfastError when the request is invalid. */
export function deleteOperation(request: KeyRequest): KeyOperation {
  const { headers } = request;
  const { keyspace, key } = parseTarget(request);
  const { condition, revision } = writeCondition(headers['if-match'], headers['if-none-match']);
  const returnExisted = returnsExisted(headers['holdfast-return-existed']);
  const { idempotencyKey, briefRecord, repeatedSince } = once(request);
  const { consistency, minRevision, beforeRevision, afterRevision } = writeLevel(request.query, headers);
  return {
    kind: OpKind.delete,
    keyspace,
    key,
    condition,
    revision,
    returnExisted,
    idempotencyKey,
    briefRecord,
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
