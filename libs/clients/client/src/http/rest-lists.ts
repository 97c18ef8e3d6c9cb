import { decodeUtf8, type Random, type Revision, utf8 } from '@holdfast/io';
import {
  isWritingList,
  type ListFailure,
  type ListPagesRequest,
  type ListRequest,
  type ListResult,
  type ListRunner,
} from '@holdfast/transactions';
import type { StatementPage } from '@holdfast/query';
import { GatewayError } from './gateway-error.ts';
import type { HttpAnswer, HttpRequest } from './http-exchange.ts';
import { checkBody, coordinatedMembers } from './rest-coordinated.ts';
import { jsonIn } from './rest-problem.ts';
import { generateKeyHeaders, idempotencyHeaders, PAGE_BYTES_MAX } from './rest-request.ts';
import { withParameters } from './rest-parameters.ts';
import { type EndJson, toEffects, toStateJson } from './rest-statements.ts';
import type { Routes } from './routes.ts';

const PATH = '/v1/statements';
const HEADERS = { 'content-type': 'application/json', accept: 'application/x-ndjson' };

interface ListJson {
  readonly results: readonly (EndJson & { readonly count: number })[];
  readonly revision: Revision;
}

interface ListAnswer {
  readonly pages: readonly StatementPage[];
  readonly revision: Revision;
  readonly replayed: boolean;
}

/** Executes lists of statements through a gateway. A response has one row per line, so that rows stay unchanged. */
export class RestLists implements ListRunner {
  readonly #routes: Routes;
  readonly #random: Random;

  constructor(routes: Routes, random: Random) {
    this.#random = random;
    this.#routes = routes;
  }

  async pages(list: ListPagesRequest): Promise<readonly StatementPage[]> {
    const { statements, revision, transaction } = list;
    const request: HttpRequest = {
      method: 'POST',
      target: revision === undefined ? PATH : `${PATH}?revision=${revision}`,
      headers: HEADERS,
      body: encodeBody(statements, `,"transaction":${JSON.stringify(toStateJson(transaction))}`),
      answerBytesMax: PAGE_BYTES_MAX,
      canPipeline: true,
    };
    const route = { isWrite: false, idempotent: false, encode: () => request, decode };
    return (await this.#routes.send(route, list)).pages;
  }

  async transact(list: ListRequest): Promise<ListResult> {
    const { statements, enqueue } = list;
    for (const message of enqueue) checkBody(message);
    const isWrite = isWritingList(list);
    const request: HttpRequest = {
      method: 'POST',
      target: PATH,
      headers: { ...HEADERS, ...(isWrite && this.#identify(list)) },
      body: encodeBody(statements, enqueue.length === 0 ? '' : coordinatedMembers({ enqueue })),
      answerBytesMax: PAGE_BYTES_MAX,
    };
    try {
      const route = { isWrite, idempotent: isWrite, encode: () => request, decode };
      const { pages: results, revision, replayed } = await this.#routes.send(route, list);
      return { results, revision, replayed };
    } catch (error) {
      if (!(error instanceof GatewayError) || typeof error.problem?.['statement'] !== 'number') throw error;
      return { failure: error.problem as unknown as ListFailure, revision: 0 as Revision, replayed: false };
    }
  }

  /** Proxies repeat requests, so a list that writes needs an idempotency key. */
  #identify(list: ListRequest): Record<string, string> {
    if (list.idempotencyKey !== undefined) return idempotencyHeaders(list);
    return generateKeyHeaders(this.#random, list.deadlineMs ?? this.#routes.deadlineMs);
  }
}

/** @param members each after a comma */
function encodeBody(statements: ListRequest['statements'], members: string): Uint8Array {
  const texts = statements.map((statement) =>
    withParameters({ query: statement.text, expect: statement.expect }, statement),
  );
  return utf8(`{"statements":[${texts.join(',')}]${members}}`);
}

/** Undefined if the response is not from a gateway, or is incomplete. */
function decode(answer: HttpAnswer): ListAnswer | undefined {
  if (answer.header('holdfast-revision') === undefined) return undefined;
  const lines = (decodeUtf8(answer.body) ?? '').trimEnd().split('\n');
  const end = jsonIn(lines.pop() ?? '')?.['end'] as Partial<ListJson> | null | undefined;
  if (end?.results === undefined || end.revision === undefined) return undefined;
  const { revision } = end;
  let at = 0;
  const pages = end.results.map(({ count, transaction: effects, ...page }) => ({
    revision,
    ...page,
    rows: lines.slice(at, (at += count)),
    ...(effects && { transaction: toEffects(effects) }),
  }));
  return { pages, revision, replayed: answer.header('idempotent-replayed') === 'true' };
}
