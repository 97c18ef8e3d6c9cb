import { IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { beforeEach, expect, it } from 'vitest';
import { SyntheticCluster } from '../../testing/synthetic-cluster.ts';
import { Collector } from './collector.ts';
import { ConsoleStreams } from './console-stream.ts';

/** The response to a page that never reads: without a connection, nothing leaves. */
class Unread extends ServerResponse {
  readonly events: string[] = [];
  readonly errors: Error[] = [];

  constructor() {
    super(new IncomingMessage(new Socket()));
    this.on('error', (error) => this.errors.push(error));
  }

  override write(text: string): boolean {
    this.events.push(text);
    return super.write(text);
  }
}

let nowMs: number;
let collector: Collector;
let page: Unread;
beforeEach(() => {
  nowMs = Date.now();
  collector = new Collector(new SyntheticCluster(3, 6), () => nowMs);
  page = new Unread();
  new ConsoleStreams(collector).open(
    () => page,
    { lastMs: 60_000 },
    { mayCluster: () => true, mayRead: () => true },
  );
});

async function poll(times: number): Promise<void> {
  for (let i = 0; i < times; i++) {
    nowMs += 1000;
    await collector.poll();
  }
}

it('drops a page that does not read to the end', async () => {
  await poll(60);
  expect([page.writableEnded, page.destroyed]).toEqual([true, false]);
  await poll(11);
  expect([page.destroyed, page.errors]).toEqual([true, []]);
});

it('starts again when the clock has jumped', async () => {
  await poll(2);
  nowMs += 86_400_000;
  page.events.length = 0;
  await poll(1);
  const [history = ''] = page.events.filter((event) => event.startsWith('event: history'));
  expect(history).not.toBe('');
  expect(page.events.join('').length).toBeLessThan(100_000);
});

it('closes the stream of a page that was left', () => {
  const streams = new ConsoleStreams(collector);
  for (let i = 0; i < 100; i++) {
    const gone = new Unread();
    gone.destroy();
    streams.open(() => gone, { lastMs: 60_000 }, { mayCluster: () => true, mayRead: () => true });
    expect(gone.events).toEqual([]);
  }
});
