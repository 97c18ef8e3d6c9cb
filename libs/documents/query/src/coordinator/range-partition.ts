import { assert, copyBytes, type KeyInterval } from '@holdfast/io';
import { asIs, execute, type Operation, type OpResult, type Transport } from '@holdfast/transport';
import { hasCode, HoldfastError, OpKind } from '@holdfast/wire';
import { QueryRequestError } from '../bind/bindings.ts';
import type { Partition, PartitionPage, PartitionRequest } from '../execute/gather.ts';
import { decodePageAnswer, EMPTY_PAGE, type PageAnswer } from '../message/page-response.ts';
import {
  encodeQueryRequest,
  type QueryRequest,
  type RequestedRange,
  type SentStatement,
} from '../message/query-request.ts';
import { countReads, type ReadMeter } from './read-meter.ts';
import type { TransactionQuery } from './transaction-view.ts';

/** What all requests of one statement to the ranges of a keyspace have in common. */
export interface QueryContext {
  readonly transport: Transport;
  readonly statement: SentStatement;
  readonly tenant?: number | undefined;
  readonly reads: ReadMeter;
  readonly explain: boolean;
  readonly transaction?: TransactionQuery | undefined;
  readonly keyspace: Operation['keyspace'];
  /** Encoded requests for the first page of one range, by their number of rows: all ranges get the same. */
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
  onResponse(result: OpResult): void;
}

export interface RangeResponse extends PageAnswer {
  readonly revision: OpResult['revision'];
  /** For a request to one range: the start of the next one, if the interval continues there. */
  readonly next: Uint8Array | undefined;
}

/** Observes the partitions of one page of a statement. */
export interface PartitionObserver {
  /** The rows of a partition are due from this request on. */
  onRequest(request: PartitionRequest): void;
  onResponse(partition: RangePartition, response: PageAnswer): void;
}

/** One interval of keys, or those of several ranges with the same leader, in key order. */
export type PartitionSpans = readonly [KeyInterval] | readonly RequestedRange[];

/**
 * The rows of a statement in some intervals of keys. Every request names them, and the node answers for no other keys. If it answers
 * for fewer, this partition shrinks to those, and returns each remaining interval as another partition. So each key belongs to
 * exactly one partition, however the ranges and their leaders change.
 */
export class RangePartition implements Partition {
  readonly #context: QueryContext;
  readonly #observer: PartitionObserver;
  #spans: PartitionSpans;
  #prefetched: RangeResponse | Promise<RangeResponse> | undefined;

  /** @param first the response to its first request, if that has been sent already */
  constructor(
    context: QueryContext,
    spans: PartitionSpans,
    observer: PartitionObserver,
    first?: RangeResponse,
  ) {
    assert(spans.length > 0, 'a new partition has keys');
    this.#context = context;
    this.#spans = spans;
    this.#observer = observer;
    this.#prefetched = first;
  }

  get spans(): readonly KeyInterval[] {
    return this.#spans;
  }

