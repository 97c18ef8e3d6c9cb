/**
 * The API of DynamoDB beside the REST routes of the same cluster, with 64 clients:
 * `npm run bench -- dynamodb [<seconds>] [--dynalite <program>]`. The requests are signed in advance, so the load generator does the
 * same work for all rows.
 */
import { parseArgs } from 'node:util';
import { Child, freePorts, until } from '@holdfast/launcher';
import { DynamoDbSigner } from '../dynamodb-signer.ts';
import { withCluster } from '../temporary-cluster.ts';
import { describeMachine } from './harness/environment.ts';
import { HttpConnection, httpRequest } from './harness/load/http-connection.ts';

const CLIENTS = 64;
const KEYS = 2000;
const ROUNDS = 3;
const READY_MS = 10_000;
const TEXT = 'x'.repeat(220);
/** Replaced in each request. boto3 does not sign its invocation id either. */
const UNIQUE = '#'.repeat(12);

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { dynalite: { type: 'string' } },
});
const seconds = Number(positionals[0] ?? 4);
let serial = 0;

interface Load {
  readonly url: string;
  readonly requests: readonly Uint8Array[];
}

/** @returns operations per second */
async function measure({ url, requests }: Load, durationMs: number): Promise<number> {
  const { hostname, port } = new URL(url);
  const startMs = performance.now();
  let count = 0;
  const runClient = async (): Promise<void> => {
    const connection = new HttpConnection(hostname, Number(port));
    do {
      const request = Buffer.from(requests[serial++ % requests.length]);
      const at = request.indexOf(UNIQUE);
      if (at >= 0) request.write(String(serial).padStart(UNIQUE.length, '0'), at);
      const [status, body] = await new Promise<[number, Buffer]>((resolve) =>
        connection.send(request, (...response) => resolve(response)),
      );
      if (status >= 300 || status === 0) throw new Error(`${status} ${body.toString()}`);
      count++;
    } while (performance.now() - startMs < durationMs);
    connection.close();
  };
  await Promise.all(Array.from({ length: CLIENTS }, runClient));
  return (1000 * count) / (performance.now() - startMs);
}

const forEachKey = <T>(create: (key: string) => T): T[] =>
  Array.from({ length: KEYS }, (_, i) => create(`k${i}`));

async function prepareTable(url: string, signer: DynamoDbSigner): Promise<Record<string, Load>> {
  const sign = (operation: string, input: object): [Record<string, string>, Buffer<ArrayBuffer>] => {
    const body = Buffer.from(JSON.stringify({ TableName: 'items', ...input }));
    return [signer.sign({ 'x-amz-target': `DynamoDB_20120810.${operation}` }, body), body];
  };
  const toRequest = (operation: string, input: object): Uint8Array => {
    const [headers, body] = sign(operation, input);
    return httpRequest(
      'POST',
      new URL(url).host,
      '/dynamodb',
      { ...headers, 'amz-sdk-invocation-id': UNIQUE },
      body,
    );
  };
  const [headers, body] = sign('CreateTable', {
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    BillingMode: 'PAY_PER_REQUEST',
  });
  await fetch(`${url}/dynamodb`, { method: 'POST', headers, body });
  const update = {
    Key: { id: { S: 'hot' } },
    UpdateExpression: 'ADD n :one',
    ExpressionAttributeValues: { ':one': { N: '1' } },
  };
  return {
    put: {
      url,
      requests: forEachKey((S) =>
        toRequest('PutItem', { Item: { id: { S }, n: { N: '1' }, text: { S: TEXT } } }),
      ),
    },
    get: {
      url,
      requests: forEachKey((S) => toRequest('GetItem', { Key: { id: { S } }, ConsistentRead: true })),
    },
    'hot key': { url, requests: [toRequest('UpdateItem', update)] },
  };
}

function prepareRest(url: string, token: string): Record<string, Load> {
  const toRequest = (method: string, key: string, type = '', body = ''): Uint8Array => {
    const ofWrite = method === 'GET' ? undefined : { 'Content-Type': type, 'Idempotency-Key': UNIQUE };
    const headers = { Authorization: `Bearer ${token}`, ...ofWrite };
    return httpRequest(
      method,
      new URL(url).host,
      `/v1/keyspaces/default/keys/${key}`,
      headers,
      Buffer.from(body),
    );
  };
  const patch = '[{"op":"increment","path":"/n","value":1}]';
  return {
    put: {
      url,
      requests: forEachKey((id) =>
        toRequest('PUT', id, 'application/json', JSON.stringify({ id, n: 1, text: TEXT })),
      ),
    },
    get: { url, requests: forEachKey((id) => toRequest('GET', id)) },
    'hot key': { url, requests: [toRequest('PATCH', 'k0', 'application/json-patch+json', patch)] },
  };
}

console.log(describeMachine());
await withCluster(async ({ gatewayUrl, rootKey }) => {
  const signer = await DynamoDbSigner.create(gatewayUrl, rootKey);
  const systems = new Map([
    ['REST', prepareRest(gatewayUrl, rootKey)],
    ['DynamoDB API', await prepareTable(gatewayUrl, signer)],
  ]);
  const [port] = await freePorts(1);
  const args = ['--port', String(port), '--createTableMs', '0'];
  const dynalite =
    values.dynalite === undefined
      ? undefined
      : new Child({ name: 'dynalite', command: values.dynalite, args }, () => undefined);
  try {
    if (dynalite !== undefined) {
      const url = `http://127.0.0.1:${port}`;
      await until('dynalite answers', READY_MS, async () => (await fetch(url)).status > 0);
      systems.set('dynalite', await prepareTable(url, signer));
    }
    for (const workload of ['put', 'get', 'hot key']) {
      const rates = new Map([...systems.keys()].map((name): [string, number[]] => [name, []]));
      // The first round warms up, and writes every key.
      for (let round = 0; round <= ROUNDS; round++)
        for (const [name, loads] of systems)
          rates.get(name)?.push(await measure(loads[workload], 1000 * seconds));
      const medians = [...rates].map(
        ([name, all]) => [name, all.slice(1).sort((a, b) => a - b)[ROUNDS >> 1]] as const,
      );
      console.log(
        `${workload}: ${medians.map(([name, rate]) => `${name} ${rate.toFixed(0)}/s (${(rate / medians[0][1]).toFixed(2)})`).join(', ')}`,
      );
    }
  } finally {
    await dynalite?.stop();
  }
});
