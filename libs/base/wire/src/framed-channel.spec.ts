import {
  concatBytes,
  type Connection,
  EMPTY_BYTES,
  nodeId,
  pureKernels as kernels,
  utf8,
} from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import type { Acceptor, Initiator } from './channel-owner.ts';
import { encodeError, encodePing } from './control.ts';
import { encodeFrame, FRAME_HEADER_BYTES, type Frame, FrameType } from './frame.ts';
import { FrameDecoder } from './frame-decoder.ts';
import { FramedChannel } from './framed-channel.ts';
import {
  answerHello,
  encodeHello,
  encodeHelloAck,
  type HandshakeSelf,
  type Hello,
  PeerRole,
  refuseHello,
} from './handshake.ts';
import { HoldfastError, ProtocolError } from './holdfast-error.ts';
import { FRAME_BYTES_MAX, HANDSHAKE_FRAME_BYTES_MAX, HANDSHAKE_MS_MAX } from './limits.ts';

const VERSION = 2;
const COMMON = { versionMin: 1, versionMax: VERSION, frameBytesMax: FRAME_BYTES_MAX, agent: '' };
const SELF: HandshakeSelf = { ...COMMON, clusterId: new Uint8Array(16).fill(7), nodeId: nodeId(2) };
const HELLO: Hello = {
  ...COMMON,
  clusterId: EMPTY_BYTES,
  nodeId: 0,
  toNodeId: nodeId(2),
  role: PeerRole.client,
  token: 'secret',
  address: '',
  diskId: 0,
};
const ACK = answerHello(HELLO, SELF);
const REFUSAL = refuseHello(SELF, 'HF_UNAUTHENTICATED', 'no valid token');

const hello = encodeHello(kernels, 1, HELLO);
const ack = encodeHelloAck(kernels, 1, ACK);
const ping = encodePing(kernels, VERSION, 9, utf8('x'));
const data = (requestId: number, bytes = 5, version = VERSION): Uint8Array =>
  encodeFrame(kernels, { type: FrameType.dataRequest, requestId, version }, new Uint8Array(bytes));
const large = data(3, HANDSHAKE_FRAME_BYTES_MAX);

type Side = 'initiator' | 'acceptor';

/** A channel whose connection and owner record everything, in order. */
class End {
  readonly events: string[] = [];
  readonly channel: FramedChannel;
  nowMs = 1;
  hasCapacity = true;

  constructor(side: Side, overrides: Partial<Pick<Initiator, 'frame' | 'pinged' | 'pingFrame'>> = {}) {
    const log = (event: string): void => void this.events.push(event);
    const written = new FrameDecoder(kernels);
    const connection: Connection = {
      remoteAddress: 'peer:1',
      bytesQueued: 0,
      start: (handler) => handler.onOpen(),
      write: (bytes) => {
        written.push(bytes, (frame) => log(`sent ${nameOf(frame)}`));
        return this.hasCapacity;
      },
      pause: () => log('pause'),
      resume: () => log('resume'),
      close: () => log('close'),
      destroy: () => log('destroy'),
    };
    const common: Omit<Acceptor, 'answer'> = {
      accepted: ({ version }, { token }) => log(`accepted ${version} ${token}`),
      frame: (frame) => log(`got ${nameOf(frame)} of ${frame.payload.length}`),
      drained: () => log('drained'),
      onException: (error) =>
        log(`exception ${error instanceof ProtocolError ? error.violation : String(error)}`),
      closed: (reason) => log(`closed ${reason?.message}`),
      ...overrides,
    };
    const owner: Initiator | Acceptor =
      side === 'acceptor'
        ? { ...common, answer: ({ token }) => (token === HELLO.token ? ACK : REFUSAL) }
        : {
            ...common,
            hello: () => HELLO,
            nextRequestId: () => 1,
            rejected: ({ code }, answer) =>
              log(`rejected ${code} ${answer === undefined ? 'without' : 'with'} ack`),
          };
    this.channel = new FramedChannel(
      { kernels, clock: { monotonicMs: () => this.nowMs } },
      connection,
      owner,
    );
    this.channel.start();
  }