  prefetch(request: PartitionRequest): void {
    if (this.#prefetched !== undefined) return;
    this.#prefetched = this.#send(request);
    // Handled when the page is due, if it ever is.
    this.#prefetched.catch(() => undefined);
  }

  async page(request: PartitionRequest): Promise<PartitionPage> {
    this.#observer.onRequest(request);
    return this.accept(await (this.#prefetched ?? this.#send(request)));
  }

  /** Takes the response to its next request. */
  accept(response: RangeResponse): PartitionPage {
    this.#prefetched = undefined;
    this.#observer.onResponse(this, response);
    const { checks = [], revision } = response;
    for (const check of checks) this.#context.transaction?.record(check, revision);
    const remainders = this.#shrink(response).map(
      (span) => new RangePartition(this.#context, [span], this.#observer),
    );
    return remainders.length === 0 ? response : { ...response, remainders };
  }

  /** Gives up the keys that a response does not cover, and returns them. */
  #shrink({ next, unread }: RangeResponse): readonly KeyInterval[] {
    const spans = this.#spans;
    if (next !== undefined) {
      assert(spans.length === 1, 'only the request to one range ends inside an interval');
      const [{ start, end }] = spans;
      this.#spans = [{ start, end: next }];
      return [{ start: next, end }];
    }
    if (unread === undefined) return [];
    const positions = new Set(unread);
    this.#spans = (spans as readonly RequestedRange[]).filter((_, i) => !positions.has(i));
    assert(
      this.#spans.length + unread.length === spans.length,
      'the unread ranges are among the requested ones',
    );
    return unread.map((i) => spans[i]);
  }

  #send(request: PartitionRequest): Promise<RangeResponse> {
    const spans = this.#spans;
    assert(spans.length > 0, 'a partition without keys has no further page');
    return spans.length === 1
      ? requestPage(this.#context, spans[0], request)
      : requestMergedPage(this.#context, spans as readonly RequestedRange[], request);
  }
}

/** Requests a page from the range in which the interval begins. */
export async function requestPage(
  context: QueryContext,
  span: KeyInterval,
  request: PartitionRequest,
): Promise<RangeResponse> {
  const { statement, explain, transaction, firstPages } = context;
  const query: QueryRequest = {
    kind: 'page',
    ...statement,
    ...request,
    explain,
    hidden: transaction?.hidden,
  };
  const isFirst = request.after === undefined && request.resume === undefined && request.cutoff === undefined;
  const value = (isFirst ? firstPages.get(request.rowsMax) : undefined) ?? encodeQueryRequest(query, context);
  if (isFirst) firstPages.set(request.rowsMax, value);
  return sendQuery(context, span, query, value);
}

/**
 * Requests one page for several ranges from the leader of the first one. After most errors, all of them count as unread: each is then
 * asked by itself, and reports what is wrong with it.
 *
 * @throws HoldfastError at the deadline and under overload, where more requests would not help
 */
export async function requestMergedPage(
  context: QueryContext,
  ranges: readonly RequestedRange[],
  request: PartitionRequest,
): Promise<RangeResponse> {
  const { statement, explain, transaction } = context;
  const query: QueryRequest = {
    kind: 'merged',
    ...statement,
    ...request,
    explain,
    hidden: transaction?.hidden,
    ranges,
  };
  try {
    const response = await sendQuery(context, ranges[0], query, encodeQueryRequest(query, context));
    return { ...response, next: undefined };
  } catch (error) {
    if (
      !(error instanceof HoldfastError) ||
      hasCode(error, 'HF_TIMEOUT', 'HF_DEADLINE_EXCEEDED', 'HF_OVERLOADED')
    )
      throw error;
    const revision = (context.options().revision ?? 0) as OpResult['revision'];
    return { ...EMPTY_PAGE, unread: ranges.map((_, i) => i), revision, next: undefined };
  }
}

/** Sends a request for rows, again with its program if the node lacks that, and charges it. @param value its encoding */
async function sendQuery(
  context: QueryContext,
  { start: key, end: endKey }: KeyInterval,
  query: QueryRequest,
  value: Uint8Array,
): Promise<RangeResponse> {
  const { transport, keyspace, tenant, reads } = context;
  const send = (bytes: Uint8Array): Promise<OpResult> => {
    const operation = { kind: OpKind.query, keyspace, key, endKey, value: bytes, ...context.options() };
    return execute(transport, operation, asIs, undefined).catch((error: unknown) => {
      throw reads.chargeFailure(error, operation.deadlineMs ?? transport.deadlineMs);
    });
  };
  let result = await send(value);
  if (result.value.length === 0)
    result = await send(encodeQueryRequest(query, { tenant, needsProgram: true }));
  context.onResponse(result);
  const answer = decodeResponse(result);
  reads.charge(countReads(answer.cost));
  const { revision, resumeKey } = result;
  return { ...answer, revision, next: resumeKey && copyBytes(resumeKey) };
}

function decodeResponse({ value }: OpResult): PageAnswer {
  try {
    return decodePageAnswer(value);
  } catch (error) {
    if (!(error instanceof QueryRequestError)) throw error;
    throw new HoldfastError('HF_INTERNAL', { detail: `response of a range: ${error.message}`, cause: error });
  }
}
