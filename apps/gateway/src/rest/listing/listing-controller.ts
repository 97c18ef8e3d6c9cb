import { PER_OPERATION, RequireToken, scopedKey } from '@holdfast/access';
import { type OpResult, RangeDeletionError } from '@holdfast/client';
import { Endpoint, ExtendedError, toHoldfastError, toProblem, Resource, RouteOptions } from '@holdfast/http';
import { count, flag, header, parameter, ref, success, text } from '@holdfast/http/openapi';
import { copyBytes } from '@holdfast/io';
import { Consistency, DELETE_RANGE_KEYS_MAX, HoldfastError, OpKind } from '@holdfast/wire';
import { Controller, Delete, Get, Inject, Req, Res } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { CursorSecret } from '../../core/cursors/cursor-secret.ts';
import { getRequestContext, Store } from '../../core/exchange/request-context.ts';
import { idempotencyKeyText, readScope } from '../../core/idempotency.ts';
import { servedText, WRITTEN_TEXT } from '../keys/key-reply.ts';
import {
  IDEMPOTENCY,
  LEVEL_HEADER,
  READ_LEVEL,
  READ_PROBLEMS,
  REPLAYED_HEADER,
  VALUE_ENCODING,
  WRITE_LEVEL,
  WRITE_PROBLEMS,
} from '../openapi/parts.ts';
import { readDeadline, repeatedSince, weakerConsistency, writeLevel } from '../../core/request-options.ts';
import { CURSOR_SECRET } from '../../core/tokens.ts';
import { replyWhole } from '../../core/whole-reply.ts';
import { awaitBudget } from './await-budget.ts';
import { LineStream } from './line-stream.ts';
import { CURSOR, KEYSPACE_ID, SCAN_SCHEMAS, SPAN } from './listing-docs.ts';
import { ListingExecution } from './listing-execution.ts';
import { NDJSON } from './prefers-lines.ts';
import {
  COUNT_KEYS_MAX,
  type Continuation,
  DELETE_KEYS_DEFAULT,
  DELETE_KEYS_MAX,
  LIST_ROWS_DEFAULT,
  LIST_ROWS_MAX,
  readDeleteRequest,
  readKeyspaceId,
} from './range-request.ts';
import type { CallerClient } from '../../core/caller/caller-client.ts';

/** Size of one piece of a stream, in bytes of stored rows and in rows. */
const STREAM_PAGE = { bytes: 128 * 1024, rows: 1000 };

/** Lists, counts and deletes the keys between two bounds. */
@Controller('v1/keyspaces/:keyspace/keys')
@Resource({ tag: 'Scans', schemas: SCAN_SCHEMAS })
export class ListingController {
  constructor(@Inject(CURSOR_SECRET) private readonly cursors: CursorSecret) {}

  @Get()
  @RequireToken()
  @RouteOptions({ exposeHeadRoute: false })
  @Endpoint({
    operationId: 'listKeys',
    summary: 'Read a part of a keyspace, in the order of keys',
    description:
      'Needs at least one parameter (`prefix=` selects every key), or `Accept: application/x-ndjson`. ' +
      `A page has up to \`limit\` rows (${LIST_ROWS_DEFAULT} by default, ${LIST_ROWS_MAX} at most) and about 4 MiB. ` +
      'With `Accept: application/x-ndjson`, rows come as lines without a limit, as fast as they are read; the last ' +
      'line is `{"end": {"count": …}}`, and a listing without it is not complete. ' +
      'With `count_only`, and without `limit` and `cursor`, all keys are counted and the deadline applies to each page; ' +
      'if a later page fails, the problem has the `count` so far and a `cursor`.',
    parameters: [
      ...SPAN,
      parameter(
        'query',
        'limit',
        `Rows at most; with \`count_only\`, keys counted at most (by default all, or ${COUNT_KEYS_MAX} with a cursor).`,
        count(COUNT_KEYS_MAX),
      ),
      parameter('query', 'reverse', 'From the last key to the first.', flag),
      parameter('query', 'keys_only', 'Without values.', flag),
      parameter('query', 'count_only', 'Without rows.', flag),
      parameter(
        'query',
        'snapshot',
        'With `false`, each range is read in its latest state instead of all at one revision, so the listing can show a part of a transaction.',
        { type: 'boolean', default: true },
      ),
      ...READ_LEVEL,
      VALUE_ENCODING,
      KEYSPACE_ID,
    ],
    responses: {
      ...READ_PROBLEMS,
      200: {
        description: 'A page, or lines.',
        headers: { ...LEVEL_HEADER, 'Holdfast-Revision': header('The snapshot.', 'integer') },
        content: {
          'application/json': { schema: ref('Page') },
          'application/x-ndjson': { schema: text },
        },
      },
    },
  })
  async list(@Req() request: FastifyRequest, @Res() reply: FastifyReply): Promise<void> {
    const execution = await ListingExecution.create(request, this.cursors);
    if (execution.wantsLines) return stream(execution, reply);
    const { fields, body } = await execution.readWhole();
    replyWhole(reply, fields, body);
  }

