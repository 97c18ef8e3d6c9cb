import { expect, it } from 'vitest';
import { LargeReads } from './large-reads.ts';

const KIB = 1024;

function world() {
  const deferred: (() => void)[] = [];
  const reads = new LargeReads({
    schedule: (_delayMs, task) => {
      deferred.push(task);
      return () => undefined;
    },
  });
  const served: string[] = [];
  const portOf = (name: string) => ({
    name,
    open: true,
    bytesQueued: 0,
    reply: () => undefined,
  });
  const ask = (port: ReturnType<typeof portOf>, bytes = 1024 * KIB): void => {
    const read = (): void => void served.push(port.name);
    if (reads.mayRead(port, bytes, read)) read();
  };
  const turn = (): number => {
    const before = served.length;
    for (const task of deferred.splice(0)) task();
    return served.length - before;
  };
  return { reads, portOf, ask, turn, served, deferred };
}

it('a request for many large values gets 256 KiB per turn', () => {
  const { portOf, ask, turn, served } = world();
  const port = portOf('a');
  for (let i = 0; i < 12; i++) ask(port, 128 * KIB);
  expect(served).toHaveLength(2);
  expect([turn(), turn(), turn(), turn(), turn(), turn()]).toEqual([2, 2, 2, 2, 2, 0]);
});

it('a connection that does not accept its responses gets no more of them, and holds up no other', () => {
  const { portOf, ask, turn, served, deferred } = world();
  const [stalled, other] = [portOf('stalled'), portOf('other')];
  stalled.bytesQueued = 512 * KIB;
  ask(stalled);
  ask(stalled);
  ask(other);
  turn();
  turn();
  expect(served).toEqual(['other']);
  stalled.bytesQueued = 0;
  turn();
  turn();
  expect(served).toEqual(['other', 'stalled', 'stalled']);
  turn();
  expect(deferred).toHaveLength(0);
});

it('connections take turns', () => {
  const { portOf, ask, turn, served } = world();
  const [a, b] = [portOf('a'), portOf('b')];
  for (let i = 0; i < 3; i++) ask(a);
  ask(b);
  for (let i = 0; i < 4; i++) turn();
  expect(served).toEqual(['a', 'a', 'b', 'a']);
});

it('a scan that has turned out to be large makes the next ones ask for their turn', () => {
  const { reads, portOf, turn } = world();
  const port = portOf('a');
  expect(reads.isBusy(port)).toBe(false);
  reads.count(1024 * KIB);
  expect(reads.isBusy(port)).toBe(true);
  turn();
  expect(reads.isBusy(port)).toBe(false);
});
