import { EMPTY_BYTES, type Kernels, toDataView } from '@holdfast/io';
import { type ErrorCode, errorCode, errorNumber } from './errors.ts';
import { encodeFrame, FrameType } from './frame.ts';
import { TRANSACTION_MESSAGE, TRANSACTION_MESSAGE_SLOT as SLOT } from './generated/layout.ts';
import { ProtocolError } from './holdfast-error.ts';
import { TableTemplate, vectorStart, writeVectorHead } from './table-template.ts';
import { putU53 } from './u53.ts';
import { scalarU16, scalarU32, scalarU53, scalarU8, vectorAt, verifyTable } from './verifier.ts';

/** Numbers are part of the protocol. */
export const TransactionMessageKind = {
  /** Locks the keys of a part. */
  prepare: 1,
  /** Ends the locks of a transaction. */
  resolve: 2,
  /** Asks for the outcome of a transaction. */
  inquire: 3,
  answer: 4,
  /** Locks values of unique indexes for rows. */
  claim: 5,
  /** Asks whether a row has a value of a unique index. */
  holds: 6,
  /** Asks which rows have claimed values. */
  owners: 7,
  /** Removes claims that are void. */
  release: 8,
  /** First round of a read-only transaction: no further write gets its revision or a lower one. */
  fence: 9,
  /** Its second round: evaluates a part at that revision. */
  read: 10,
  /** Reserves what the checks in its content have read. Without content, it ends the reservation of its key. */
  reserve: 11,
} as const;
export type TransactionMessageKind = (typeof TransactionMessageKind)[keyof typeof TransactionMessageKind];

/** A request to the leader of a range that takes part in a transaction, or its answer. Fields: see `node.fbs`. */
export interface TransactionMessage {
  readonly kind: TransactionMessageKind;
  readonly key: Uint8Array;
  readonly lastKey: Uint8Array;
  readonly transaction: Uint8Array;
  readonly anchor: Uint8Array;
  readonly revision: number;
  readonly resolution: number;
  /** Answer: why the request has failed; undefined otherwise. */
  readonly refusal: ErrorCode | undefined;
  readonly deadlineMs: number;
  readonly waits: boolean;
  readonly content: Uint8Array;
}

export const EMPTY_TRANSACTION_MESSAGE: Omit<TransactionMessage, 'kind'> = {
  key: EMPTY_BYTES,
  lastKey: EMPTY_BYTES,
  transaction: EMPTY_BYTES,
  anchor: EMPTY_BYTES,
  revision: 0,
  resolution: 0,
  refusal: undefined,
  deadlineMs: 0,
  waits: false,
  content: EMPTY_BYTES,
};

const TEMPLATE = new TableTemplate(TRANSACTION_MESSAGE);
const VECTORS = ['key', 'lastKey', 'transaction', 'anchor', 'content'] as const;

/** @param requestId the same in a request and its answer */
export function encodeTransactionMessage(
  kernels: Kernels,
  version: number,
  requestId: number,
  message: TransactionMessage,
): Uint8Array {
  const starts: number[] = [];
  let end = TEMPLATE.bytes;
  for (const name of VECTORS) {
    const start = vectorStart(end, 4);
    starts.push(start);
    end = start + 4 + message[name].length;
  }
  return encodeFrame(
    kernels,
    { type: FrameType.transactionMessage, requestId, version },
    {
      byteLength: end,
      writeTo(target, view, offset) {
        TEMPLATE.write(target, offset);
        const at = (slot: number): number => offset + TEMPLATE.position(slot);
        view.setUint8(at(SLOT.kind), message.kind);
        putU53(view, at(SLOT.revision), message.revision);
        view.setUint8(at(SLOT.resolution), message.resolution);
        const status = message.refusal === undefined ? 0 : errorNumber(message.refusal);
        view.setUint16(at(SLOT.status), status, true);
        view.setUint32(at(SLOT.deadlineMs), message.deadlineMs, true);
        view.setUint8(at(SLOT.waits), message.waits ? 1 : 0);
        for (const [i, name] of VECTORS.entries()) {
          const bytes = message[name];
          writeVectorHead(view, offset, TEMPLATE.position(SLOT[name]), starts[i], bytes.length);
          target.set(bytes, offset + starts[i] + 4);
        }
      },
    },
  );
}

/** Its byte fields are views. @throws ProtocolError */
export function readTransactionMessage(payload: Uint8Array): TransactionMessage {
  const view = toDataView(payload);
  const table = verifyTable(view, TRANSACTION_MESSAGE);
  const bytes = (slot: number): Uint8Array => {
    const start = vectorAt(view, table, slot);
    return payload.subarray(start + 4, start + 4 + view.getUint32(start, true));
  };
  const kind = scalarU8(view, table, SLOT.kind);
  if (kind < TransactionMessageKind.prepare || kind > TransactionMessageKind.reserve)
    throw new ProtocolError('malformed', `transaction message of kind ${kind}`);
  const status = scalarU16(view, table, SLOT.status);
  return {
    kind: kind as TransactionMessageKind,
    key: bytes(SLOT.key),
    lastKey: bytes(SLOT.lastKey),
    transaction: bytes(SLOT.transaction),
    anchor: bytes(SLOT.anchor),
    revision: scalarU53(view, table, SLOT.revision),
    resolution: scalarU8(view, table, SLOT.resolution),
    refusal: status === 0 ? undefined : errorCode(status),
    deadlineMs: scalarU32(view, table, SLOT.deadlineMs),
    waits: scalarU8(view, table, SLOT.waits) !== 0,
    content: bytes(SLOT.content),
  };
}
