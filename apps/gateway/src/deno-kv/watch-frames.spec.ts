import { EventEmitter } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { Caller, toGrant, OpenAccess } from '@holdfast/access';
import type { Change, OpResult, WatchSink } from '@holdfast/client';
import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { ScanRowsBuilder, ScanRowsReader } from '@holdfast/wire';
import type { FastifyReply } from 'fastify';
import { expect, it } from 'vitest';
import type { ResponseWriter } from '../core/exchange/response-writer.ts';
import { RequestContext } from '../core/exchange/request-context.ts';
import { HeldBytes } from '../core/exchange/held-bytes.ts';
import { LongWork } from '../core/exchange/long-work.ts';
import { WatchFrames } from './watch-frames.ts';
import { createServices } from '../../test/create-app.ts';

const KEY = utf8('\x02k\0');

/** A response whose reader takes everything at once, unless it `isFull`. */
class Output extends EventEmitter {
  headersSent = false;
  frames = 0;
  isFull = false;

  writeHead(): void {
    this.headersSent = true;
  }

  write(): boolean {
    this.frames++;
    return !this.isFull;
  }

  end(): void {}
}

/** The value of 100,000 bytes has a new revision whenever it is read. */
function watchBy(caller: Caller) {
  let revision = 0;
  const execute = async (): Promise<OpResult> => {
    const rows = new ScanRowsBuilder();
    rows.add(KEY, new Uint8Array(100_000), ++revision, EMPTY_BYTES);
    return { revision, rows: () => new ScanRowsReader(rows.bytes, rows.count) } as unknown as OpResult;
  };
  const sinks: WatchSink[] = [];
  const watch = (_query: unknown, sink: WatchSink) => {
    sinks.push(sink);
    return { taken: () => undefined, cancel: () => undefined };
  };
  const memory = new HeldBytes();
  const output = new Output();
  const reply = { raw: output, hijack: () => undefined, getHeaders: () => ({}) } as unknown as FastifyReply;
  const frames = new WatchFrames(reply, [KEY], {
    keyspace: 'default',
    deadlineMs: 1000,
    isDeno: true,
    longWork: new LongWork(),
    exchange: new RequestContext({} as ResponseWriter, {
      caller,
      accounts: undefined,
      memory,
      services: createServices({ execute, watch }),
    }),
    closed: () => undefined,
  });
  return { frames, memory, output, sinks };
}

it('holds memory for its entries only until they are sent', async () => {
  const { frames, memory, output, sinks } = watchBy(new OpenAccess().authenticate());
  await frames.begin();
  expect([output.frames, memory.total]).toEqual([1, 0]);
  sinks[0].change({} as Change);
  await expect.poll(() => output.frames).toBe(2);
  expect(memory.total).toBe(0);
  frames.end();
});

it('sends the changes that a slow reader has held back as one frame when it reads again', async () => {
  const { frames, output, sinks } = watchBy(new OpenAccess().authenticate());
  output.isFull = true;
  await frames.begin();
  for (let i = 0; i < 2; i++) {
    sinks[0].change({} as Change);
    await setImmediate();
  }
  expect(output.frames).toBe(1);
  output.isFull = false;
  output.emit('drain');
  await expect.poll(() => output.frames, { interval: 1 }).toBe(2);
  frames.end();
});

it('refuses a key that the caller may not read before it sends anything', async () => {
  const grants = [toGrant({ role: 'read', keyspace: 'default', prefix: 'mine/' })];
  const { frames, output } = watchBy(new Caller({ id: 'a', tenant: 'a', grants, limits: {} }));
  await expect(frames.begin()).rejects.toMatchObject({ code: 'HF_FORBIDDEN' });
  expect(output.headersSent).toBe(false);
});
