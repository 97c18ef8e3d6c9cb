import { type NodeId, readU53, toDataView, writeU53 } from '@holdfast/io';
import { type Claim, VERDICTS } from './claim.ts';
import { FACTS_BYTES_MAX } from './limits.ts';

/** Numbers are part of the protocol. */
export const MessageKind = {
  /** Requests an `ack` with the same sequence. */
  ping: 1,
  /** `subject` has answered the probe with this sequence; 0: the sender itself. */
  ack: 2,
  /** `subject` has not answered the relay yet, which is reachable itself. */
  nack: 3,
  /** Requests a probe of `subject`. */
  relay: 4,
  /** Only claims. */
  news: 5,
  /** The latest claims of the sender about all members, without facts. The receiver sends what is newer. */
  compare: 6,
  /** The receiver has newer claims about these members, and sends them. */
  want: 7,
} as const;
export type MessageKind = (typeof MessageKind)[keyof typeof MessageKind];

export interface GossipMessage {
  readonly kind: MessageKind;
  /** Chosen by the member that probes; 0 for others. */
  readonly sequence: number;
  readonly subject: NodeId | 0;
  readonly claims: readonly Claim[];
}

const FORMAT = 1;
const HEAD_BYTES = 12;
const CLAIM_BYTES = 19;
const KINDS: ReadonlySet<number> = new Set(Object.values(MessageKind));

/**
 * The payload of a `gossip` frame, little-endian:
 *
 *     u8 format = 1 | u8 kind | u32 sequence | u32 subject | u16 claims
 *     claim: u32 node | u64 incarnation | u8 verdict | u32 accuser | u16 facts + 1, 0 = none | facts
 */
export function encodeMessage({ kind, sequence, subject, claims }: GossipMessage): Uint8Array {
  const factsBytes = claims.reduce((sum, { facts }) => sum + (facts?.length ?? 0), 0);
  const bytes = new Uint8Array(HEAD_BYTES + claims.length * CLAIM_BYTES + factsBytes);
  const view = toDataView(bytes);
  view.setUint8(0, FORMAT);
  view.setUint8(1, kind);
  view.setUint32(2, sequence, true);
  view.setUint32(6, subject, true);
  view.setUint16(10, claims.length, true);
  let offset = HEAD_BYTES;
  for (const { node, incarnation, verdict, accuser, facts } of claims) {
    view.setUint32(offset, node, true);
    writeU53(view, offset + 4, incarnation);
    view.setUint8(offset + 12, VERDICTS.indexOf(verdict));
    view.setUint32(offset + 13, accuser, true);
    view.setUint16(offset + 17, facts === undefined ? 0 : facts.length + 1, true);
    offset += CLAIM_BYTES;
    if (facts === undefined) continue;
    bytes.set(facts, offset);
    offset += facts.length;
  }
  return bytes;
}

/** Undefined when the bytes are no message of this format. Facts are copied. */
export function decodeMessage(bytes: Uint8Array): GossipMessage | undefined {
  if (bytes.length < HEAD_BYTES || bytes[0] !== FORMAT || !KINDS.has(bytes[1])) return undefined;
  const view = toDataView(bytes);
  const claims: Claim[] = [];
  let offset = HEAD_BYTES;
  for (let left = view.getUint16(10, true); left > 0; left--) {
    if (offset + CLAIM_BYTES > bytes.length) return undefined;
    const verdict = VERDICTS[view.getUint8(offset + 12)];
    const node = view.getUint32(offset, true);
    const factsEnd = view.getUint16(offset + 17, true);
    const start = offset + CLAIM_BYTES;
    const end = start + Math.max(0, factsEnd - 1);
    if (verdict === undefined || node === 0 || end > bytes.length || end - start > FACTS_BYTES_MAX)
      return undefined;
    // The upper half has 21 bits, or the number would exceed 53.
    if (view.getUint32(offset + 8, true) >= 2 ** 21) return undefined;
    claims.push({
      node: node as NodeId,
      incarnation: readU53(view, offset + 4),
      verdict,
      accuser: view.getUint32(offset + 13, true) as NodeId | 0,
      facts: factsEnd === 0 ? undefined : bytes.slice(start, end),
    });
    offset = end;
  }
  if (offset !== bytes.length) return undefined;
  return {
    kind: bytes[1] as MessageKind,
    sequence: view.getUint32(2, true),
    subject: view.getUint32(6, true) as NodeId | 0,
    claims,
  };
}
