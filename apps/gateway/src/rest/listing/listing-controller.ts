import { PER_OPERATION, RequireToken, scopedKey } from '@holdfast/access';
import { type OpResult, RangeDeletionError } from '@holdfast/client';
import { Endpoint, toHoldfastError, toProblem, Resource, RouteOptions } from '@holdfast/http';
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
import { LineStream } from './line-stream.ts';
import { CURSOR, KEYSPACE_ID, SCAN_SCHEMAS, SPAN } from './listing-docs.ts';
import { ListingExecution } from './listing-execution.ts';
import { NDJSON } from './prefers-lines.ts';
import {
  COUNT_KEYS_MAX,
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
      'line is `{"end": {"count": …}}`, and a listing without it is not complete.',
    parameters: [
      ...SPAN,
      parameter(
        'query',
        'limit',
        `Rows at most; with \`count_only\`, keys counted at most (${COUNT_KEYS_MAX} by default).`,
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
      'The keys are deleted in parts. Each part is atomic, the whole is not. Repeat with `cursor` until it is absent; when a ' +
      'part fails, the response has the progress so far. With an `Idempotency-Key`, part i has the key `<key>#<i>`. Needs one of `prefix`, `start` and `end`; ' +
      'only `prefix` can be empty.',
    parameters: [
      ...SPAN,
      ...WRITE_LEVEL,
      ...IDEMPOTENCY,
      KEYSPACE_ID,
      parameter('query', 'limit', 'Keys removed at most.', {
        ...count(DELETE_KEYS_MAX),
        default: DELETE_KEYS_DEFAULT,
      }),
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
    const { start, end, limit, position } = wanted;
    const level = writeLevel(wanted, headers);
    const since = repeatedSince(headers);
    const granted = client.openInterval(OpKind.deleteRange, wanted.keyspace, start, end);
    const name = idempotencyKeyText(headers['idempotency-key']);
    const idempotencyScope = readScope(headers);
    const waitMs = readDeadline(request);
    const endsAtMs = performance.now() + waitMs;
    const exchange = getRequestContext(request);
    let deleted = 0;
    let replayed = false;
    let revision = 0;
    let servedLevel: Consistency = Consistency.strong;
    let keyspaceId = position?.keyspaceId ?? readKeyspaceId(headers['holdfast-keyspace-id']);
    let from: Uint8Array | undefined = position?.key ?? start;
    for (let part = 0; from !== undefined && deleted < limit; part++) {
      const leftMs = Math.floor(endsAtMs - performance.now());
      // Deleted keys stay deleted: the response has the progress, also when a later part fails.
      if (leftMs < 1 && part > 0) break;
      exchange.throwIfEnded();
      // Each key costs an operation: a caller beyond its limits continues later with the cursor.
      if (part > 0 && exchange.debtMs > 0) break;
      let result: OpResult;
      try {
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
        if (deleted === 0 || !(error instanceof HoldfastError)) throw error;
        // A successful response has the exact number of deleted keys.
        if (error.outcome !== 'not_applied') throw new RangeDeletionError(deleted, error);
        break;
      }
      keyspaceId = result.keyspaceId ?? keyspaceId;
      deleted += result.count;
      exchange.spendOperations(result.count);
      replayed ||= result.replayed;
      revision = Math.max(revision, result.revision);
      servedLevel = weakerConsistency(servedLevel, result.servedLevel);
      from = result.resumeKey === undefined ? undefined : copyBytes(result.resumeKey);
    }
    const isStrong = servedLevel === Consistency.strong;
    const served = isStrong
      ? WRITTEN_TEXT
      : servedText(level.consistency, { servedLevel, stalenessMs: 0, role: 'follower' });
    reply.header('holdfast-consistency', served).header('holdfast-revision', String(revision));
    if (replayed) reply.header('idempotent-replayed', 'true');
    const rest = from === undefined ? '' : wanted.continuationAt({ revision: 0, keyspaceId, key: from });
    void reply.header('content-type', 'application/json').send(`{"deleted":${deleted}${rest}}`);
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
  const next = async (): Promise<string> => {
    exchange.giveBack(excessBytes);
    excessBytes = 0;
    if (listing.complete || count >= limit) return '';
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
    return bytes.length === 0 ? '' : `${bytes.toString()}\n`;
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
      if (text !== '') await lines.write(text);
      if (listing.complete || count >= limit) break;
    }
    lines.end(`{"end":{${execution.formatTail(count)}}}\n`);
  } catch (error) {
    const { server, request } = reply;
    if (!(error instanceof HoldfastError)) server.faults.note('stream', error, request.id);
    abort(toHoldfastError(error));
  }
}
