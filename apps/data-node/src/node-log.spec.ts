import { nodeId } from '@holdfast/io';
import type { WorkerCompactor } from '@holdfast/lsm-node';
import type { Logger } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import { expect, it, onTestFinished, vi } from 'vitest';
import { NodeCounts } from './metrics/node-counts.ts';
import { logNode } from './node-log.ts';

it('counts every rejected connection, and logs equal ones once a minute', () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const lines: object[] = [];
  const log = { warn: (fields: object) => void lines.push(fields) } as unknown as Logger;
  const counts = new NodeCounts({} as WorkerCompactor);
  const observer = logNode(log, () => undefined, counts, new Map(), false);
  const reject = (remoteAddress: string): void =>
    observer.disconnected?.(
      remoteAddress,
      0,
      new HoldfastError('HF_UNAUTHENTICATED', { detail: 'no token' }),
    );
  for (let second = 0; second <= 60; second++) {
    // Each attempt has another port.
    reject(`10.0.0.1:${40_000 + second}`);
    if (second === 5) reject('10.0.0.2:40000');
    vi.advanceTimersByTime(1000);
  }
  expect(lines).toMatchObject([
    { remoteAddress: '10.0.0.1:40000', omitted: 0 },
    { remoteAddress: '10.0.0.2:40000', omitted: 0 },
    { remoteAddress: '10.0.0.1:40060', omitted: 59 },
  ]);
  expect([...counts.refused]).toEqual([['HF_UNAUTHENTICATED', 62]]);
});

it.each([
  [true, 'node 2 is not a member', 'info'],
  [false, 'node 2 is not a member', 'error'],
  [true, 'node 2 is running at 10.0.0.2:7711, so this process has a copy of its data directory', 'error'],
])('with joins=%s, logs the rejection "%s" as %s', (joins, detail, level) => {
  const log = { info: () => levels.push('info'), error: () => levels.push('error') } as unknown as Logger;
  const levels: string[] = [];
  const observer = logNode(log, () => undefined, new NodeCounts({} as WorkerCompactor), new Map(), joins);
  observer.refusedBy?.(nodeId(1), 'HF_WRONG_NODE', detail);
  expect(levels).toEqual([level]);
});
