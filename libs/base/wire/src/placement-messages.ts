import { decodeJsonObject, type Kernels, type NodeId, type RangeId, utf8 } from '@holdfast/io';
import { encodeFrame, FrameType } from './frame.ts';
import { ProtocolError } from './holdfast-error.ts';

/** A node has received nothing from a range for some time, or its configuration there does not contain it. */
export interface ReplicaStateRequest {
  readonly range: RangeId;
}

/**
 * The leader of the range: the receiver is not a member, a majority knows that, and no restart can undo it. It can
 * delete its replica unless it has received something newer.
 */
export interface ReplicaDismissal {
  readonly range: RangeId;
  /** Of the descriptor of the leader. */
  readonly generation: number;
  /** Applied by the leader when it has sent this. */
  readonly index: number;
  readonly term: number;
}

/** A range that the sender leads. */
export interface RangeReport {
  readonly id: RangeId;
  /** Bounds in the tree, hexadecimal. */
  readonly start: string;
  readonly end: string;
  readonly generation: number;
  /** The sender; 0 when unknown. */
  readonly leader: NodeId | 0;
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Its configuration is changing. */
  readonly isJoint: boolean;
  /** Revision of the latest order that it has followed. */
  readonly confRevision: number;
  /** The leader still has this configuration after a loss of power. */
  readonly isDurable: boolean;
  readonly bytes: number;
  /** It has been small and quiet for some time. */
  readonly isSmall?: boolean;
  /** The cluster has made the range by itself, and may merge it into the one before it. */
  readonly isMergeable?: boolean;
}

/** These messages are rare and small, so they are JSON. */
type Content = ReplicaStateRequest | ReplicaDismissal | readonly RangeReport[];

function encode(kernels: Kernels, version: number, type: FrameType, content: Content): Uint8Array {
  return encodeFrame(kernels, { type, requestId: 0, version }, utf8(JSON.stringify(content)));
}

export function encodeReplicaStateRequest(
  kernels: Kernels,
  version: number,
  question: ReplicaStateRequest,
): Uint8Array {
  return encode(kernels, version, FrameType.replicaStateRequest, question);
}

export function encodeReplicaDismissal(
  kernels: Kernels,
  version: number,
  dismissal: ReplicaDismissal,
): Uint8Array {
  return encode(kernels, version, FrameType.replicaDismissal, dismissal);
}

export function encodeRangeReports(
  kernels: Kernels,
  version: number,
  reports: readonly RangeReport[],
): Uint8Array {
  return encode(kernels, version, FrameType.rangeReports, reports);
}

/** @throws ProtocolError */
export function readReplicaStateRequest(payload: Uint8Array): ReplicaStateRequest {
  const question = parse(payload) as ReplicaStateRequest;
  check(isCount(question.range));
  return question;
}

/** @throws ProtocolError */
export function readReplicaDismissal(payload: Uint8Array): ReplicaDismissal {
  const dismissal = parse(payload) as ReplicaDismissal;
  const { range, generation, index, term } = dismissal;
  check([range, generation, index, term].every(isCount));
  return dismissal;
}

/** @throws ProtocolError */
export function readRangeReports(payload: Uint8Array): readonly RangeReport[] {
  const reports = parse(payload);
  check(Array.isArray(reports));
  for (const report of reports as RangeReport[]) {
    const { id, start, end, generation, leader, voters, learners, confRevision, bytes } = report;
    check([id, generation, leader, confRevision, bytes].every(isCount));
    check([start, end].every((bound) => typeof bound === 'string' && /^([0-9a-f]{2})*$/.test(bound)));
    check([voters, learners].every((nodes) => Array.isArray(nodes) && nodes.every(isCount)));
  }
  return reports as readonly RangeReport[];
}

function parse(payload: Uint8Array): object {
  const content = decodeJsonObject(payload);
  check(content !== undefined);
  return content as object;
}

function isCount(value: unknown): boolean {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function check(condition: boolean): void {
  if (!condition) throw new ProtocolError('malformed', 'a message about the placement of a range');
}
