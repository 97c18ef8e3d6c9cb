import { Prng } from '@holdfast/io';
import type { Operation, OpSink } from '@holdfast/transport';
import { decodeSequencedKey, SESSION_WRITES_MAX } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { get, put } from '../../../testing/ops.ts';
import { VirtualClock } from '../../../testing/virtual-clock.ts';
import { BRIEF_CALL_MS_MAX } from '../../base/limits.ts';
import type { PendingOp } from './pending-op.ts';
import { PendingOps } from './pending-ops.ts';

const sink: OpSink = { done: () => undefined, failed: () => undefined };
const getPosition = (op: PendingOp) => decodeSequencedKey(op.idempotencyKey);

function start() {
  const options = { clock: new VirtualClock(), random: new Prng(1), hasSessions: true };
  const pending = new PendingOps(
    options,
    { send: () => undefined, release: (op) => pending.release(op) },
    () => undefined,
  );
  const begin = (operation: Operation = put('a'), deadlineMs = 1000): PendingOp => {
    const op = pending.begin(operation, 0, deadlineMs, 0);
    op.start(undefined, sink);
    return op;
  };
  const end = (op: PendingOp): void => op.abandon(false, undefined);
  return { end, begin };
}

it('the watermark stays at the oldest write that has not ended', () => {
  const { end, begin } = start();
  const [first, second, third] = [begin(), begin(), begin()];
  end(second);
  expect(getPosition(begin())).toMatchObject({ sequence: 3, watermark: 0 });
  end(first);
  expect(getPosition(begin())).toMatchObject({ sequence: 4, watermark: 2 });
  expect(getPosition(third)).toMatchObject({ sequence: 2, watermark: 0 });
});

it('one session serves any number of writes, unless one of them stays behind', () => {
  const { end, begin } = start();
  const write = (count: number): void => {
    for (let i = 0; i < count; i++) end(begin());
  };
  const first = begin();
  const { session } = getPosition(first)!;
  end(first);
  write(3 * SESSION_WRITES_MAX);
  expect(getPosition(begin())).toMatchObject({ session });
  write(SESSION_WRITES_MAX - 2);
  expect(getPosition(begin())).toMatchObject({ session, sequence: 4 * SESSION_WRITES_MAX });
  const next = getPosition(begin());
  expect(next).toMatchObject({ sequence: 0, watermark: 0 });
  expect(next?.session).not.toEqual(session);
});

it('reads, long calls and writes with a key of their caller are not part of a session', () => {
  const { begin } = start();
  const idempotencyKey = Uint8Array.of(7);
  expect(begin(get('a')).idempotencyKey).toHaveLength(0);
  expect(begin(put('a'), BRIEF_CALL_MS_MAX + 1).idempotencyKey).toHaveLength(0);
  expect(begin(put('a', { idempotencyKey })).idempotencyKey).toEqual(idempotencyKey);
});
