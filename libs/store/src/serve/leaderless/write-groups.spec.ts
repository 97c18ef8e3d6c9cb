import { EMPTY_BYTES, type KeyspaceId, nodeId, utf8 } from '@holdfast/io';
import { WriteBatch } from '@holdfast/lsm';
import { LeaderlessKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { encodeStoredValue } from '../../base/stored-value.ts';
import type { LeaderlessKeyspace } from './keyspace-replicas.ts';
import { WriteGroups } from './write-groups.ts';

const MIB = 2 ** 20;

it('large writes of one turn are several messages', async () => {
  const turns: (() => void)[] = [];
  const sent: { readonly bytes: number; readonly done: (answer: Uint8Array) => void }[] = [];
  const requests = {
    canReach: () => true,
    send: (_node: number, kind: LeaderlessKind, _id: number, { length }: Uint8Array, done: () => void) => {
      expect(kind).toBe(LeaderlessKind.write);
      sent.push({ bytes: length, done });
    },
  };
  const context = { clock: { defer: (turn: () => void) => turns.push(turn) }, self: { nodeId: nodeId(1) } };
  const stamps = { reserve: () => undefined };
  const groups = new WriteGroups(context as never, requests as never, {} as never, stamps as never, {
    get: () => undefined,
  });
  const replicas = [1, 2].map((id, place) => ({ node: nodeId(id), place }));
  const write = (_rows: Uint8Array, more: (batch: WriteBatch) => void): Promise<void> => {
    more(new WriteBatch());
    return Promise.resolve();
  };
  const keyspace = { id: 2 as KeyspaceId, replication: { factor: 2, replicas }, versions: { write } };
  const written: number[] = [];
  const call = { written: (op: number) => written.push(op) };
  const stored = encodeStoredValue(EMPTY_BYTES, new Uint8Array(MIB), 0);
  for (let op = 0; op < 20; op++)
    groups.add(keyspace as unknown as LeaderlessKeyspace, utf8(`k${op}`), stored, {
      call: call as never,
      op,
      revision: op + 1,
      needed: 2,
      flags: 0,
    });
  expect(turns).toHaveLength(1);
  for (const turn of turns) turn();
  expect(sent.length).toBeGreaterThan(1);
  for (const { bytes } of sent) expect(bytes).toBeLessThan(6 * MIB);
  await Promise.resolve();
  for (const { done } of sent) done(EMPTY_BYTES);
  expect(written).toEqual(Array.from({ length: 20 }, (_, op) => op));
});
