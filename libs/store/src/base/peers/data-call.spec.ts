import { type KeyspaceId, pureKernels, type RangeId, utf8 } from '@holdfast/io';
import {
  Consistency,
  DataRequestBuilder,
  DataResponseBuilder,
  DataResponseReader,
  type Frame,
  FrameDecoder,
  readError,
} from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';
import { type CallHost, DataCall, OpWait } from './data-call.ts';
import { Share, WorkShares } from './work-shares.ts';

const kernels = pureKernels;
const [range, keyspace] = [2 as RangeId, 1 as KeyspaceId];
const HEAD = { deadlineMs: 5000, consistency: Consistency.strong, maxStalenessMs: 0, minRevision: 0 };
const [READ, WRITE, LONG_DEADLINE] = [0, 1, 2];

function framesOf(bytes: Uint8Array): readonly Frame[] {
  const frames: Frame[] = [];
  new FrameDecoder(kernels).push(bytes, (frame) => frames.push(frame));
  return frames;
}

const TOO_SHORT = '0 HF_TIMEOUT not_applied the deadline was too short for the read';

describe('a batch whose operations have deadlines of their own', () => {
  let open: boolean;
  let answers: string[];
  let finished: number;
  let call: DataCall;

  beforeEach(() => {
    open = true;
    answers = [];
    finished = 0;
    const host: CallHost = {
      kernels,
      clockMark: () => 1,
      answered: () => undefined,
      finished: () => finished++,
      refused: () => undefined,
      answerFailed: (_step, thrown) => expect.fail(String(thrown)),
      takeAnswers: () => new DataResponseBuilder(),
      giveBackAnswers: () => undefined,
    };
    const port = {
      get open() {
        return open;
      },
      bytesQueued: 0,
      reply(bytes: Uint8Array) {
        const reader = DataResponseReader.read(framesOf(bytes)[0].payload, 3);
        for (let i = 0; i < reader.count; i++) {
          const { code, outcome, detail = '' } = reader.error(i);
          answers.push(`${reader.opIndex(i)} ${code} ${outcome} ${detail}`.trim());
        }
      },
    };
    const batch = new DataRequestBuilder();
    batch.get(range, keyspace, utf8('k'), 0, 40);
    batch.put(range, keyspace, utf8('k'), utf8('v'), { deadlineMs: 50 });
    batch.get(range, keyspace, utf8('k'), 0, 5000);
    const [frame] = framesOf(batch.toFrame(kernels, 7, 1, HEAD));
    call = new DataCall(host, port, frame);
    call.sinceMs = 1000;
  });

  it('rejects each of them at its own deadline, and returns the next one', () => {
    expect(call.expire(39)).toBe(40);
    expect(call.expire(40)).toBe(50);
    expect(call.expire(60)).toBe(5000);
    call.flush();
    expect(answers).toEqual([TOO_SHORT, '1 HF_TIMEOUT unknown']);
    expect(finished).toBe(0);
    expect(call.expire(5000)).toBe(Number.POSITIVE_INFINITY);
    expect(finished).toBe(1);
    call.flush();
    expect(answers.at(-1)).toBe('2 HF_NO_QUORUM not_applied');
  });

  it('reports a write that was still queued as not applied', () => {
    call.share = new Share('a tenant', 0);
    call.expire(60);
    call.flush();
    const late = 'HF_OVERLOADED not_applied the deadline passed while the request was queued';
    expect(answers).toEqual([`0 ${late}`, `1 ${late}`]);
  });

  it('reports an unknown outcome for a write that still waits for other nodes', () => {
    const shares = new WorkShares(
      { monotonicMs: () => 0 },
      { begin: () => undefined, computePauseMs: () => 0 },
    );
    shares.add('a tenant', call);
    shares.release(call);
    call.expire(60);
    call.flush();
    expect(answers).toEqual([TOO_SHORT]);
    call.expire(2000);
    call.flush();
    expect(answers[1]).toBe('1 HF_TIMEOUT unknown');
  });

  it('names what an operation has waited for, and that it had no effect', () => {
    call.awaits(READ, OpWait.client);
    call.awaits(WRITE, OpWait.transaction);
    call.awaits(LONG_DEADLINE, OpWait.node);
    call.expire(5000);
    call.flush();
    expect(answers).toEqual([
      '0 HF_OVERLOADED not_applied the client does not read its responses',
      '1 HF_TIMEOUT not_applied a transaction has locked the keys for too long',
      '2 HF_TIMEOUT not_applied the node has not finished the read in time',
    ]);
    call.awaits(READ, OpWait.quorum);
    expect(call.waitsFor(READ)).toBe(false);
  });

  it('does not know the outcome of a write that was proposed after its wait', () => {
    call.awaits(WRITE, OpWait.transaction);
    call.awaits(WRITE, OpWait.quorum);
    call.expire(50);
    call.flush();
    expect(answers).toContain('1 HF_TIMEOUT unknown');
  });

  it('does no work for those that are late, though no tick has checked them', () => {
    expect(call.stillWants(READ, 1039)).toBe(true);
    expect(call.stillWants(READ, 1040)).toBe(false);
    expect(call.stillWants(LONG_DEADLINE, 1040)).toBe(true);
    call.flush();
    expect(answers).toEqual([TOO_SHORT]);
    // The operation has a response, so it gets no second one.
    expect(call.stillWants(READ, 1041)).toBe(false);
    call.flush();
    expect(answers).toHaveLength(1);
  });

  it('does no work for a closed connection, and ends', () => {
    open = false;
    for (const op of [READ, LONG_DEADLINE]) expect(call.stillWants(op, 1001)).toBe(false);
    expect(call.waitsFor(WRITE)).toBe(false);
    call.expire(50);
    call.flush();
    expect([answers, finished]).toEqual([[], 1]);
  });

  it('sends large responses in frames of about half a megabyte, each as soon as it is full', () => {
    const batch = new DataRequestBuilder();
    for (let i = 0; i < 20; i++) batch.get(range, keyspace, utf8(`k${i}`));
    const [frame] = framesOf(batch.toFrame(kernels, 8, 1, HEAD));
    const sent: { readonly bytes: number; readonly ops: number; readonly more: boolean }[] = [];
    const reply = (bytes: Uint8Array): void => {
      const [{ payload, more }] = framesOf(bytes);
      sent.push({ bytes: bytes.length, ops: DataResponseReader.read(payload, 20).count, more });
    };
    const port = { open: true, bytesQueued: 0, reply };
    const host: CallHost = {
      kernels,
      clockMark: () => 1,
      answered: () => undefined,
      finished: () => undefined,
      refused: () => undefined,
      answerFailed: (_step, thrown) => expect.fail(String(thrown)),
      takeAnswers: () => new DataResponseBuilder(),
      giveBackAnswers: () => undefined,
    };
    const large = new DataCall(host, port, frame);
    const stored = { value: new Uint8Array(100_000), contentType: utf8('x/y'), expiresAtMs: 0 };
    for (let op = 0; op < 20; op++) large.found(op, 1, stored, Consistency.strong, 0, 0);
    large.flush();
    expect(sent.map(({ ops }) => ops)).toEqual([5, 5, 5, 5]);
    expect(sent.map(({ more }) => more)).toEqual([true, true, true, false]);
    expect(Math.max(...sent.map(({ bytes }) => bytes))).toBeLessThanOrEqual(512 * 1024);
  });

  it('holds no memory for responses while it waits, and takes none when it has all of them', () => {
    const idle: DataResponseBuilder[] = [new DataResponseBuilder()];
    const frames: number[] = [];
    const host: CallHost = {
      kernels,
      clockMark: () => 1,
      answered: () => undefined,
      finished: () => undefined,
      refused: () => undefined,
      answerFailed: (_step, thrown) => expect.fail(String(thrown)),
      takeAnswers: () => idle.pop() ?? expect.fail('one builder is enough'),
      giveBackAnswers: (answers) => idle.push(answers),
    };
    const port = { open: true, bytesQueued: 0, reply: (bytes: Uint8Array) => frames.push(bytes.length) };
    const batch = new DataRequestBuilder();
    for (const key of ['a', 'b']) batch.get(range, keyspace, utf8(key));
    const [frame] = framesOf(batch.toFrame(kernels, 8, 1, HEAD));
    const [first, second] = [new DataCall(host, port, frame), new DataCall(host, port, frame)];
    const stored = { value: new Uint8Array(500_000), contentType: utf8(''), expiresAtMs: 0 };
    first.refuseAll('HF_NO_QUORUM');
    first.flush();
    second.found(0, 9, stored, Consistency.strong, 0, 0);
    // Late responses of the first call, which its client no longer expects, must not displace those of the second.
    first.found(0, 9, stored, Consistency.strong, 0, 0);
    first.transacted(1, 9, stored.value, 0);
    expect(frames).toHaveLength(1);
    second.flush();
    expect([frames.length, idle.length]).toEqual([2, 1]);
  });

  it('keeps its own bytes in memory, and not what came with them', () => {
    const batch = new DataRequestBuilder();
    batch.get(range, keyspace, utf8('key'));
    const bytes = batch.toFrame(kernels, 8, 1, HEAD);
    const chunk = new Uint8Array(64 * 1024);
    chunk.set(bytes, 1000);
    const [frame] = framesOf(chunk.subarray(1000, 1000 + bytes.length));
    const host = { answered: () => undefined, finished: () => undefined } as unknown as CallHost;
    const waiting = new DataCall(host, { open: true, bytesQueued: 0, reply: () => undefined }, frame);
    expect(waiting.reader.key(0).buffer.byteLength).toBe(chunk.length);
    waiting.retain();
    expect(waiting.reader.key(0)).toEqual(utf8('key'));
    expect(waiting.reader.key(0).buffer.byteLength).toBeLessThan(bytes.length);
  });

  it('ends with an unknown outcome when an exception interrupts its responses', () => {
    const failures: string[] = [];
    const batch = new DataRequestBuilder();
    batch.put(range, keyspace, utf8('k'), utf8('v'), {});
    const [frame] = framesOf(batch.toFrame(kernels, 9, 1, HEAD));
    const told: string[] = [];
    const broken = new DataCall(
      {
        kernels,
        clockMark: () => Number.NaN,
        answered: () => undefined,
        finished: () => finished++,
        refused: () => undefined,
        answerFailed: (step) => failures.push(step),
        takeAnswers: () => new DataResponseBuilder(),
        giveBackAnswers: () => expect.fail('a builder that broke is used again'),
      },
      {
        open: true,
        bytesQueued: 0,
        reply: (bytes) => {
          const [{ requestId, payload }] = framesOf(bytes);
          const { code, outcome } = readError(payload);
          told.push(`${requestId} ${code} ${outcome}`);
        },
      },
      frame,
    );
    broken.written(0, 5, 0);
    expect(() => broken.flush()).toThrow('u53');
    broken.abort('reply', new Error('planted'));
    broken.written(0, 5, 0);
    expect(told).toEqual(['9 HF_INTERNAL unknown']);
    expect([failures, broken.finished, finished]).toEqual([['reply'], true, 1]);
  });

  it('drops the caller of a write whose deadline has passed', () => {
    expect(call.waitsFor(WRITE)).toBe(true);
    call.expire(50);
    expect(call.waitsFor(WRITE)).toBe(false);
  });
});
