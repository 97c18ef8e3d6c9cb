import { concatBytes, type KeyspaceId, neverBuggify, pureKernels, type RangeId, utf8 } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import {
  Consistency,
  DataRequestBuilder,
  encodeRestoredRowsHeader,
  DataResponseBuilder,
  DataResponseReader,
  encodeTransaction,
  type Frame,
  FrameDecoder,
  OpKind,
  StoredRowsBuilder,
  TTL_MS_MAX,
} from '@holdfast/wire';
import { expect, it } from 'vitest';
import { SetClock } from '../../../testing/set-clock.ts';
import { CommandBuilder } from '../../log/commands/command-builder.ts';
import type { Replica } from '../../range/replica.ts';
import { RangeLocks } from '../../range/state/transactions/range-locks.ts';
import { HybridClock } from '../../base/time/hybrid-clock.ts';
import { NodeTime } from '../../base/time/node-time.ts';
import { DataCall } from '../../base/peers/data-call.ts';
import { DEFAULT_SETTINGS } from '../../base/settings.ts';
import { WriteExecutor } from './write-executor.ts';
import { CallWriteWaiter } from './write-waiter.ts';
import { COMMAND_VERSION_MAX } from '../../base/format-version.ts';

const [range, keyspace] = [2 as RangeId, 1 as KeyspaceId];
const [key, value, contentType] = [utf8('k'), utf8('1'), utf8('')];

const NO_LIMITS = {
  hasLimits: false,
  findFull: () => undefined,
  findRecovering: () => undefined,
  getLimits: () => undefined,
  current: () => Promise.resolve(true),
  keyspaceName: () => undefined,
};

function frameOf(bytes: Uint8Array): Frame {
  const frames: Frame[] = [];
  new FrameDecoder(pureKernels).push(bytes, (frame) => frames.push(frame));
  return frames[0];
}

/** The result of a write that the client has not checked itself. */
function write(fill: (batch: DataRequestBuilder) => void): string {
  return begin(fill)();
}

/** Returns a function that reports the result so far. */
function begin(fill: (batch: DataRequestBuilder) => void, keyspaces = NO_LIMITS): () => string {
  let heard = 'taken';
  const batch = new DataRequestBuilder();
  fill(batch);
  const head = { deadlineMs: 5000, consistency: Consistency.strong, maxStalenessMs: 0, minRevision: 0 };
  const none = (): void => undefined;
  const call = new DataCall(
    {
      kernels: pureKernels,
      clockMark: () => 1,
      answered: none,
      finished: none,
      refused: () => undefined,
      answerFailed: none,
      takeAnswers: () => new DataResponseBuilder(),
      giveBackAnswers: none,
    },
    {
      open: true,
      bytesQueued: 0,
      reply: (bytes: Uint8Array) => {
        heard = DataResponseReader.read(frameOf(bytes).payload, 1).error(0).code;
      },
    },
    frameOf(batch.toFrame(pureKernels, 7, 1, head)),
  );
  const builder = new CommandBuilder();
  const descriptor = { start: new Uint8Array(0), end: Uint8Array.of(0xff), indexes: [] };
  const locks = new RangeLocks();
  const admission = { costs: { isEmpty: true, concerns: () => false }, hold: () => undefined };
  const replica = {
    isLeader: true,
    descriptor,
    locks,
    reservations: { isEmpty: true },
    admission,
    proposals: { version: COMMAND_VERSION_MAX },
    mutation: () => builder,
  } as unknown as Replica;
  const time = new NodeTime(new SetClock());
  const context = {
    kernels: pureKernels,
    buggify: neverBuggify,
    settings: DEFAULT_SETTINGS,
    clock: new SetClock(),
    time,
    hybridClock: new HybridClock(time),
    tree: { writable: () => undefined } as unknown as Tree,
  };
  const ranges = { get: () => undefined, wake: none };
  const transactions = { begin: none };
  const requests = {
    splits: { request: none },
    merges: { request: none },
    decisions: { recordSplit: none, recordMerge: none },
  };
  const diskSpace = { hasSpaceFor: () => true, admits: () => true, admitsDeletion: () => true };
  const writes = new WriteExecutor(context, ranges, diskSpace, keyspaces, transactions, requests);
  writes.execute({ call, op: 0, replica, waiter: new CallWriteWaiter(call, neverBuggify, none) });
  return () => {
    call.flush();
    return heard;
  };
}

it.each([
  [TTL_MS_MAX, 'taken'],
  [TTL_MS_MAX + 1, 'HF_BAD_REQUEST'],
  [Number.MAX_SAFE_INTEGER, 'HF_BAD_REQUEST'],
])('the node itself holds a time to live of %i ms against the limit, in every write', (ttlMs, expected) => {
  const step = { kind: OpKind.put, keyspace, key, value, contentType, ttlMs };
  const transaction = encodeTransaction({ checks: [], success: [], failure: [step] });
  expect(write((batch) => batch.put(range, keyspace, key, value, { ttlMs }))).toBe(expected);
  expect(write((batch) => batch.increment(range, keyspace, key, 1, { ttlMs }))).toBe(expected);
  expect(write((batch) => batch.write(OpKind.transaction, range, keyspace, key, transaction, {}))).toBe(
    expected,
  );
});

it('takes rows of a backup', () => {
  const rows = new StoredRowsBuilder();
  rows.add(key, Uint8Array.of(0, 0, 1), 7);
  const restored = concatBytes([encodeRestoredRowsHeader(0), rows.bytes]);
  const fill = (batch: DataRequestBuilder): void =>
    void batch.write(OpKind.restoreRows, range, keyspace, key, restored, {});
  expect(write(fill)).toBe('taken');
});

it.each([
  [true, 'taken'],
  [false, 'HF_UNAVAILABLE'],
])(
  'accepts a write that its client finds too large only if the catalog is current: %s',
  async (isCurrent, expected) => {
    const current = Promise.resolve(isCurrent);
    const fill = (batch: DataRequestBuilder): void =>
      void batch.put(range, keyspace, key, value, { exceedsLimits: true });
    const result = begin(fill, { ...NO_LIMITS, current: () => current });
    await current;
    expect(result()).toBe(expected);
  },
);