  @Delete()
  @RequireToken()
  @Endpoint({
    operationId: 'deleteKeys',
    summary: 'Delete a part of a keyspace',
    description:
      'The keys are deleted in parts. Each part is atomic, the whole is not. Without `limit` and `cursor`, all keys are deleted ' +
      'and the deadline applies to each part; if a later part fails, the problem has the number `deleted` so far and a `cursor`. ' +
      'With either, the request is one batch: repeat it with `cursor` until that is absent. ' +
      'With an `Idempotency-Key`, part i has the key `<key>#<i>`. Needs one of `prefix`, `start` and `end`; ' +
      'only `prefix` can be empty.',
    parameters: [
      ...SPAN,
      ...WRITE_LEVEL,
      ...IDEMPOTENCY,
      KEYSPACE_ID,
      parameter(
        'query',
        'limit',
        `Keys removed at most (by default all, or ${DELETE_KEYS_DEFAULT} with a cursor).`,
        count(DELETE_KEYS_MAX),
      ),
    ],
    responses: {
      ...WRITE_PROBLEMS,
      200: success(
        'Removed, durable on a majority.',
        {
          type: 'object',
          required: ['deleted'],
          properties: { deleted: { type: 'integer' }, cursor: CURSOR, position: ref('Position') },
          additionalProperties: false,
        },
        {
          ...LEVEL_HEADER,
          ...REPLAYED_HEADER,
          'Holdfast-Revision': header('Of the last part.', 'integer'),
        },
      ),
    },
  })
  async delete(
    @Store() client: CallerClient,
    @Req() request: FastifyRequest,
    @Res() reply: FastifyReply,
  ): Promise<void> {
    const { headers, raw } = request;
    const wanted = readDeleteRequest(raw.url ?? '', await this.cursors.cipher());
    const { start, end, isBatch, limit, position } = wanted;
    const level = writeLevel(wanted, headers);
    const since = repeatedSince(headers);
    const granted = client.openInterval(OpKind.deleteRange, wanted.keyspace, start, end);
    const name = idempotencyKeyText(headers['idempotency-key']);
    const idempotencyScope = readScope(headers);
    const waitMs = readDeadline(request);
    const endsAtMs = performance.now() + waitMs;
    const exchange = getRequestContext(request);
    let deleted = 0;
    let [hasReplayed, hasDeleted] = [false, false];
    let revision = 0;
    let servedLevel: Consistency = Consistency.strong;
    let keyspaceId = position?.keyspaceId ?? readKeyspaceId(headers['holdfast-keyspace-id']);
    let from: Uint8Array | undefined = position?.key ?? start;
    const continuation = (): Continuation | undefined =>
      from === undefined ? undefined : wanted.continuationAt({ revision: 0, keyspaceId, key: from });
    for (let part = 0; from !== undefined && deleted < limit; part++) {
      const leftMs = isBatch ? Math.floor(endsAtMs - performance.now()) : waitMs;
      // Each key costs an operation. Beyond the limits of the caller, a batch ends and a whole deletion waits.
      if (isBatch && part > 0 && (leftMs < 1 || exchange.debtMs > 0)) break;
      let result: OpResult;
      try {
        exchange.throwIfEnded();
        if (!isBatch && part > 0) await awaitBudget(exchange);
        result = await granted.execute({
          kind: OpKind.deleteRange,
          keyspaceId,
          key: from,
          endKey: end,
          limit: Math.min(limit - deleted, DELETE_RANGE_KEYS_MAX),
          idempotencyKey: scopedKey(
            client.caller,
            name === undefined || part === 0 ? name : `${name}#${part}`,
          ),
          idempotencyScope,
          repeatedSince: since,
          ...level,
          deadlineMs: Math.max(1, leftMs),
        });
      } catch (error) {
        if (part === 0 || !(error instanceof HoldfastError)) throw error;
        // Deleted keys stay deleted, so every response has the progress. A successful one has their exact number.
        if (isBatch && deleted > 0 && error.outcome === 'not_applied') break;
        const failure = deleted === 0 ? error : new RangeDeletionError(deleted, error);
        throw new ExtendedError(failure, { deleted, ...continuation() });
      }
      keyspaceId = result.keyspaceId ?? keyspaceId;
      deleted += result.count;
      exchange.spendOperations(result.count);
      hasReplayed ||= result.replayed;
      hasDeleted ||= !result.replayed && result.count > 0;
      revision = Math.max(revision, result.revision);
      servedLevel = weakerConsistency(servedLevel, result.servedLevel);
      from = result.resumeKey === undefined ? undefined : copyBytes(result.resumeKey);
    }
    const isStrong = servedLevel === Consistency.strong;
    const served = isStrong
      ? WRITTEN_TEXT
      : servedText(level.consistency, { servedLevel, stalenessMs: 0, role: 'follower' });
    reply.header('holdfast-consistency', served).header('holdfast-revision', String(revision));
    // A repetition that continues an unfinished deletion is no replay.
    if (hasReplayed && !hasDeleted) reply.header('idempotent-replayed', 'true');
    void reply
      .header('content-type', 'application/json')
      .send(JSON.stringify({ deleted, ...continuation() }));
  }
}

