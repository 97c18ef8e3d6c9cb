import {
  base64Url,
  decodeUtf8,
  EMPTY_BYTES,
  fromBase64,
  type Random,
  type Revision,
  utf8,
} from '@holdfast/io';
import {
  classifyStatement,
  type StatementPage,
  type StatementRequest,
  type StatementRunner,
  type TransactionEffects,
  type TransactionState,
} from '@holdfast/query';
import { generateStatementKey } from '@holdfast/transactions';
import { type RequestedStep, revisionRefusal } from '@holdfast/transport';
import { Condition, HoldfastError, KEEP_TTL, OpKind, PatchFlag } from '@holdfast/wire';
import { GatewayError } from './gateway-error.ts';
import type { HttpRequest } from './http-exchange.ts';
import { addReadLevel, fenceHeaders, idempotencyHeaders, PAGE_BYTES_MAX } from './rest-request.ts';
import { withParameters } from './rest-parameters.ts';
import { toStepsJson } from './rest-transaction.ts';
import type { RestTransport } from './rest-transport.ts';
import { jsonIn } from './rest-problem.ts';

/**
 * Executes statements through a gateway. Each page is a request, and its response has one row per line, so that rows
 * stay unchanged.
 *
 * Each page of a change has an idempotency key because proxies repeat requests. A row is changed once, however often
 * the request arrives.
 */
export class RestStatements implements StatementRunner {
  readonly #transport: Pick<RestTransport, 'routes' | 'getPastRevision'>;
  readonly #random: Random;

  constructor(transport: Pick<RestTransport, 'routes' | 'getPastRevision'>, random: Random) {
    this.#transport = transport;
    this.#random = random;
  }

  async page(given: StatementRequest): Promise<StatementPage> {
    const { text, cursor, atomic, rowsMax = 1000, transaction } = given;
    const refusal = revisionRefusal(given);
    if (refusal !== undefined) throw refusal;
    const kind = classifyStatement(text);
    const isWrite =
      given.idempotencyKey !== undefined ||
      (kind !== 'read' && kind !== 'explain' && transaction === undefined);
    // If a gateway fails during DROP INDEX, its retry runs again, and could drop a successor.
    const idempotent = isWrite && kind !== 'drop';
    const { routes, getPastRevision } = this.#transport;
    const { idempotencyKey, idempotencyScope } =
      isWrite && given.idempotencyKey === undefined ? generateStatementKey(this.#random) : given;
    const headers = {
      ...(isWrite && idempotencyHeaders({ idempotencyKey, idempotencyScope })),
      ...(given.repeatedSince !== undefined && { 'holdfast-repeated-since': String(given.repeatedSince) }),
      ...(given.readsAhead === true && isWrite && { 'holdfast-read-ahead': 'true' }),
      ...fenceHeaders(given.fence),
      'content-type': 'application/json',
      accept: 'application/x-ndjson',
    };
    const query: string[] = [];
    addReadLevel(query, headers, given);
    const members = {
      query: text,
      cursor,
      limit: rowsMax,
      atomic,
      transaction: transaction && toStateJson(transaction),
    };
    const request: HttpRequest = {
      method: 'POST',
      target: query.length === 0 ? '/v1/query' : `/v1/query?${query.join('&')}`,
      headers,
      body: utf8(withParameters(members, given)),
      answerBytesMax: PAGE_BYTES_MAX,
      canPipeline: idempotent || !isWrite,
    };
    const sent = routes.send(
      {
        isWrite,
        idempotent,
        // A cursor names its keyspace by id.
        getSinceRevision:
          cursor === undefined && given.repeatedSince === undefined ? getPastRevision : undefined,
        encode: () => request,
        decode: (answer) => (answer.header('holdfast-revision') === undefined ? undefined : answer),
      },
      given,
    );
    const answer = await sent.catch(toFailedPage);
    if ('rows' in answer) return answer;
    const lines = (decodeUtf8(answer.body) ?? '').trimEnd().split('\n');
    const end = jsonIn(lines.pop() ?? '')?.['end'] as EndJson | undefined;
    if (end?.revision === undefined) {
      throw new HoldfastError('HF_PROTOCOL', { outcome: 'unknown', detail: 'the response is incomplete' });
    }
    const { transaction: effects, ...page } = end;
    return {
      ...page,
      rows: lines,
      revision: end.revision as Revision,
      ...(effects && { transaction: toEffects(effects) }),
    };
  }
}

/** The failure of a row is recorded, so it is the result of the call even if an earlier attempt has had no response. */
function toFailedPage(error: unknown): StatementPage {
  const last = error instanceof HoldfastError && error.cause instanceof GatewayError ? error.cause : error;
  const { changes, revision } = (last instanceof GatewayError && last.problem) || {};
  if (changes === undefined) throw error;
  return { rows: [], changes: changes as StatementPage['changes'], revision: revision as Revision };
}

interface WriteJson {
  readonly op: 'put' | 'delete' | 'evaluate';
  readonly keyspace: string;
  readonly key_base64url: string;
  readonly base64?: string;
  readonly content_type?: string;
  readonly ttl_ms?: number;
  readonly keep_ttl?: true;
  readonly lease?: number;
}

interface EffectsJson {
  readonly reads?: string;
  readonly scope: string;
  readonly pinned?: string;
  readonly writes: readonly WriteJson[];
  readonly needs_all_writes?: true;
}

export type EndJson = Partial<Omit<StatementPage, 'transaction'>> & { readonly transaction?: EffectsJson };

/** A check needs a key, which the gateway does not get. */
const ANY_KEY = Uint8Array.of(0);

export function toStateJson({
  writes,
  interval,
  readCommitted,
  pinned,
  isPartial,
  isChecked,
}: TransactionState): object {
  const { start = EMPTY_BYTES, end = EMPTY_BYTES } = interval ?? {};
  return {
    writes: toStepsJson(writes, ''),
    read_committed: readCommitted,
    partial: isPartial,
    checked: isChecked === true || undefined,
    pinned,
    start_base64url: base64Url(start) || undefined,
    end_base64url: base64Url(end) || undefined,
  };
}

export function toEffects({
  reads: sealed,
  scope,
  pinned,
  writes,
  needs_all_writes: needsAllWrites,
}: EffectsJson): TransactionEffects {
  const checks = sealed === undefined ? [] : [{ key: ANY_KEY, condition: Condition.sameMatches, sealed }];
  return { checks, scope, pinned, writes: writes.map(toStep), needsAllWrites };
}

function toStep(json: WriteJson): RequestedStep {
  const place = { keyspace: json.keyspace, key: fromBase64(json.key_base64url) };
  if (json.op === 'delete') return { kind: OpKind.delete, ...place };
  if (json.op === 'evaluate')
    return {
      kind: OpKind.put,
      ...place,
      value: fromBase64(json.base64 ?? ''),
      patchFlags: PatchFlag.statement,
    };
  return {
    kind: OpKind.put,
    ...place,
    value: fromBase64(json.base64 ?? ''),
    contentType: utf8(json.content_type ?? ''),
    ttlMs: json.ttl_ms === 0 ? 'never' : json.ttl_ms,
    patchFlags: json.keep_ttl && KEEP_TTL,
    lease: json.lease,
  };
}
