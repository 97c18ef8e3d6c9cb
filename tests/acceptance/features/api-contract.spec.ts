import { Ajv2020 } from 'ajv/dist/2020.js';
import * as fc from 'fast-check';
import request from 'supertest';
import { type Dispatcher, Pool } from 'undici';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { apiDocument } from '../../../apps/gateway/src/rest/openapi/api-document.ts';
import { WITHOUT_AUTH } from '../../framework/gateway-cluster.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';
import {
  arbitraryNearMiss,
  naughtyText,
  type Schema,
  arbitraryValue,
} from '../../framework/schema-arbitrary.ts';

/** The document against the gateway: whatever is sent, the answer is one that the document describes. */
interface Parameter {
  readonly name: string;
  readonly in: 'path' | 'query' | 'header';
  readonly schema: Schema;
}
interface Described {
  readonly path: string;
  readonly method: string;
  readonly parameters: readonly Parameter[];
  readonly body: Schema | undefined;
  readonly responses: Readonly<
    Record<string, { readonly content?: Readonly<Record<string, { readonly schema: Schema }>> }>
  >;
}

const RUNS = 80;
/** The many routes of leases, locks and queues share their parsing, so each needs fewer. */
const COORDINATION_RUNS = 25;
const COORDINATION = /\/(feeds|leases|locks|elections|queues|schedules|rate-limits|webhooks)/;
/** A deadline that is always met here, in milliseconds. */
const LONG_DEADLINE_MS = 2000;
const document = apiDocument('0.0.0');
const described = Object.entries(document.paths).flatMap(([path, item]) =>
  Object.entries(item).map(([method, operation]): Described => {
    const {
      parameters = [],
      requestBody,
      responses,
    } = operation as {
      parameters?: readonly Parameter[];
      requestBody?: { content: Readonly<Record<string, { schema: Schema }>> };
      responses: Described['responses'];
    };
    const body = requestBody?.content['application/json']?.schema;
    return { path, method, parameters, body: body && inlined(body), responses };
  }),
);
const ajv = new Ajv2020({
  strict: false,
  formats: { binary: true, base64: true, int64: true, 'date-time': true },
  allowUnionTypes: true,
});
ajv.addSchema(document, 'api');

let cluster: InProcessCluster;
let pool: Pool;
beforeAll(async () => {
  cluster = await InProcessCluster.start(WITHOUT_AUTH);
  pool = new Pool(cluster.gatewayUrl, { connections: 8 });
  const made = await request(cluster.gatewayUrl).post('/v1/keyspaces').send({ name: 'fuzzed' });
  expect(made.status).toBe(201);
});
afterAll(async () => {
  await pool.close();
  await cluster[Symbol.asyncDispose]();
});

interface Sent {
  readonly target: string;
  readonly headers: Record<string, string>;
  readonly body: string | undefined;
}

/** Requests that are near what the operation takes. Header fields hold what HTTP allows there. */
function requestOf({ path, method, parameters, body }: Described): fc.Arbitrary<Sent> {
  const values = parameters.map((parameter) => {
    const value = fc.oneof(
      { weight: 4, arbitrary: arbitraryValue(parameter.schema) },
      { weight: 1, arbitrary: naughtyText },
    );
    if (parameter.name === 'name') return fc.oneof(fc.constantFrom('fuzzed', 'short-lived'), naughtyText);
    if (parameter.name === 'keyspace') return fc.oneof(fc.constant('default'), naughtyText);
    return parameter.in === 'path' ? value : fc.option(value, { nil: undefined, freq: 3 });
  });
  const content =
    body === undefined ? fc.constant(undefined) : fc.option(arbitraryNearMiss(body), { freq: 10 });
  const type = fc.oneof({ weight: 9, arbitrary: fc.constant('application/json') }, fc.constant('text/plain'));
  return fc.tuple(fc.tuple(...values), content, type).map(([given, json, contentType]) => {
    const headers: Record<string, string> = {};
    const query: string[] = [];
    let target = path;
    for (const [i, { name, in: place }] of parameters.entries()) {
      const one = given[i];
      if (one === undefined) continue;
      const value = typeof one === 'string' ? one : JSON.stringify(one);
      if (place === 'path') target = target.replace(`{${name}}`, percent(value) || '-');
      else if (place === 'query') query.push(`${name}=${percent(value)}`);
      else headers[name] = value.replaceAll(/[^\x20-\x7e]/g, '').slice(0, 1000);
    }
    const payload = ['get', 'head', 'delete'].includes(method) || json === undefined ? undefined : json;
    if (payload !== undefined) headers['content-type'] = contentType;
    return {
      target: withShortWait(query.length === 0 ? target : `${target}?${query.join('&')}`),
      headers,
      body: payload === undefined ? undefined : withShortWait(JSON.stringify(payload)),
    };
  });
}

