import type { Cancel } from '@holdfast/io';
import type { ErrorCode, HoldfastError } from '@holdfast/wire';
import { Call, type CallSender } from '../base/flow/call.ts';
import type { WindowedWrite } from '../base/retry/write-windows.ts';
import type { HttpAnswer, HttpRequest } from './http-exchange.ts';

/** What a response means for one call. `alone`: the call has had no effect, and needs a request of its own. */
export type AttemptResult<Result> = Result | HoldfastError | 'alone';

/** Translates the calls of one kind to requests and back. It decides nothing about retries. */
export interface CallCodec<Request, Result> {
  /** Divides calls into those that can share a request. */
  group(calls: readonly RestCall<Request, Result>[]): readonly (readonly RestCall<Request, Result>[])[];
  /** The next attempt of a group. @param leftMs the time until the earliest deadline */
  encode(calls: readonly RestCall<Request, Result>[], leftMs: number): HttpRequest;
  /** One result for each call, in order. */
  decode(calls: readonly RestCall<Request, Result>[], answer: HttpAnswer): readonly AttemptResult<Result>[];
}

/** What the retry loop needs to know about a call. */
export interface RetryTraits {
  /** A lost response leaves its outcome unknown. */
  readonly isWrite: boolean;
  /** It is applied once, however often it is sent. */
  readonly idempotent: boolean;
  /** Called when it is first sent, for `Holdfast-Repeated-Since` after an unknown outcome. Default: the route does not take that field. */
  readonly getSinceRevision?: (() => number) | undefined;
  /** An error that is the result of this request, although it is retryable for others. */
  readonly finalCode?: ErrorCode | undefined;
  /** It keeps a lease or a wait alive, so the failures of other calls must not use up its retries. */
  readonly isExemptFromBudget?: boolean | undefined;
  /** Its size for the limits of the client. Default 0. */
  readonly bytes?: number | undefined;
}

/** One call through a gateway, with the state of its attempts. */
export class RestCall<Request = unknown, Result = unknown> extends Call<Result> implements WindowedWrite {
  readonly codec: CallCodec<Request, Result>;
  readonly request: Request;
  readonly traits: RetryTraits;
  /** That of its caller. A retry can run in the asynchronous context of another call. */
  traceparent: string | undefined = undefined;
  /** The length of its deadline, in milliseconds. */
  durationMs = 0;
  sinceRevision: number | undefined = undefined;
  /** Those of the attempts that no gateway has answered while the outcome was unknown. They have no limit. */
  attemptsWithoutGateway = 0;
  beforeRevision = 0;
  afterRevision = 0;
  attemptAtMs = 0;
  expirations = 0;
  /** Leaves the current request, which is cancelled when no other call shares it. */
  leaveRequest: Cancel | undefined = undefined;
  /** Cancels the current request for all its calls if none of it has been sent, and clears their `leaveRequest`. */
  withdraw: (() => void) | undefined = undefined;
  /** Some attempt has got an HTTP response. */
  hasResponse = false;
  /** Leaves the wait for the next attempt. */
  leaveBackoff: Cancel | undefined = undefined;
  cancelDeadline: Cancel | undefined = undefined;

  constructor(sender: CallSender, codec: CallCodec<Request, Result>, request: Request, traits: RetryTraits) {
    super(sender);
    this.isWrite = traits.isWrite;
    this.isNamed = traits.idempotent;
    this.codec = codec;
    this.request = request;
    this.traits = traits;
  }
}
