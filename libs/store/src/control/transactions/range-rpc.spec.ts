import { EMPTY_BYTES, type NodeId, Prng, pureKernels, utf8 } from '@holdfast/io';
import {
  EMPTY_TRANSACTION_MESSAGE,
  encodeTransactionMessage,
  type ErrorCode,
  FrameDecoder,
  type Frame,
  PROTOCOL_VERSION_MAX,
  TransactionMessageKind,
} from '@holdfast/wire';
import { expect, it } from 'vitest';
import { dataKey } from '../../base/tree-keys.ts';
import { RangeRpc } from './range-rpc.ts';

const LEADER = 2 as NodeId;

/** A node that has just started, and the frames that it has sent. */
class Caller {
  readonly sent: Frame[] = [];
  readonly answers: (ErrorCode | 'done')[] = [];
  readonly calls: RangeRpc;

  constructor(seed: number) {
    const context = { kernels: pureKernels, clock: { monotonicMs: () => 0 }, random: new Prng(seed) };
    const decoder = new FrameDecoder(pureKernels);
    decoder.accept(2 ** 20, PROTOCOL_VERSION_MAX);
    const peers = {
      connected: () => true,
      getProtocol: () => PROTOCOL_VERSION_MAX,
      sendFrame: (_: NodeId, encode: (version: number) => Uint8Array) => {
        decoder.push(encode(PROTOCOL_VERSION_MAX), (frame) => this.sent.push({ ...frame }));
        return true;
      },
    };
    const locator = { locate: () => ({ leader: LEADER }) };
    const parts = [context, peers, locator, () => undefined] as unknown as ConstructorParameters<
      typeof RangeRpc
    >;
    this.calls = new RangeRpc(...parts);
  }

  /** Sends a request. @returns its number */
  call(): number {
    const key = dataKey(7, utf8('k'));
    this.calls.call(
      { ...EMPTY_TRANSACTION_MESSAGE, kind: TransactionMessageKind.prepare, key, content: EMPTY_BYTES },
      ({ refusal }) => this.answers.push(refusal ?? 'done'),
    );
    return this.sent.at(-1)!.requestId;
  }

  answered(from: NodeId, requestId: number): void {
    const answer = { ...EMPTY_TRANSACTION_MESSAGE, kind: TransactionMessageKind.answer };
    const decoder = new FrameDecoder(pureKernels);
    decoder.accept(2 ** 20, PROTOCOL_VERSION_MAX);
    const [[, receive]] = this.calls.peerFrames;
    decoder.push(encodeTransactionMessage(pureKernels, PROTOCOL_VERSION_MAX, requestId, answer), (frame) =>
      receive(from, frame),
    );
  }
}

it('takes a response only for its own request, not for one from before a restart or to another node', () => {
  const [before, caller] = [new Caller(1), new Caller(2)];
  const late = before.call();
  const own = caller.call();
  caller.answered(LEADER, late);
  caller.answered(3 as NodeId, own);
  expect(caller.answers).toEqual([]);
  caller.answered(LEADER, own);
  expect(caller.answers).toEqual(['done']);
});
