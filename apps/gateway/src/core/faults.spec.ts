import { OpenAccess } from '@holdfast/access';
import type { Operation, OpResult } from '@holdfast/client';
import { revision } from '@holdfast/io';
import { createLogger, MetricsText } from '@holdfast/telemetry';
import { Consistency, HoldfastError, OpKind } from '@holdfast/wire';
import fastify, { type FastifyReply } from 'fastify';
import { describe, expect, it } from 'vitest';
import { HttpRequests, RouteInputs } from '@holdfast/http';
import { SystemClock } from '@holdfast/io-node';
import { addAccessGate } from './access-gate.ts';
import { BatchReply } from '../rest/batch/batch-reply.ts';
import { Faults } from './faults.ts';
import { ReplySink } from './reply-sink.ts';
import { EventStream } from '../rest/watch/event-stream.ts';
import { LongWork } from './exchange/long-work.ts';
import { Exchanges } from './exchange/exchanges.ts';
import { createServices } from '../../test/create-app.ts';
import { Admission } from './admission.ts';

const WRITTEN = { outcome: 'applied', revision: revision(7), replayed: false } as OpResult;

/** The response to a request that `serve` handles, and the number of counted exceptions. */
async function ask(serve: (reply: FastifyReply) => void): Promise<{
  readonly status: number;
  readonly body: string;
  readonly counted: string;
}> {
  const app = fastify();
  const faults = new Faults(createLogger({ app: 'gateway', level: 'silent' }));
  app.decorate('faults', faults);
  const [authenticator, longWork] = [new OpenAccess(), new LongWork()];
  app.decorate('longWork', longWork);
  const exchanges = new Exchanges({
    authenticator,
    accounts: undefined,
    longWork,
    services: createServices(),
  });
  addAccessGate(app, {
    authenticator,
    exchanges,
    admission: new Admission(new SystemClock()),
    requests: new HttpRequests(),
    inputs: new RouteInputs({}),
  });
  app.get('/', { config: { right: { scope: 'token' } } }, (_, reply) => serve(reply));
  const { statusCode: status, body } = await app.inject('/');
  const metrics = new MetricsText();
  faults.addTo(metrics);
  return { status, body, counted: /^holdfast.* [1-9]$/m.exec(metrics.toString())?.[0] ?? '' };
}

/** Returns a response that the test defines. */
class Planted extends ReplySink {
  readonly #answer: (reply: FastifyReply) => void;

  constructor(reply: FastifyReply, answer: (reply: FastifyReply) => void) {
    super(reply);
    this.#answer = answer;
  }

  protected answer(): void {
    this.#answer(this.reply);
  }
}

describe('an exception while a response is built', () => {
  it('fails that request, with the outcome of the operation', async () => {
    const answered = await ask((reply) => {
      const sink = new Planted(reply, () => void new Date(Number.NaN).toISOString());
      sink.done(WRITTEN, 0);
    });
    expect(answered.status).toBe(500);
    expect(JSON.parse(answered.body)).toMatchObject({ code: 'HF_INTERNAL', outcome: 'applied' });
    expect(answered.counted).toBe('holdfast_http_exceptions_total{step="answer"} 1');
  });

  it('is reported although the response bypasses the framework', async () => {
    const answered = await ask((reply) => {
      const sink = new Planted(reply, () => {
        reply.hijack();
        reply.raw.writeHead(200, { 'x-odd': 'a\nb' });
      });
      sink.done(WRITTEN, 0);
    });
    expect(answered.status).toBe(500);
    expect(JSON.parse(answered.body)).toMatchObject({ code: 'HF_INTERNAL', outcome: 'applied' });
  });

  it('ends the connection of a response that was begun', async () => {
    const asked = ask((reply) => {
      const sink = new Planted(reply, () => {
        reply.hijack();
        reply.raw.writeHead(200).write('half');
        throw new Error('planted');
      });
      sink.done(WRITTEN, 0);
    });
    await expect(asked).rejects.toThrow('destroyed');
  });

  it('fails one operation of a batch, and the others have their responses', async () => {
    const operations = [1, 2].map((): Operation => ({
      kind: OpKind.put,
      keyspace: 'default',
      key: new Uint8Array(1),
    }));
    const answered = await ask((reply) => {
      const sink = new BatchReply(reply, operations, Consistency.strong, false);
      const odd = {
        ...WRITTEN,
        get revision(): never {
          throw new Error('planted');
        },
      };
      sink.done(Object.defineProperties({}, Object.getOwnPropertyDescriptors(odd)) as OpResult, 0);
      sink.done(WRITTEN, 1);
    });
    expect(answered.status).toBe(207);
    expect(JSON.parse(answered.body)).toMatchObject({
      results: [
        { status: 500, problem: { outcome: 'applied' } },
        { status: 200, revision: 7 },
      ],
    });
  });
});

it('an exception in a stream of changes ends that stream with an error', async () => {
  const answered = await ask((reply) => {
    const textOf = (): never => {
      throw new Error('planted');
    };
    const stream = new EventStream(reply, 1000, textOf, () => undefined);
    stream.progress(5);
    const record = {
      kind: 1,
      revision: 6,
      key: new Uint8Array(1),
      contentType: new Uint8Array(0),
      value: new Uint8Array(0),
    } as const;
    stream.change({ record, resume: 6 });
    // Later changes are not sent.
    stream.change({ record, resume: 7 });
    stream.ended(new HoldfastError('HF_UNAVAILABLE'));
  });
  expect(answered.body).toContain('event: end\ndata: {"type":"urn:holdfast:error:HF_INTERNAL"');
  expect(answered.body.match(/event: end/g)).toHaveLength(1);
  expect(answered.counted).toBe('holdfast_http_exceptions_total{step="stream"} 1');
});

it('a stream whose first change precedes its first progress mark is sent without an exception', async () => {
  const answered = await ask((reply) => {
    const stream = new EventStream(
      reply,
      1000,
      () => 'event: put\n',
      () => undefined,
    );
    const [key, none] = [new Uint8Array(1), new Uint8Array(0)];
    stream.change({ record: { kind: 1, revision: 6, key, contentType: none, value: none }, resume: 6 });
    stream.progress(6);
    stream.ended(new HoldfastError('HF_UNAVAILABLE'));
  });
  expect(answered.counted).toBe('');
  expect(answered.body.match(/^(retry|event: \w+)/gm)).toEqual([
    'retry',
    'event: put',
    'event: progress',
    'event: end',
  ]);
});