  /** Completes the handshake, and forgets its events. */
  open(first: Uint8Array): this {
    this.channel.onData(first);
    this.events.length = 0;
    return this;
  }

  checkAt(nowMs: number): string | undefined {
    this.nowMs = nowMs;
    return this.channel.check()?.message;
  }
}

function nameOf({ type, requestId }: Frame): string {
  return `${Object.entries(FrameType).find(([, number]) => number === type)?.[0]} ${requestId}`;
}

/** The events are the same for the input as one chunk, cut in two at every byte, and byte by byte. */
function expectAtEveryCut(side: Side, frames: readonly Uint8Array[], expected: readonly string[]): void {
  const bytes = concatBytes(frames);
  const eventsOf = (chunks: readonly Uint8Array[]): readonly string[] => {
    const { channel, events } = new End(side);
    // The owner of a broken channel ends the connection.
    for (const chunk of chunks) if (events.at(-1)?.startsWith('exception') !== true) channel.onData(chunk);
    return events;
  };
  for (let cut = 0; cut < bytes.length; cut++) {
    expect(eventsOf([bytes.slice(0, cut), bytes.slice(cut)]), `cut at ${cut}`).toEqual(expected);
  }
  expect(eventsOf(Array.from(bytes, (byte) => Uint8Array.of(byte)))).toEqual(expected);
}

describe.each([
  { side: 'initiator', first: ack, before: ['sent hello 1'], after: [] },
  { side: 'acceptor', first: hello, before: [], after: ['sent helloAck 1'] },
] as const)('FramedChannel as $side', ({ side, first, before, after }) => {
  const opened = [...before, ...after, 'accepted 2 secret'];

  it('shakes hands, passes frames on in order and responds to pings', () => {
    expectAtEveryCut(
      side,
      [first, data(2), ping, data(3, 0)],
      [...opened, 'got dataRequest 2 of 5', 'sent pong 9', 'got dataRequest 3 of 0'],
    );
  });

  it('rejects any other frame before the handshake', () => {
    expectAtEveryCut(side, [ping, first], [...before, 'exception unexpected']);
  });

  it('rejects frames of another version than the negotiated one', () => {
    expectAtEveryCut(side, [first, data(2, 5, 1), data(3)], [...opened, 'exception version']);
  });

  it('passes on the frames before a damaged one, and none after it', () => {
    const damaged = data(3).map((byte, at) => (at === FRAME_HEADER_BYTES ? byte ^ 1 : byte));
    expectAtEveryCut(
      side,
      [first, data(2), damaged, data(4)],
      [...opened, 'got dataRequest 2 of 5', 'exception checksum'],
    );
  });

  it('takes large frames only after the handshake', () => {
    expectAtEveryCut(side, [large.subarray(0, FRAME_HEADER_BYTES)], [...before, 'exception length']);
    const { channel, events } = new End(side);
    channel.onData(concatBytes([first, large]));
    expect(events).toEqual([...opened, `got dataRequest 3 of ${HANDSHAKE_FRAME_BYTES_MAX}`]);
  });

  it('gives up a handshake at its deadline, although bytes arrive', () => {
    const end = new End(side);
    expect(end.checkAt(1 + HANDSHAKE_MS_MAX)).toBeUndefined();
    end.channel.onData(first.subarray(0, 10));
    expect(end.checkAt(2 + HANDSHAKE_MS_MAX)).toBe('no handshake in time');
  });

  it('measures silence when it is watched, from the last byte', () => {
    const end = new End(side).open(first);
    expect(end.checkAt(100_000)).toBeUndefined();
    end.channel.watch({ silenceMsMax: 4000 });
    end.nowMs = 103_000;
    end.channel.onData(ping.subarray(0, 1));
    expect(end.checkAt(107_000)).toBeUndefined();
    expect(end.checkAt(107_001)).toBe('no sign of life for 4001 ms');
    expect(end.events).toEqual([]);
  });

  it('is blocked from a full buffer until it has drained', () => {
    const end = new End(side).open(first);
    end.hasCapacity = false;
    expect(end.channel.write(data(2))).toBe(false);
    expect(end.channel.isBlocked).toBe(true);
    end.channel.onDrain();
    expect(end.channel.isBlocked).toBe(false);
    expect(end.events).toEqual(['sent dataRequest 2', 'drained']);
  });

  it('reports nothing after it was detached, not even the rest of the chunk', () => {
    const end: End = new End(side, { frame: () => end.channel.detach()?.destroy() }).open(first);
    end.channel.onData(concatBytes([data(2), ping]));
    end.channel.onData(ping);
    end.channel.onDrain();
    end.channel.onClose(undefined);
    expect(end.events).toEqual(['destroy']);
  });

  it('reports an exception of its owner, and the end of the connection', () => {
    const frame = (): void => {
      throw new Error('a bug');
    };
    const { channel, events } = new End(side, { frame }).open(first);
    channel.onData(concatBytes([data(2), ping]));
    channel.onClose(new Error('reset'));
    expect(events).toEqual(['exception Error: a bug', 'closed reset']);
    expect(channel.detach()).toBeUndefined();
  });

  it('leaves pings to an owner that responds itself', () => {
    const pings: string[] = [];
    const { channel, events } = new End(side, { pinged: (frame) => void pings.push(nameOf(frame)) }).open(
      first,
    );
    channel.onData(ping);
    expect([pings, events]).toEqual([['ping 9'], []]);
  });
});

