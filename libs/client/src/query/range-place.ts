import { copyBytes, type KeyInterval } from '@holdfast/io';
import {
  decodePageAnswer,
  encodeQuestion,
  type PageAnswer,
  type Place,
  type PlacePage,
  type PlaceRequest,
  QuestionError,
  type ResumePoint,
  type SentStatement,
} from '@holdfast/query';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { execute } from '../api/promise-sink.ts';
import type { Operation, OpResult } from '../operation.ts';
import type { Transport } from '../transport.ts';

const asIs = (result: OpResult): OpResult => result;

/** A question to a range costs as much as reading so many rows. */
const QUESTION_READS = 100;
/** Rows of short statements that a range reads per millisecond. Those of long ones cost more. */
const READS_PER_MS = 500;

/** Common parameters of all requests of one statement. */
export interface Asking {
  readonly transport: Transport;
  readonly statement: SentStatement;
  readonly explain: boolean;
  readonly keyspace: Operation['keyspace'];
  /** Encoded requests for first pages, by their number of rows: all ranges get the same. */
  readonly firstPages: Map<number, Uint8Array>;
  /** Read options with the remaining time as the deadline. */
  options(): Pick<
    Operation,
    'consistency' | 'maxStalenessMs' | 'minRevision' | 'revision' | 'pinned' | 'deadlineMs' | 'tenant'
  >;
}

export interface PlaceAnswer extends PageAnswer {
  readonly revision: OpResult['revision'];
  /** Start of the next range; undefined: this range contains the rest of the interval. */
  readonly next: Uint8Array | undefined;
}

/** Requests a page from the range in which `[start, end)` begins. */
export async function askForPage(
  asking: Asking,
  { start, end }: KeyInterval,
  request: PlaceRequest,
): Promise<PlaceAnswer> {
  const { transport, keyspace } = asking;
  const value = encodePageRequest(asking, request);
  const operation = { kind: OpKind.query, keyspace, key: start, endKey: end, value, ...asking.options() };
  const result = await execute(transport, operation, asIs, undefined);
  const { revision, resumeKey } = result;
  try {
    const next = resumeKey === undefined ? undefined : copyBytes(resumeKey);
    return { ...decodePageAnswer(result.value), revision, next };
  } catch (error) {
    if (!(error instanceof QuestionError)) throw error;
    throw new HoldfastError('HF_INTERNAL', { detail: `response of a range: ${error.message}`, cause: error });
  }
}

function encodePageRequest({ statement, explain, firstPages }: Asking, request: PlaceRequest): Uint8Array {
  const isFirst = request.after === undefined && request.resume === undefined;
  const known = isFirst ? firstPages.get(request.rowsMax) : undefined;
  if (known !== undefined) return known;
  const value = encodeQuestion({ ask: 'page', ...statement, ...request, explain });
  if (isFirst) firstPages.set(request.rowsMax, value);
  return value;
}

/** A range of the map was split before its rows were read. */
export class RangeSplitError extends HoldfastError {
  constructor() {
    super('HF_CONFLICT', { detail: 'a range was split meanwhile: start again' });
  }
}

/** Resolves with undefined when the range has to be asked by itself. */
type AskJointly = (request: PlaceRequest) => Promise<PlaceAnswer | undefined>;

/** The rows of a statement in one range, and the state for a cursor. */
export class RangePlace implements Place {
  readonly span: KeyInterval;
  readonly #asking: Asking;
  /** Start of the current page. */
  opened: ResumePoint | undefined;
  /** The same with the access path, so that the rows of the page come in the same order again. */
  repeated: ResumePoint | undefined;
  /** Start of the next page. */
  next: ResumePoint | undefined;
  /** Rows of the current page. */
  rows = 0;
  isOpened = false;
  isSorted = true;
  /** All responses, for EXPLAIN ANALYZE. */
  readonly answers: PageAnswer[] = [];
  /** Rows and index entries that the range has read. */
  reads = 0;
  #first: PageAnswer | Promise<PageAnswer> | undefined;
  #resume: ResumePoint | undefined;
  readonly #onOpen: (place: RangePlace) => void;
  readonly #askJointly: AskJointly | undefined;

  /**
   * @param first the first page, if it was loaded already
   * @param resume the position of an earlier page of the statement
   * @param askJointly asks for the first page together with other ranges
   */
  constructor(
    asking: Asking,
    span: KeyInterval,
    onOpen: (place: RangePlace) => void,
    {
      first,
      resume,
      askJointly,
    }: {
      readonly first?: PageAnswer | undefined;
      readonly resume?: ResumePoint | undefined;
      readonly askJointly?: AskJointly;
    } = {},
  ) {
    this.#asking = asking;
    this.span = span;
    this.#onOpen = onOpen;
    this.#first = first;
    this.#resume = resume;
    this.#askJointly = askJointly;
  }

  prepare(request: PlaceRequest): void {
    if (this.#first !== undefined) return;
    this.#first = this.#ask({ ...request, resume: this.#resume });
    // Handled when the page is due, if it ever is.
    this.#first.catch(() => undefined);
  }

  async page(request: PlaceRequest): Promise<PlacePage> {
    const resume = request.resume ?? this.#resume;
    const answer = await (this.#first ?? this.#ask({ ...request, resume }));
    this.#first = undefined;
    this.#resume = undefined;
    this.opened = resume;
    const { access } = answer;
    this.repeated = resume ?? (access === undefined ? undefined : { access, position: undefined });
    this.next = answer.resume;
    this.rows = answer.rows.length;
    this.isOpened = true;
    this.isSorted = answer.isSorted;
    this.answers.push(answer);
    const { entries, rows, ms } = answer.cost;
    this.reads += QUESTION_READS + Math.max(entries + rows, READS_PER_MS * ms);
    this.#onOpen(this);
    return answer;
  }

  async #ask(request: PlaceRequest): Promise<PlaceAnswer> {
    const isFirst = request.resume === undefined && !this.isOpened;
    const joint = isFirst ? await this.#askJointly?.(request) : undefined;
    const answer = joint ?? (await askForPage(this.#asking, this.span, request));
    if (answer.next !== undefined) throw new RangeSplitError();
    return answer;
  }
}
