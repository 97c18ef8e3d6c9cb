import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { promisify } from 'node:util';
import type { FastifyRequest } from 'fastify';
import { expect, it } from 'vitest';
import { SMALL_BODY_BYTES } from './held-bytes.ts';
import { LongWork } from './long-work.ts';
import { readBodyWith } from './read-body.ts';

it('reads all of a large body although it pauses for other tenants', async () => {
  const longWork = new LongWork();
  for (const tenant of [1, 2]) longWork.arrived(tenant);
  const chunks = ['a', 'b', 'c'].map((letter) => Buffer.alloc(SMALL_BODY_BYTES + 1, letter));
  const expected = chunks.join('');
  let pauses = 0;
  const payload = Readable.from(chunks).on('pause', () => pauses++);
  const request = { headers: {}, routeOptions: {}, server: { longWork } } as FastifyRequest;
  const exchange = { hold: () => undefined, arrived: () => undefined };
  const body = await promisify(readBodyWith)(exchange, request, payload as IncomingMessage);
  expect(body?.toString()).toBe(expected);
  expect(pauses).toBeGreaterThan(0);
});