/** Sends rows as lines as fast as the reader accepts them. The deadline of the request applies to each page. */
async function stream(execution: ListingExecution, reply: FastifyReply): Promise<void> {
  const { listing, wanted, deadlineMs } = execution;
  const { limit = Number.POSITIVE_INFINITY } = wanted;
  const exchange = getRequestContext(reply.request);
  exchange.hold(STREAM_PAGE.bytes);
  let count = 0;
  /** A page has at least one row, however large. */
  let excessBytes = 0;
  const next = async (): Promise<Buffer | undefined> => {
    exchange.giveBack(excessBytes);
    excessBytes = 0;
    if (listing.complete || count >= limit) return undefined;
    const page = await listing.next({
      rows: Math.min(limit - count, STREAM_PAGE.rows),
      bytes: STREAM_PAGE.bytes,
      endsAtMs: performance.now() + deadlineMs,
    });
    count += page.rowCount;
    exchange.spendOperations(page.rowCount / PER_OPERATION.returned);
    const { bytes } = await execution.formatRows(page, '\n');
    if (bytes.length > 2 * STREAM_PAGE.bytes) {
      exchange.hold(bytes.length);
      excessBytes = bytes.length;
    }
    return bytes.length === 0 ? undefined : Buffer.concat([bytes, Buffer.of(0x0a)]);
  };
  // Until the first page is complete, a failure can be reported by the status.
  const first = await next();
  const { fields } = execution;
  for (let i = 0; i < fields.length; i += 2) reply.header(fields[i], fields[i + 1]);
  const lines = new LineStream(reply, NDJSON);
  const abort = (error: HoldfastError): void =>
    lines.abort(`${JSON.stringify({ problem: toProblem(error, reply.request.id) })}\n`);
  exchange.onEnd(abort);
  try {
    for (let text = first; ; text = await next()) {
      if (text !== undefined) await lines.write(text);
      if (listing.complete || count >= limit) break;
    }
    lines.end(`{"end":{${execution.formatTail(count)}}}\n`);
  } catch (error) {
    const { server, request } = reply;
    if (!(error instanceof HoldfastError)) server.faults.note('stream', error, request.id);
    abort(toHoldfastError(error));
  }
}
