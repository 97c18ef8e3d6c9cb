import { decodeUtf8, type Random, type Revision, utf8 } from '@holdfast/io';
import {
  classifyStatement,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
} from '@holdfast/query';
import { execute, capture, type Transport } from '@holdfast/transport';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { parseJson } from './rest-problem.ts';

/**
 * Executes statements through a gateway. Each page is a request, and its response has one row per line, so that rows
 * stay unchanged.
 *
 * Each page of a change has an idempotency key because proxies repeat requests. A row is changed once, however often
 * the request arrives.
 */
export class RestStatements implements StatementRunner {
  readonly #transport: Transport;
  readonly #random: Random;

  constructor(transport: Transport, random: Random) {
    this.#transport = transport;
    this.#random = random;
  }

  async page(request: StatementRequest): Promise<StatementPage> {
    const kind = classifyStatement(request.text);
    const {
      text,
      parameters,
      cursor,
      atomic,
      rowsMax = 1000,
      idempotencyKey = kind === 'read' || kind === 'explain' ? undefined : this.#newKey(),
      ...others
    } = capture(request);
    const { isStreamed: _, ...options } = others;
    const members = JSON.stringify({ query: text, cursor, limit: rowsMax, atomic }).slice(0, -1);
    const value = utf8(`${members},"parameters":[${parameters.join(',')}]}`);
    const briefRecord = request.idempotencyKey === undefined ? 'long-call' : request.briefRecord;
    const operation = {
      kind: OpKind.query,
      keyspace: '',
      key: utf8(''),
      value,
      // A key has no effect on DROP INDEX, whose retry could drop a successor. Without a key, a change is sent only once.
      idempotencyKey: kind === 'drop' ? undefined : idempotencyKey,
      isChange: idempotencyKey !== undefined,
      ...options,
      briefRecord,
    };
    const body = await execute(this.#transport, operation, (result) => result.value, undefined);
    const lines = (decodeUtf8(body) ?? '').trimEnd().split('\n');
    const end = parseJson(utf8(lines.pop() ?? ''))?.['end'] as Partial<StatementPage> | undefined;
    if (end?.revision === undefined) {
      throw new HoldfastError('HF_PROTOCOL', { outcome: 'unknown', detail: 'the response is incomplete' });
    }
    // Earlier gateways do not send `atomic`.
    const changes = end.changes && {
      changes: { ...end.changes, atomic: Object.is(end.changes.atomic, true) },
    };
    return { ...end, ...changes, rows: lines, revision: end.revision as Revision };
  }

  #newKey(): Uint8Array {
    const digits = Array.from({ length: 4 }, () => this.#random.nextU32().toString(36));
    return utf8(`query-${digits.join('')}`);
  }
}