/** A long poll would last for minutes. */
function withShortWait(text: string): string {
  return text.replaceAll(/(wait_ms(?:=|":))\d+/g, (_, name: string) => `${name}1`);
}

function percent(text: string): string {
  return text.isWellFormed() ? encodeURIComponent(text) : '%ED%A0%80';
}

describe.each(described)('$method $path', (operation) => {
  it('responds to every request as documented', async () => {
    await fc.assert(
      fc.property(requestOf(operation), async ({ target, headers, body }) => {
        const method = operation.method.toUpperCase() as Dispatcher.HttpMethod;
        const answer = await pool.request({ method, path: target, headers, body });
        const { statusCode: status } = answer;
        // A stream of events has no end to wait for.
        const endless = answer.headers['content-type'] === 'text/event-stream';
        if (endless) answer.body.on('error', () => undefined).destroy();
        const text = endless ? '' : await answer.body.text();
        const context = `${method} ${target} ${JSON.stringify(headers)} ${body} -> ${status} ${text.slice(0, 300)}`;
        // A deadline of a few milliseconds can pass, and HEAD has no body with the reason.
        const hasty = Number(headers['Holdfast-Deadline-Ms'] ?? LONG_DEADLINE_MS) < LONG_DEADLINE_MS;
        const late =
          hasty && status === 503 && (method === 'HEAD' || /HF_(TIMEOUT|DEADLINE_EXCEEDED)/.test(text));
        expect(status < 500 || status === 501 || late, context).toBe(true);
        const response = operation.responses[status];
        expect(response, context).toBeDefined();
        if (method === 'HEAD' || status === 304) return;
        const type = String(answer.headers['content-type']).split(';')[0];
        const schema = (response.content?.[type] ?? response.content?.['application/octet-stream'])?.schema;
        expect(schema, context).toBeDefined();
        if (!type.endsWith('json') || schema === undefined || Object.keys(schema).length === 0) return;
        // OpenAPI 3.1 cannot declare the schema of each line.
        const hasLines = operation.path === '/v1/pipeline' && status === 200;
        const validate = ajv.compile(
          absolute(hasLines ? { $ref: '#/components/schemas/PipelinedResponse' } : schema),
        );
        for (const json of hasLines ? text.trimEnd().split('\n') : [text])
          expect(validate(JSON.parse(json)), `${context} ${JSON.stringify(validate.errors)}`).toBe(true);
      }),
      { numRuns: COORDINATION.test(operation.path) ? COORDINATION_RUNS : RUNS, endOnFailure: true },
    );
  });
});

/** The schema with its references resolved. Those of request bodies have no cycles. */
function inlined(schema: object): Schema {
  return JSON.parse(JSON.stringify(schema), (_, value: Schema | null) =>
    value?.$ref === undefined ? value : inlined(document.components.schemas[value.$ref.replace(/.*\//, '')]),
  ) as Schema;
}

/** References of the document, from outside of it. */
function absolute(schema: Schema): object {
  return JSON.parse(JSON.stringify(schema).replaceAll('"#/', '"api#/')) as object;
}

describe('the document', () => {
  it('is what the gateway serves, and has a page', async () => {
    const http = request(cluster.gatewayUrl);
    const served = (await http.get('/openapi.json').expect(200)).body as typeof document;
    expect(Object.keys(served.paths)).toEqual(Object.keys(document.paths));
    expect(served.openapi).toBe('3.1.0');
    const page = await http.get('/docs').expect(200);
    expect(page.text).toContain('swagger');
  });

  it('describes what happens to a key from its first write to its last', async () => {
    const http = request(cluster.gatewayUrl);
    // The random requests can have left a schema on the other keyspaces.
    await http.post('/v1/keyspaces').send({ name: 'contract' }).expect(201);
    const key = '/v1/keyspaces/contract/keys/contract';
    const put = await http.put(key).send({ a: 1 }).expect(200).expect('content-type', /json/);
    const etag = put.headers['etag'];
    await http.get(key).expect(200, { a: 1 }).expect('etag', etag);
    await http.head(key).expect(200).expect('etag', etag);
    await http.get(key).set('if-none-match', etag).expect(304);
    await http.put(key).set('if-match', '"1"').send('2').expect(412);
    await http.put(key).set('if-match', etag).send('2').expect(200);
    await http.delete(key).expect(200);
    await http.get(key).expect(404).expect('content-type', 'application/problem+json');
  });
});
