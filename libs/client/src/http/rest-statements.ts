import { decodeUtf8, type Random, type Revision, utf8 } from '@holdfast/io';
import {
  classifyStatement,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
} from '@holdfast/query';
import { type Idempotency, revisionRefusal } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { parseJson } from './rest-problem.ts';
import type { HttpRequest } from './http-exchange.ts';
import { addReadLevel, idempotencyHeaders, PAGE_BYTES_MAX } from './rest-request.ts';
import type { RestTransport } from './rest-transport.ts';

/**
 * Executes statements through a gateway. Each page is a request, and its response has one row per line, so that rows
 * stay unchanged.
 *
 * Each page of a change has an idempotency key because proxies repeat requests. A row is changed once, however often
 * the request arrives.
 */
export class RestStatements implements StatementRunner {
  readonly #transport: Pick<RestTransport, 'routes' | 'pastRevision'>;
  readonly #random: Random;

  constructor(transport: Pick<RestTransport, 'routes' | 'pastRevision'>, random: Random) {
    this.#transport = transport;
    this.#random = random;
  }

  async page(given: StatementRequest): Promise<StatementPage> {
    const { text, parameters, cursor, atomic, rowsMax = 1000, deadlineMs, signal } = given;
    const refusal = revisionRefusal(given);
    if (refusal !== undefined) throw refusal;
    const kind = classifyStatement(text);
    const isWrite = given.idempotencyKey !== undefined || (kind !== 'read' && kind !== 'explain');
    // If a gateway fails during DROP INDEX, its retry runs again, and could drop a successor.
    const idempotent = isWrite && kind !== 'drop';
    const headers = {
      ...(isWrite && idempotencyHeaders(given.idempotencyKey === undefined ? this.#generateKey() : given)),
      'content-type': 'application/json',
      accept: 'application/x-ndjson',
    };
    const query: string[] = [];
    addReadLevel(query, headers, given);
    const members = JSON.stringify({ query: text, cursor, limit: rowsMax, atomic }).slice(0, -1);
    const request: HttpRequest = {
      method: 'POST',
      target: query.length === 0 ? '/v1/query' : `/v1/query?${query.join('&')}`,
      headers,
      body: utf8(`${members},"parameters":[${parameters.join(',')}]}`),
      answerBytesMax: PAGE_BYTES_MAX,
    };
    const { routes, pastRevision: sinceRevision } = this.#transport;
    const { body } = await routes.send(
      {
        isWrite,
        idempotent,
        sinceRevision,
        encode: () => request,
        decode: (answer) => (answer.header('holdfast-revision') === undefined ? undefined : answer),
      },
      { deadlineMs, signal },
    );
    const lines = (decodeUtf8(body) ?? '').trimEnd().split('\n');
    const end = parseJson(utf8(lines.pop() ?? ''))?.['end'] as Partial<StatementPage> | undefined;
    if (end?.revision === undefined) {
      throw new HoldfastError('HF_PROTOCOL', { outcome: 'unknown', detail: 'the response is incomplete' });
    }
    return { ...end, rows: lines, revision: end.revision as Revision };
  }

  #generateKey(): Idempotency {
    const digits = Array.from({ length: 4 }, () => this.#random.nextU32().toString(36));
    return { idempotencyKey: utf8(`query-${digits.join('')}`), idempotencyScope: 'long-call' };
  }
}
