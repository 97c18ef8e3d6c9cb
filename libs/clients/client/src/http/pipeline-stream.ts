import { asError, type Cancel, type Clock, createUtf8StreamDecoder } from '@holdfast/io';
import type {
  HttpAnswer,
  HttpExchange,
  HttpFailure,
  HttpHead,
  HttpRequest,
  HttpStream,
  HttpStreamReader,
} from './http-exchange.ts';
import { parsePipelined } from './pipeline-codec.ts';
import { PAGE_BYTES_MAX } from './rest-request.ts';

/** The wait for the end of a response after its last line, in milliseconds. Only then can its connection be reused. */
const END_MS = 1000;

/** Receives the results of a {@link PipelineStream}. */
export interface PipelineSink<Call> {
  /** @param response `alone`: the call has had no effect, and needs a request of its own */
  answered(call: Call, response: HttpAnswer | 'alone'): void;
  /**
   * The last call, exactly once.
   *
   * @param outcome that of the whole request, for the calls that are left; undefined if none of it was sent
   * @param hasOpened a gateway has begun to send lines
   */
  ended(unanswered: readonly Call[], outcome: HttpAnswer | HttpFailure | undefined, hasOpened: boolean): void;
}

/** One pipeline in progress. It assigns the lines of the response to the calls. */
export class PipelineStream<Call> implements HttpStreamReader {
  readonly #clock: Pick<Clock, 'schedule'>;
  readonly #sink: PipelineSink<Call>;
  /** By their positions in the request. */
  readonly #unanswered: Map<number, Call>;
  readonly #stream: HttpStream;
  readonly #decode = createUtf8StreamDecoder();
  /** The beginning of a line. */
  #rest = '';
  #cancelEnd: Cancel | undefined;
  #hasOpened = false;
  #isOver = false;

  constructor(
    { http, clock }: { readonly http: HttpExchange; readonly clock: Pick<Clock, 'schedule'> },
    request: HttpRequest,
    calls: readonly Call[],
    sink: PipelineSink<Call>,
  ) {
    this.#clock = clock;
    this.#sink = sink;
    this.#unanswered = new Map(calls.entries());
    this.#stream = http.stream(request, this);
  }

  get isUnsent(): boolean {
    return this.#stream.isUnsent?.() === true;
  }

  /** Gives up a call. A request that is still unsent is withdrawn, so that this call has no effect. */
  leave(index: number): void {
    if (!this.#unanswered.delete(index)) return;
    if (this.#unanswered.size === 0 || this.isUnsent) this.#abort(undefined);
  }

  opened(head: HttpHead): boolean {
    this.#hasOpened =
      head.status === 200 && head.header('content-type')?.startsWith('application/x-ndjson') === true;
    return this.#hasOpened;
  }

  piece(bytes: Uint8Array): void {
    for (const [index, response] of this.#parse(bytes)) {
      const call = this.#unanswered.get(index);
      if (call === undefined) continue;
      this.#unanswered.delete(index);
      this.#sink.answered(call, response);
    }
    if (this.#unanswered.size === 0 && !this.#isOver)
      this.#cancelEnd ??= this.#clock.schedule(END_MS, () => this.#abort(undefined));
  }

  closed(outcome: HttpAnswer | HttpFailure | undefined): void {
    const isIncomplete =
      outcome === undefined ? this.#unanswered.size > 0 : outcome.kind === 'answer' && outcome.status < 300;
    this.#end(
      isIncomplete
        ? { kind: 'failure', sent: true, reason: new Error('the response to a pipeline lacks lines') }
        : outcome,
    );
  }

  #parse(bytes: Uint8Array): readonly ReturnType<typeof parsePipelined>[] {
    try {
      const lines = this.#decode(bytes).split('\n');
      lines[0] = this.#rest + lines[0];
      this.#rest = lines.pop() ?? '';
      if (this.#rest.length > PAGE_BYTES_MAX) throw new RangeError('the response is too large');
      return lines.map(parsePipelined);
    } catch (error) {
      this.#abort({ kind: 'failure', sent: true, reason: asError(error) });
      return [];
    }
  }

  #abort(failure: HttpFailure | undefined): void {
    this.#stream.cancel();
    this.#end(failure);
  }

  #end(outcome: HttpAnswer | HttpFailure | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#cancelEnd?.();
    const unanswered = [...this.#unanswered.values()];
    this.#unanswered.clear();
    this.#sink.ended(unanswered, outcome, this.#hasOpened);
  }
}
