import type { IncomingHttpHeaders } from 'node:http';
import type { Operation, OpResult } from '@holdfast/client';
import { copyBytes, decodeInt64, EMPTY_BYTES, equalBytes } from '@holdfast/io';
import { freeMemory } from '@holdfast/io-node';
import { entityTag, matchesEntityTag, replyProblem } from '@holdfast/http';
import {
  Consistency,
  findReturned,
  HoldfastError,
  isLeaderlessLevel,
  isMediaType,
  OpKind,
} from '@holdfast/wire';
import type { FastifyReply } from 'fastify';
import { concurrentJson, contextFields } from './concurrent-values.ts';
import { ReplySink } from '../../core/reply-sink.ts';
import { CONSISTENCY_NAMES, wantsBase64 } from '../../core/request-options.ts';
import { returnedMembers } from '../values/patch.ts';
import { replyWhole } from '../../core/whole-reply.ts';

const DEFAULT_CONTENT_TYPE = 'application/octet-stream';
/** The same spelling as the framework's. */
const JSON_CONTENT_TYPE = 'application/json; charset=utf-8';
/** The reader's cache can store a value, but must revalidate it for each use, which also checks the token. */
export const VALUE_CACHING = 'private, no-cache';
/** A browser must respect the media type of a value, and run no scripts in it. */
const VALUE_SAFETY = [
  'X-Content-Type-Options',
  'nosniff',
  'Content-Security-Policy',
  "default-src 'none'; sandbox",
];
type ServedAs = Pick<OpResult, 'servedLevel' | 'stalenessMs' | 'role'>;

/** The value that nodes return for an unknown staleness. */
const STALENESS_UNKNOWN_MS = 0xffff_ffff;

/** Sends the response to a request for one key. Fields are names, as in the API document, and values, alternating. */
export interface KeyResponder {
  /** @param value undefined: the caller has it, so the response is 304 */
  sendValue(fields: string[], value: Uint8Array | undefined): void;
  /** @param json several values of the key: the response is 300 */
  sendConcurrent(fields: readonly string[], json: Uint8Array): void;
  /** @param json bytes, or ASCII */
  sendWritten(fields: readonly string[], json: Uint8Array | string): void;
  sendProblem(error: HoldfastError, fields: readonly string[]): void;
}

/** What a response to a write depends on. */
type WriteRequest = Pick<Operation, 'kind' | 'returnExisted' | 'consistency' | 'patchFlags'>;

/** Responds to a read or a write of one key. */
export function respondToKeyOperation(
  responder: KeyResponder,
  result: OpResult,
  operation: Operation,
  headers: IncomingHttpHeaders,
): void {
  if (operation.kind === OpKind.get) respondToRead(responder, result, operation.consistency, headers);
  else respondToWrite(responder, result, operation, headers);
}

/** Responds to a read. */
function respondToRead(
  responder: KeyResponder,
  result: OpResult,
  requestedLevel: Consistency | undefined,
  headers: IncomingHttpHeaders,
): void {
  const ifNoneMatch = headers['if-none-match'];
  const { found, revision, value, contentType, expiresAtMs, lease, rowCount } = result;
  const served = servedText(requestedLevel, result);
  if (rowCount > 1) {
    const fields = ['Holdfast-Consistency', served, ...contextFields(result)];
    fields.push('Holdfast-Revision', String(revision), 'Content-Type', JSON_CONTENT_TYPE);
    responder.sendConcurrent(fields, concurrentJson(result, wantsBase64(headers)));
    return;
  }
  if (!found) {
    // Revision 0 means "no value", as in the problem document of a failed condition.
    const fields = [
      'Holdfast-Consistency',
      served,
      'Holdfast-Revision',
      '0',
      'ETag',
      entityTag(0),
      ...contextFields(result),
    ];
    responder.sendProblem(new HoldfastError('HF_KEY_NOT_FOUND', { revision }), fields);
    return;
  }
  const fields = versionFields(served, revision);
  fields.push(...contextFields(result));
  if (expiresAtMs > 0) fields.push('Holdfast-Expires-At', new Date(expiresAtMs).toISOString());
  if (lease !== undefined) fields.push('Holdfast-Lease', String(lease));
  // Where values merge, two states can have the same last write.
  const isTagged = !isLeaderlessLevel(result.servedLevel);
  if (isTagged && ifNoneMatch !== undefined && matchesEntityTag(ifNoneMatch, revision)) {
    responder.sendValue(fields, undefined);
    return;
  }
  fields.push('Content-Type', parseMediaType(contentType), ...VALUE_SAFETY);
  responder.sendValue(fields, value);
}

/** Responds to a write of one key. */
function respondToWrite(
  responder: KeyResponder,
  result: OpResult,
  request: WriteRequest,
  headers: IncomingHttpHeaders,
): void {
  const { kind, returnExisted, consistency } = request;
  if (kind === OpKind.increment) {
    const json = `{"value":${readCounter(result)},"revision":${result.revision}}`;
    responder.sendWritten(writtenFields(result, [], consistency), json);
    return;
  }
  const head = `{"revision":${result.revision}`;
  const seen = returnExisted === true ? ['Holdfast-Existed', String(result.found)] : [];
  responder.sendWritten(
    writtenFields(result, [...seen, ...contextFields(result)], consistency),
    findReturned(request) === undefined
      ? `${head}}`
      : Buffer.from(`${head}${returnedMembers(result, wantsBase64(headers))}}`),
  );
}

