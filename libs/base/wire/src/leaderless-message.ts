import { type Kernels, type KeyspaceId, loadU32, storeU32 } from '@holdfast/io';
import { type ErrorCode, errorCode, errorNumber } from './errors.ts';
import { encodeFrame, type Frame, FrameType, type PayloadSource } from './frame.ts';
import { ProtocolError } from './holdfast-error.ts';

/**
 * Requests between replicas of a leaderless keyspace. The content has the format of `stored-rows.ts` in any order,
 * unless the kind has another one. Numbers are part of the protocol.
 */
export const LeaderlessKind = {
  /** Merge these versions. The answer has no content, and comes when they are on disk. */
  write: 1,
  /**
   * Rows without values: keys, with the revisions that the sender has. The answer has a row for each, in the same order:
   * with its value where the receiver has a later revision, otherwise without. It ends early when values are large: the rest
   * is requested again.
   */
  read: 2,
  /** A `Comparison`; the answer is a `ComparisonVerdict`. */
  compare: 3,
  /** A `VersionExchange` without values. The answer has values that the sender lacks, and keys that the receiver lacks. */
  exchange: 4,
  /** A `VersionExchange` without keys: the versions that the receiver has lacked in an exchange. */
  repair: 5,
  /** A `Comparison` without intervals: every replica has all versions up to a revision. */
  settle: 6,
  /** Whether the receiver has everything that it had before. The answer has no content, and no refusal if so. */
  whole: 7,
  /** To a leaving replica: hand your data over. The answer is one byte: 1 when that is done, 0 until then. */
  handOver: 8,
  /** From a leaving replica: like `whole`, but also refused until the receiver knows that the sender is leaving. */
  takeOver: 9,
} as const;
export type LeaderlessKind = (typeof LeaderlessKind)[keyof typeof LeaderlessKind];

export interface LeaderlessRequest {
  /** Unique among the unanswered requests of a connection. */
  readonly id: number;
  readonly kind: LeaderlessKind;
  readonly keyspace: KeyspaceId;
  /** A view. */
  readonly content: Uint8Array;
}

export interface LeaderlessAnswer {
  readonly id: number;
  /** Undefined: done. */
  readonly refusal: ErrorCode | undefined;
  readonly content: Uint8Array;
}

/** `u8 kind | 3 bytes 0 | u32 keyspace` before a request, `u32 status` before an answer: 0, or a number of the errors. */
const REQUEST_HEAD_BYTES = 8;
const ANSWER_HEAD_BYTES = 4;

/** A head and the rest of a payload, written without a copy between. */
class HeadedPayload implements PayloadSource {
  readonly byteLength: number;
  readonly #head: Uint8Array;
  readonly #content: Uint8Array;

  constructor(head: Uint8Array, content: Uint8Array) {
    this.#head = head;
    this.#content = content;
    this.byteLength = head.length + content.length;
  }

  writeTo(target: Uint8Array, _view: DataView, offset: number): void {
    target.set(this.#head, offset);
    target.set(this.#content, offset + this.#head.length);
  }
}

export function encodeLeaderlessRequest(
  kernels: Kernels,
  version: number,
  { id, kind, keyspace, content }: LeaderlessRequest,
): Uint8Array {
  const head = new Uint8Array(REQUEST_HEAD_BYTES);
  head[0] = kind;
  storeU32(head, 4, keyspace);
  const payload = new HeadedPayload(head, content);
  return encodeFrame(kernels, { type: FrameType.leaderlessRequest, requestId: id, version }, payload);
}

/** @throws ProtocolError */
export function readLeaderlessRequest({ requestId, payload }: Frame): LeaderlessRequest {
  const kind = payload[0] as LeaderlessKind;
  if (payload.length < REQUEST_HEAD_BYTES || !(Object.values(LeaderlessKind) as number[]).includes(kind))
    throw new ProtocolError('malformed', 'a request to a replica');
  const keyspace = loadU32(payload, 4) as KeyspaceId;
  return { id: requestId, kind, keyspace, content: payload.subarray(REQUEST_HEAD_BYTES) };
}

export function encodeLeaderlessAnswer(
  kernels: Kernels,
  version: number,
  { id, refusal, content }: LeaderlessAnswer,
): Uint8Array {
  const head = new Uint8Array(ANSWER_HEAD_BYTES);
  if (refusal !== undefined) storeU32(head, 0, errorNumber(refusal));
  const payload = new HeadedPayload(head, content);
  return encodeFrame(kernels, { type: FrameType.leaderlessAnswer, requestId: id, version }, payload);
}

/** @throws ProtocolError */
export function readLeaderlessAnswer({ requestId, payload }: Frame): LeaderlessAnswer {
  if (payload.length < ANSWER_HEAD_BYTES) throw new ProtocolError('malformed', 'an answer of a replica');
  const status = loadU32(payload, 0);
  return {
    id: requestId,
    refusal: status === 0 ? undefined : errorCode(status),
    content: payload.subarray(ANSWER_HEAD_BYTES),
  };
}
