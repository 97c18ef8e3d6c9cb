import { shareable } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { runPart } from '../../testing/stress-parts.ts';
import { SharedMutex } from './shared-mutex.ts';

describe('SharedMutex', () => {
  it('lets one thread at a time change what is no atomic step', async () => {
    const memory = shareable(new SharedArrayBuffer(16));
    const rounds = 100_000;
    await Promise.all([1, 2, 3].map(() => runPart({ kind: 'mutex', memory, rounds })));
    expect(new Float64Array(memory, 8, 1)[0]).toBe(3 * rounds);
  });

  it('is free again after an exception', () => {
    const mutex = new SharedMutex(shareable(new SharedArrayBuffer(4)));
    const fail = (): never => {
      throw new Error('inside');
    };
    expect(() => mutex.run(fail, 0)).toThrow('inside');
    expect(mutex.run(() => undefined, 0)).toBe(true);
  });

  it('gives up on a lock that is not released in time', () => {
    const memory = shareable(new SharedArrayBuffer(4));
    const mutex = new SharedMutex(memory);
    const inner: boolean[] = [];
    mutex.run(() => inner.push(new SharedMutex(memory).run(() => undefined, 1)), 0);
    expect(inner).toEqual([false]);
    expect(mutex.run(() => undefined, 0)).toBe(true);
  });
});
