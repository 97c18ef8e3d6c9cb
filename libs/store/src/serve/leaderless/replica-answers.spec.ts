import { type KeyspaceId, nodeId, pureKernels, utf8 } from '@holdfast/io';
import {
  encodeLeaderlessRequest,
  type Frame,
  FRAME_HEADER_BYTES,
  LeaderlessKind,
  readLeaderlessAnswer,
  StoredRowsBuilder,
  StoredRowsReader,
} from '@holdfast/wire';
import { expect, it } from 'vitest';
import { DELETED } from './interval-deletion.ts';
import { ReplicaAnswers } from './replica-answers.ts';

const ID = 2 as KeyspaceId;

function payloadOf(frame: Uint8Array): Frame {
  return { requestId: 1, payload: frame.subarray(FRAME_HEADER_BYTES) } as Frame;
}

it('the response to a read of large values has the first of them', async () => {
  const frames: Uint8Array[] = [];
  const peers = {
    sendFrame: (_peer: number, encode: (version: number) => Uint8Array) => frames.push(encode(4)) > 0,
  };
  const stored = new Uint8Array(3 * 2 ** 20 - 2048);
  stored.set(DELETED);
  const versions = { isComplete: true, get: () => ({ revision: 7, stored }) };
  const keyspaces = { get: () => ({ id: ID, replication: { replicas: [] }, versions }) };
  const context = { kernels: pureKernels, clock: { monotonicMs: () => 0 } };
  const answers = new ReplicaAnswers(
    context as never,
    peers,
    keyspaces as never,
    {} as never,
    {
      isDamaged: () => false,
    },
    { poll: () => false, isRetired: () => false },
  );
  const asked = new StoredRowsBuilder(64);
  for (const key of ['a', 'b', 'c', 'd', 'e', 'f', 'g']) asked.add(utf8(key), undefined, 0);
  const request = { id: 1, kind: LeaderlessKind.read, keyspace: ID, content: asked.bytes };
  answers.take(nodeId(2), payloadOf(encodeLeaderlessRequest(pureKernels, 4, request)));
  await expect.poll(() => frames, { interval: 1 }).toHaveLength(1);
  const rows = new StoredRowsReader(readLeaderlessAnswer(payloadOf(frames[0]!)).content, true, false);
  const keys: string[] = [];
  while (rows.next()) keys.push(new TextDecoder().decode(rows.key));
  expect(keys).toEqual(['a', 'b']);
});
