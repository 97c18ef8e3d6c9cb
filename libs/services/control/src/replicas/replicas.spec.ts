import { type KeyspaceId, keyText, type NodeId, utf8 } from '@holdfast/io';
import type { Operation, OpResult, OpSink, Transport } from '@holdfast/transport';
import { encodeCompactionStatus } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { Replicas } from './replicas.ts';

it('a compaction ends when it has ended in every range', async () => {
  const asked: string[] = [];
  const borders = new Map([
    ['', 'g'],
    ['g', 'p'],
  ]);
  let isBusy = true;
  const transport = {
    submit({ key }: Operation, sink: OpSink, tag: number): undefined {
      const start = keyText(key);
      asked.push(start);
      const next = borders.get(start);
      const resumeKey = next === undefined ? undefined : utf8(next);
      const value = encodeCompactionStatus(start !== 'g' || !isBusy);
      queueMicrotask(() => sink.done({ value, resumeKey } as unknown as OpResult, tag));
    },
  } as unknown as Transport;
  const compact = (): Promise<boolean> =>
    new Replicas(transport).compact(1 as KeyspaceId, 1 as NodeId, 'a test');
  expect(await compact()).toBe(false);
  isBusy = false;
  expect(await compact()).toBe(true);
  expect(asked).toEqual(['', 'g', '', 'g', 'p']);
});