describe('FramedChannel', () => {
  it('sends a refusal, closes, ignores further input and names the refusal as the reason', () => {
    const stranger = encodeHello(kernels, 1, { ...HELLO, token: 'guess' });
    expectAtEveryCut('acceptor', [stranger, hello, data(2)], ['sent helloAck 1', 'close']);
    const { channel, events } = new End('acceptor').open(stranger);
    channel.onClose(undefined);
    expect(events).toEqual(['closed HF_UNAUTHENTICATED: no valid token']);
  });

  it.each([
    ['HF_UNAUTHENTICATED with ack', encodeHelloAck(kernels, 1, REFUSAL)],
    ['HF_WRONG_NODE with ack', encodeHelloAck(kernels, 1, { ...ACK, nodeId: nodeId(3) })],
    ['HF_OVERLOADED without ack', encodeError(kernels, 1, 1, new HoldfastError('HF_OVERLOADED'))],
  ])('is rejected by %s, and ignores further input', (reason, answer) => {
    expectAtEveryCut('initiator', [answer, ack, data(2)], ['sent hello 1', `rejected ${reason}`]);
  });

  it('probes a silent peer once, then gives it up', () => {
    const end = new End('initiator').open(ack);
    end.channel.watch({ silenceIdleMs: 2000, pingTimeoutMs: 750 });
    const verdicts = [2000, 2001, 2750, 2751].map((nowMs) => end.checkAt(nowMs));
    expect(verdicts).toEqual([undefined, undefined, undefined, 'no sign of life for 2750 ms']);
    expect(end.events).toEqual(['sent ping 1']);
  });

  it('sends the regular pings of its owner, also while frames arrive', () => {
    const end = new End('initiator', { pingFrame: () => ping, frame: () => undefined }).open(ack);
    end.channel.watch({ pingEveryMs: 1000 });
    const pings = [1001, 1002, 2002, 2003].map((nowMs) => {
      end.nowMs = nowMs;
      end.channel.onData(data(2));
      end.channel.check();
      return end.events.length;
    });
    expect(pings).toEqual([0, 1, 1, 2]);
    expect(end.events).toEqual(['sent ping 9', 'sent ping 9']);
  });
});
