import { type RangeId, rangeId, utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { RangeLayout } from './range-layout.ts';
import type { Replica } from './replica.ts';

function getReplica(id: number, start: string, end: string, isMember = true): Replica {
  const descriptor = {
    id: rangeId(id),
    start: utf8(start),
    end: utf8(end),
    generation: start === end ? 0 : 1,
  };
  return { id: descriptor.id, descriptor, isMember } as unknown as Replica;
}

it('finds the range of a key, also after a split', () => {
  const replicas = new Map<RangeId, Replica>();
  const layout = new RangeLayout();
  const put = (...added: readonly Replica[]): void => {
    for (const replica of added) replicas.set(replica.id, replica);
    layout.changed(true);
  };
  const find = (key: string): number | undefined => layout.find(replicas, utf8(key))?.id;
  put(getReplica(3, 'm', 'z'), getReplica(1, 'a', 'm'), getReplica(9, '', ''));
  expect(['0', 'a', 'l', 'm', 'zz'].map(find)).toEqual([undefined, 1, 1, 3, undefined]);
  put(getReplica(3, 'm', 'p'), getReplica(4, 'p', 'z'));
  expect(['o', 'p'].map(find)).toEqual([3, 4]);
  // A replica that is about to leave has the keys of another one.
  put(getReplica(5, 'b', 'c', false));
  expect(find('b')).toBe(1);
});
