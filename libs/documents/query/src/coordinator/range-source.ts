import { copyBytes, type KeyInterval } from '@holdfast/io';
import { asIs, execute, type Operation, type OpResult, type Transport } from '@holdfast/transport';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { QueryRequestError } from '../bind/bindings.ts';
import type { Place, PlacePage, PlaceRequest } from '../execute/gather.ts';
import { decodePageAnswer, type PageAnswer } from '../message/page-response.ts';
import { encodeQueryRequest, type QueryRequest, type SentStatement } from '../message/query-request.ts';
import type { TransactionQuery } from './transaction-view.ts';

/** Common parameters of all requests of one statement. */
export interface Asking {
  readonly transport: Transport;
  readonly statement: SentStatement;
  readonly tenant?: number | undefined;
  readonly explain: boolean;
  readonly transaction?: TransactionQuery | undefined;
  readonly keyspace: Operation['keyspace'];
  /** Encoded requests for first pages, by their number of rows: all ranges get the same. */
  readonly firstPages: Map<number, Uint8Array>;
  /** Read options with the remaining time as the deadline. */
  options(): Pick<
    Operation,
    | 'keyspaceId'
    | 'consistency'
    | 'maxStalenessMs'
    | 'minRevision'
    | 'revision'
    | 'pinned'
    | 'deadlineMs'
    | 'tenant'
  >;
  /** Receives every response. @throws HoldfastError when it is from another keyspace than the earlier ones */
  answered(result: OpResult): void;
}

export interface PlaceAnswer extends PageAnswer {
  readonly revision: OpResult['revision'];
  /** Start of the next range; undefined: this range contains the rest of the interval. */
  readonly next: Uint8Array | undefined;
}

/** Requests a page from the range in which `[start, end)` begins. */
export async function requestPage(
  asking: Asking,
  span: KeyInterval,
  request: PlaceRequest,
): Promise<PlaceAnswer> {
  const { statement, explain, transaction } = asking;
  const query: QueryRequest = {
    kind: 'page',
    ...statement,
    ...request,
    explain,
    hidden: transaction?.hidden,
  };
  const isFirst = request.after === undefined && request.resume === undefined && request.cutoff === undefined;
  const value =
    (isFirst ? asking.firstPages.get(request.rowsMax) : undefined) ?? encodeQueryRequest(query, asking);
  if (isFirst) asking.firstPages.set(request.rowsMax, value);
  const result = await sendQuery(asking, span, query, value);
  const { revision, resumeKey } = result;
  try {
    const next = resumeKey === undefined ? undefined : copyBytes(resumeKey);
    return { ...decodePageAnswer(result.value), revision, next };
  } catch (error) {
    if (!(error instanceof QueryRequestError)) throw error;
    throw new HoldfastError('HF_INTERNAL', { detail: `response of a range: ${error.message}`, cause: error });
  }
}

/** Sends a request for rows, and sends it again with its program if the node lacks that. @param value its encoding */
export async function sendQuery(
  asking: Asking,
  { start: key, end: endKey }: KeyInterval,
  query: QueryRequest,
  value: Uint8Array = encodeQueryRequest(query, asking),
): Promise<OpResult> {
  const { transport, keyspace, tenant } = asking;
  const send = (bytes: Uint8Array): Promise<OpResult> =>
    execute(
      transport,
      { kind: OpKind.query, keyspace, key, endKey, value: bytes, ...asking.options() },
      asIs,
      undefined,
    );
  let result = await send(value);
  if (result.value.length === 0)
    result = await send(encodeQueryRequest(query, { tenant, needsProgram: true }));
  asking.answered(result);
  return result;
}

/** Resolves with undefined when the range has to be asked by itself. */
type SendCombined = (request: PlaceRequest) => Promise<PlaceAnswer | undefined>;

/** Observes the places of one page of a statement. */
export interface PlaceLog {
  /** The rows of a place are due from this request on. */
  asks(request: PlaceRequest): void;
  answered(place: RangeSource, answer: PageAnswer): void;
}

/**
 * The rows of a statement in an interval of keys. Every request names the interval, and the range answers for no other keys. If
 * it ends inside the interval, this place shrinks to the part that was answered, and returns the remainder as another place. So
 * each key belongs to exactly one place, however the ranges change.
 */
export class RangeSource implements Place {
  readonly #asking: Asking;
  readonly #log: PlaceLog;
  #span: KeyInterval;
  #first: PlaceAnswer | Promise<PlaceAnswer> | undefined;
  #sendCombined: SendCombined | undefined;

  /**
   * @param first the first page, if it was loaded already
   * @param askJointly asks for the first page together with other ranges
   */
  constructor(
    asking: Asking,
    span: KeyInterval,
    log: PlaceLog,
    { first, sendCombined }: { readonly first?: PlaceAnswer; readonly sendCombined?: SendCombined } = {},
  ) {
    this.#asking = asking;
    this.#span = span;
    this.#log = log;
    this.#first = first;
    this.#sendCombined = sendCombined;
  }

  get span(): KeyInterval {
    return this.#span;
  }

  prepare(request: PlaceRequest): void {
    if (this.#first !== undefined) return;
    this.#first = this.#ask(request);
    // Handled when the page is due, if it ever is.
    this.#first.catch(() => undefined);
  }

  async page(request: PlaceRequest): Promise<PlacePage> {
    this.#log.asks(request);
    return this.accept(await (this.#first ?? this.#ask(request)));
  }

  /** Takes the response to its next request. */
  accept(answer: PlaceAnswer): PlacePage {
    this.#first = undefined;
    this.#sendCombined = undefined;
    this.#log.answered(this, answer);
    const { next, checks = [], revision } = answer;
    for (const check of checks) this.#asking.transaction?.record(check, revision);
    if (next === undefined) return answer;
    const { start, end } = this.#span;
    this.#span = { start, end: next };
    return { ...answer, remainder: new RangeSource(this.#asking, { start: next, end }, this.#log) };
  }

  async #ask(request: PlaceRequest): Promise<PlaceAnswer> {
    return (await this.#sendCombined?.(request)) ?? requestPage(this.#asking, this.#span, request);
  }
}
