import { MetricsText } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import fastify from 'fastify';
import { expect, it } from 'vitest';
import { HttpRequests } from './http-requests.ts';
import { replyProblem } from '../problems/problem-reply.ts';

it('counts responses by the pattern of their route, and problems by code and outcome', async () => {
  const app = fastify();
  const requests = new HttpRequests();
  requests.follow(app);
  app.get('/keys/:key', () => 'value');
  app.put('/keys/:key', (_, reply) => replyProblem(reply, new HoldfastError('HF_TIMEOUT')));
  for (const key of ['a', 'b']) await app.inject(`/keys/${key}`);
  await app.inject({ method: 'PUT', url: '/keys/a' });
  await app.inject('/nowhere');
  const metrics = new MetricsText();
  requests.addTo(metrics);
  const samples = metrics.toString().match(/^\w+(_count|_total)\{.*$/gm);
  const count = (method: string, route: string, status: number): string =>
    `http_server_request_duration_seconds_count{http_request_method="${method}",http_route="${route}",http_response_status_code="${status}"}`;
  expect(samples).toEqual([
    `${count('GET', '/keys/:key', 200)} 2`,
    `${count('PUT', '/keys/:key', 503)} 1`,
    `${count('GET', '', 404)} 1`,
    'holdfast_http_problems_total{http_route="/keys/:key",code="HF_TIMEOUT",outcome="unknown"} 1',
  ]);
});