/** Most values have the type of the previous one. */
let lastType = { bytes: EMPTY_BYTES, text: DEFAULT_CONTENT_TYPE };

function parseMediaType(contentType: Uint8Array): string {
  if (!equalBytes(contentType, lastType.bytes)) {
    const text = Buffer.from(contentType).toString('latin1');
    lastType = { bytes: copyBytes(contentType), text: isMediaType(text) ? text : DEFAULT_CONTENT_TYPE };
  }
  return lastType.text;
}

/** The level of every write to a range: the logs of the leader and of a majority contain it. */
export const WRITTEN_TEXT = 'requested=strong, served=strong, staleness-ms=0, role=leader';

/**
 * The requested level, the served level, the greatest age of the response, and the role of the replica. Leaderless keyspaces
 * have no roles and no bound of the age.
 * @param requestedLevel undefined: the default of the keyspace
 */
export function servedText(
  requestedLevel: Consistency | undefined,
  { servedLevel, stalenessMs, role }: ServedAs,
): string {
  if (isLeaderlessLevel(servedLevel))
    return `requested=${CONSISTENCY_NAMES[requestedLevel ?? servedLevel]}, served=${CONSISTENCY_NAMES[servedLevel]}`;
  const name = CONSISTENCY_NAMES[requestedLevel ?? Consistency.strong];
  if (servedLevel === Consistency.strong)
    return `requested=${name}, served=strong, staleness-ms=0, role=${role}`;
  const staleness = stalenessMs === STALENESS_UNKNOWN_MS ? 'unknown' : String(stalenessMs);
  return `requested=${name}, served=${CONSISTENCY_NAMES[servedLevel]}, staleness-ms=${staleness}, role=${role}`;
}

/** Responds through the framework. */
export abstract class KeyReply extends ReplySink implements KeyResponder {
  sendValue(fields: readonly string[], value: Uint8Array | undefined): void {
    const { reply } = this;
    reply.header('cache-control', VALUE_CACHING);
    if (value === undefined) {
      this.#addFields(fields);
      void reply.code(304).send();
      return;
    }
    reply.request.exchange?.holdLarge(value.length);
    replyWhole(reply, fields, value);
  }

  sendConcurrent(fields: readonly string[], json: Uint8Array): void {
    const { reply } = this;
    reply.header('cache-control', VALUE_CACHING);
    reply.request.exchange?.holdLarge(json.length);
    replyWhole(reply, fields, json, 300);
  }

  sendWritten(fields: readonly string[], json: Uint8Array | string): void {
    this.reply.request.exchange?.holdLarge(json.length);
    replyWhole(this.reply, fields, json);
  }

  sendProblem(error: HoldfastError, fields: readonly string[]): void {
    this.#addFields(fields);
    replyProblem(this.reply, error);
  }

  #addFields(fields: readonly string[]): void {
    for (let i = 0; i < fields.length; i += 2) this.reply.header(fields[i], fields[i + 1]);
  }
}

/** Responds to a read. */
export class ReadReply extends KeyReply {
  readonly #requestedLevel: Consistency | undefined;

  constructor(reply: FastifyReply, requestedLevel: Consistency | undefined) {
    super(reply);
    this.#requestedLevel = requestedLevel;
  }

  protected answer(result: OpResult): void {
    respondToRead(this, result, this.#requestedLevel, this.reply.request.headers);
  }
}

/** Responds to a write of one key. */
export class WriteReply extends KeyReply {
  readonly #request: WriteRequest;

  constructor(reply: FastifyReply, request: WriteRequest) {
    super(reply);
    this.#request = request;
  }

  protected answer(result: OpResult): void {
    respondToWrite(this, result, this.#request, this.reply.request.headers);
    const { body } = this.reply.request;
    if (body instanceof Uint8Array) freeMemory(body);
  }
}

/** The new value of the counter. */
export function readCounter({ value }: Pick<OpResult, 'value'>): number {
  return decodeInt64(value);
}

/** The header fields of a successful write. @param more names and values of further ones, alternating */
export function writtenFields(
  result: OpResult,
  more: readonly string[],
  requestedLevel?: Consistency,
): readonly string[] {
  const { revision, replayed, servedLevel } = result;
  const served = servedLevel === Consistency.strong ? WRITTEN_TEXT : servedText(requestedLevel, result);
  const fields = versionFields(served, revision);
  fields.push('Content-Type', JSON_CONTENT_TYPE, ...more);
  if (replayed) fields.push('Idempotent-Replayed', 'true');
  return fields;
}

function versionFields(served: string, revision: number): string[] {
  return ['Holdfast-Consistency', served, 'ETag', entityTag(revision), 'Holdfast-Revision', String(revision)];
}
