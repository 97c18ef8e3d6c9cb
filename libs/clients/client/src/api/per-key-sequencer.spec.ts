import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import type { Operation, OpResult, OpSink, Ticket, Transport } from '@holdfast/transport';
import { Consistency, HoldfastError, OpKind } from '@holdfast/wire';
import { beforeEach, expect, it } from 'vitest';
import { get, put } from '../../testing/ops.ts';
import { VirtualClock } from '../../testing/virtual-clock.ts';
import { PerKeySequencer } from './per-key-sequencer.ts';

/** Holds what is submitted until the test ends it. */
class HeldTransport implements Pick<Transport, 'submit' | 'cancel' | 'clock' | 'deadlineMs'> {
  readonly clock = new VirtualClock();
  readonly deadlineMs = 5000;
  readonly sent: { readonly operation: Operation; readonly sink: OpSink }[] = [];

  submit(operation: Operation, sink: OpSink): Ticket {
    this.sent.push({ operation, sink });
    return { serial: this.sent.length - 1 };
  }

  cancel(_ticket: Ticket, serial: number): void {
    this.fail(serial, 'HF_CANCELLED');
  }

  end(index: number, revision = 1): void {
    this.sent[index].sink.done({ revision } as OpResult, 0);
  }

  fail(index: number, ...error: ConstructorParameters<typeof HoldfastError>): void {
    this.sent[index].sink.failed(new HoldfastError(...error), 0);
  }

  get keys(): readonly string[] {
    return this.sent.map(({ operation: { key } }) => new TextDecoder().decode(key));
  }
}

let transport: HeldTransport;
let order: PerKeySequencer;
let told: string[];
const sink: OpSink = {
  done: (_result, tag) => void told.push(`${tag} done`),
  failed: ({ code, outcome }, tag) => void told.push(`${tag} ${code} ${outcome}`),
};
beforeEach(() => {
  transport = new HeldTransport();
  order = new PerKeySequencer(transport);
  told = [];
});
const submit = (...operations: readonly Operation[]): readonly Ticket[] =>
  operations.map((operation, tag) => order.submit(operation, sink, tag));

it('sends what is on one key one by one, and all else at once', () => {
  submit(put('a'), get('a'), put('b'), put('a', { keyspace: 'other' }), get('a'));
  expect(transport.keys).toEqual(['a', 'b', 'a']);
  transport.end(0);
  expect(transport.sent).toHaveLength(4);
  transport.end(3);
  transport.end(4);
  expect(told).toEqual(['0 done', '1 done', '4 done']);
  // Nothing is under way on the key any more.
  submit(get('a'));
  expect(transport.sent).toHaveLength(6);
});

it('goes on behind a refusal, and sends no write behind one that may still happen', () => {
  submit(put('a'), put('a'), get('a'), put('a'));
  transport.fail(0, 'HF_PRECONDITION_FAILED', { outcome: 'not_applied' });
  transport.fail(1, 'HF_TIMEOUT', { outcome: 'unknown' });
  expect(transport.sent.at(-1)?.operation.kind).toBe(OpKind.get);
  transport.end(2);
  expect(told).toEqual([
    '0 HF_PRECONDITION_FAILED not_applied',
    '1 HF_TIMEOUT unknown',
    '2 done',
    '3 HF_CANCELLED not_applied',
  ]);
});

it(
  'gives each what is left of its time, and ends those that have none, however many',
  FULL_SCALE_ONLY,
  async () => {
    submit(
      put('a'),
      put('a', { deadlineMs: 400 }),
      ...Array.from({ length: 50_000 }, () => put('a', { deadlineMs: 100 })),
    );
    await transport.clock.run(300);
    transport.end(0);
    expect(transport.sent[1].operation.deadlineMs).toBe(100);
    transport.end(1);
    expect(told.slice(2)).toHaveLength(50_000);
    expect(new Set(told.slice(2).map((text) => text.replace(/^\d+ /, '')))).toEqual(
      new Set(['HF_DEADLINE_EXCEEDED not_applied']),
    );
  },
);

it('has weaker reads see what those before them did', () => {
  const weak = { consistency: Consistency.eventual, minRevision: 3 };
  submit(
    put('a'),
    get('a', weak),
    get('a', { ...weak, revision: 2 }),
    get('a', { ...weak, minRevision: 99 }),
  );
  transport.end(0, 7);
  expect(transport.sent[1].operation.minRevision).toBe(7);
  transport.end(1, 8);
  expect(transport.sent[2].operation.minRevision).toBe(3);
  transport.end(2, 2);
  expect(transport.sent[3].operation.minRevision).toBe(99);
});

it('can give up each, whether it has been sent or waits', () => {
  const [first, second] = submit(put('a'), put('a'), put('a'));
  order.cancel(second, 0, undefined);
  expect(told).toEqual(['1 HF_CANCELLED not_applied']);
  order.cancel(first, 0, undefined);
  expect(told).toEqual([
    '1 HF_CANCELLED not_applied',
    '0 HF_CANCELLED unknown',
    '2 HF_CANCELLED not_applied',
  ]);
  expect(transport.sent).toHaveLength(1);
});
