import type { Operation, OpResult, OpSink, Ticket } from '@holdfast/client';
import { HoldfastError, OpKind, VALUE_BYTES_MAX } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { ANSWER_CHARS_MAX } from './batch-reply.ts';
import { BatchWindow } from './batch-window.ts';

const READ = { kind: OpKind.get, keyspace: 'default', key: new Uint8Array(1) };

interface Sent extends Ticket {
  readonly sink: OpSink;
  readonly tag: number;
}

/** The sizes of the windows for a thousand reads of values of this size, their results, and how many were cancelled. */
function read(valueBytes: number, answerBytesMax = ANSWER_CHARS_MAX) {
  const value = new Uint8Array(valueBytes);
  const ended: string[] = [];
  const sent = new Set<Sent>();
  let cancelled = 0;
  const way = {
    submit(_: Operation, sink: OpSink, tag: number): Sent {
      const ticket = { serial: 0, sink, tag };
      sent.add(ticket);
      return ticket;
    },
    cancel(ticket: Ticket): void {
      const { sink, tag } = ticket as Sent;
      cancelled++;
      sent.delete(ticket as Sent);
      sink.failed(new HoldfastError('HF_CANCELLED', { outcome: 'not_applied' }), tag);
    },
  };
  let refusal: HoldfastError | undefined;
  let bytes = 0;
  const batchWindow = new BatchWindow(way, {
    get refusal() {
      return refusal;
    },
    done(_, tag) {
      bytes += valueBytes;
      if (bytes > answerBytesMax) refusal = new HoldfastError('HF_BATCH_TOO_LARGE');
      ended[tag] = refusal?.code ?? 'done';
    },
    failed: ({ code }, tag) => void (ended[tag] = code),
  });
  for (let tag = 0; tag < 1000; tag++) batchWindow.add(READ, tag);
  Array.from(batchWindow.begin());
  const sizes: number[] = [];
  while (sent.size > 0) {
    const wave = [...sent];
    sizes.push(wave.length);
    for (const one of wave) if (sent.delete(one)) one.sink.done({ value } as OpResult, one.tag);
  }
  return { batchWindow: sizes, ended, cancelled };
}

it('sends a thousand reads of small values in two windows', () => {
  const { batchWindow, ended } = read(100);
  expect(batchWindow).toEqual([16, 984]);
  expect(ended).toEqual(Array.from({ length: 1000 }, () => 'done'));
});

it('requests no more large values than fit into the response', () => {
  const { batchWindow, ended } = read(VALUE_BYTES_MAX);
  const asked = batchWindow.reduce((sum, wave) => sum + wave, 0);
  expect(asked).toBeLessThan(40);
  expect(ended.filter((end) => end === 'done')).toHaveLength(ANSWER_CHARS_MAX / VALUE_BYTES_MAX);
  expect(ended.filter((end) => end === 'HF_BATCH_TOO_LARGE')).toHaveLength(984);
});

it('gives up the reads in progress when the response accepts no further value', () => {
  const { batchWindow, ended, cancelled } = read(VALUE_BYTES_MAX, 2 * VALUE_BYTES_MAX);
  expect(batchWindow).toEqual([16]);
  expect(cancelled).toBe(13);
  expect(ended.slice(0, 2)).toEqual(['done', 'done']);
  expect(ended.filter((end) => end === 'HF_BATCH_TOO_LARGE')).toHaveLength(998);
});

it('keeps the order of the batch: a write follows the reads before it', () => {
  const sent: number[] = [];
  const sinks: OpSink[] = [];
  const way = {
    submit: (_: Operation, sink: OpSink, tag: number) => void (sent.push(tag), sinks.push(sink)),
    cancel: () => undefined,
  };
  const batchWindow = new BatchWindow(way, {
    refusal: undefined,
    done: () => undefined,
    failed: () => undefined,
  });
  batchWindow.add({ ...READ, kind: OpKind.put }, 0);
  for (let tag = 1; tag <= 20; tag++) batchWindow.add(READ, tag);
  batchWindow.add({ ...READ, kind: OpKind.put }, 21);
  Array.from(batchWindow.begin());
  expect(sent).toEqual(Array.from({ length: 17 }, (_, i) => i));
  sinks[1].done({ value: new Uint8Array(1) } as OpResult, 1);
  expect(sent).toEqual(Array.from({ length: 22 }, (_, i) => i));
});

it('sends nothing more when the client has left, and gives up what is in progress', () => {
  const sent: number[] = [];
  const ended: string[] = [];
  const cancelled: number[] = [];
  const way = {
    submit: (_: Operation, sink: OpSink, tag: number) => (sent.push(tag), { serial: 0, sink, tag }),
    cancel(ticket: Ticket) {
      const { sink, tag } = ticket as Sent;
      cancelled.push(tag);
      sink.failed(new HoldfastError('HF_CANCELLED', { outcome: 'not_applied' }), tag);
    },
  };
  const batchWindow = new BatchWindow(way, {
    refusal: undefined,
    done: () => undefined,
    failed: ({ code }, tag) => void (ended[tag] = code),
  });
  batchWindow.add({ ...READ, kind: OpKind.put }, 0);
  for (let tag = 1; tag <= 20; tag++) batchWindow.add(READ, tag);
  batchWindow.add({ ...READ, kind: OpKind.put }, 21);
  Array.from(batchWindow.begin());
  Array.from(batchWindow.leave());
  expect([sent.length, cancelled.length]).toEqual([17, 17]);
  expect(ended).toEqual(Array.from({ length: 22 }, () => 'HF_CANCELLED'));
});
