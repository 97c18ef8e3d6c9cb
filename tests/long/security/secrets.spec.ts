import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createBackup } from '@holdfast/backup';
import { backupWorld, openDirectory } from '@holdfast/backup/node';
import { Webhook } from 'standardwebhooks';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { command } from '../../framework/command.ts';
import { connectSdk } from '../../framework/dynamodb-sdk.ts';
import { LaunchedCluster, ROOT, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { startReceiver } from '../../framework/webhook-receiver.ts';

const POLL = { timeout: WAIT_MS_MAX };
const LOOPBACK = { HOLDFAST_WEBHOOK_ALLOW: '127.0.0.1' };
const WEBHOOKS = '/v1/keyspaces/default/webhooks';

let source: LaunchedCluster;
let target: LaunchedCluster;
let place: string;
let backup: string;
/** The secrets that the source has returned, by operation. */
const issued: Record<string, string> = {};
let accessKeyId: string;
/** All rows of an unencrypted backup of the source, before their compression. */
let content = '';

const readWrappingKey = ({ directory }: LaunchedCluster): string =>
  readFileSync(join(directory, 'wrapping-key'), 'utf8').trim();

/** With an idempotency key, for which a route can store its response. */
async function send(
  method: string,
  path: string,
  body: object,
  token = source.rootKey,
): Promise<Record<string, string>> {
  const headers = {
    authorization: `Bearer ${token}`,
    'content-type': 'application/json',
    'idempotency-key': randomUUID(),
  };
  const response = await fetch(source.gatewayUrl + path, { method, headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as Record<string, string>;
}

const restore = ({ nodesEnvironment }: LaunchedCluster) =>
  command(['backup', 'restore', place, '--backup', backup, '--api-keys'], nodesEnvironment);

/** With the credential that the source has issued. */
const connectShop = ({ gatewayUrl, rootKey }: LaunchedCluster) =>
  connectSdk(gatewayUrl, rootKey, {
    credentials: { accessKeyId, secretAccessKey: issued['issueDynamoDbCredential'] },
  });

beforeAll(async () => {
  [source, target] = await Promise.all(
    [1, 2].map(() => LaunchedCluster.start({ isSingle: true, gatewaySettings: LOOPBACK })),
  );
  const grants = [{ role: 'read', keyspace: 'default' }];
  const apiKey = await send('POST', '/v1/api-keys', { tenant: 'acme', grants });
  const credential = await send('POST', '/v1/dynamodb-credentials', { name: 'shop' }, apiKey['key']);
  accessKeyId = credential['access_key_id'];
  await send('POST', '/v1/dynamodb-credentials', {});
  await send('PUT', `${WEBHOOKS}/reissued`, { url: 'http://127.0.0.1:9/' });
  Object.assign(issued, {
    createApiKey: apiKey['key'],
    // The credential has to outlast this.
    rotateApiKey: (await send('POST', `/v1/api-keys/${apiKey['id']}/rotations`, { overlapSeconds: 0 }))[
      'key'
    ],
    issueDynamoDbCredential: credential['secret_access_key'],
    createToken: (await send('POST', '/v1/tokens', { grants }))['token'],
    setWebhook: (await send('PUT', `${WEBHOOKS}/kept`, { url: 'http://127.0.0.1:9/' }))['secret'],
    rotateWebhookSecret: (await send('POST', `${WEBHOOKS}/kept:rotate`, {}))['secret'],
  });
  place = join(source.directory, 'copy');
  await using client = await source.connect();
  const world = backupWorld(client, openDirectory(place));
  const compress = (rows: Uint8Array): Promise<Uint8Array> => {
    content += Buffer.from(rows).toString('latin1');
    return world.codec.compress(rows);
  };
  backup = (await createBackup({ ...world, codec: { ...world.codec, compress } })).id;
});
afterAll(() => Promise.all([source, target].map((cluster) => cluster[Symbol.asyncDispose]())));

it('covers every operation that can return a secret', () => {
  const { paths } = JSON.parse(readFileSync(join(ROOT, 'docs', 'openapi.json'), 'utf8')) as {
    paths: Record<string, Record<string, { operationId: string; tags: string[]; responses: object }>>;
  };
  const operations = Object.values(paths)
    .flatMap((methods) => Object.entries(methods))
    .filter(
      ([method, { tags, responses }]) =>
        /"\w*(secret|password)\w*":/.test(JSON.stringify(responses)) ||
        (method.startsWith('p') && /Access|Webhooks/.test(tags.join())),
    );
  expect(new Set(operations.map(([, { operationId }]) => operationId))).toEqual(
    new Set([...Object.keys(issued), 'resumeApiKeys', 'rewrapSecrets', 'updateAuditSettings']),
  );
});

it('has no secret in an unencrypted backup or in the log, in any encoding', () => {
  for (const expected of [accessKeyId, 'secretVersion', 'overlapEndsAtMs'])
    expect(content).toContain(expected);
  for (const [name, secret] of Object.entries({
    ...issued,
    root: source.rootKey,
    wrapping: readWrappingKey(source),
  })) {
    const random = secret.replace(/^(whsec|hf\w?_[a-z\d]+)_/, '');
    const forms = [
      Buffer.from(secret),
      Buffer.from(random, /^[\da-f]+$/.test(random) ? 'hex' : 'base64'),
    ].flatMap((bytes) =>
      (['latin1', 'hex', 'base64', 'base64url'] as const).map((encoding) => bytes.toString(encoding)),
    );
    expect(
      forms.filter((form) => (content + source.log).includes(form)),
      name,
    ).toEqual([]);
  }
});

it('loses nothing in a restore with the wrapping key', async () => {
  await using copy = await LaunchedCluster.start({
    isSingle: true,
    gatewaySettings: { HOLDFAST_WRAPPING_KEY: readWrappingKey(source) },
  });
  const sdk = await connectShop(copy);
  expect((await restore(copy)).out).toMatch(/^\d+ rows restored\n$/);
  expect((await sdk.listTables()).TableNames).toEqual([]);
});

it('lists what a restore without the wrapping key has lost, and recovers it when the key is added', async () => {
  const sdk = await connectShop(target);
  const { code, out, err } = await restore(target);
  expect(code, err).toBe(0);
  expect(err).toContain('HOLDFAST_WRAPPING_KEY');
  for (const lost of [
    'holdfast webhook rotate kept --keyspace default',
    'holdfast webhook rotate reissued --keyspace default',
    `DynamoDB credential ${accessKeyId} "shop"`,
  ])
    expect(out).toContain(lost);
  await using db = await target.connect('http://');
  expect(await db.access.listDynamoDbCredentials()).toContainEqual(
    expect.objectContaining({ name: 'shop', state: 'unreadable' }),
  );

  // The messages have a single attempt, which they must keep until they can be signed.
  const { url, next } = await startReceiver();
  const verifyNext = async (secret: string): Promise<unknown> => {
    const { body, headers } = await next();
    return new Webhook(secret).verify(body, headers);
  };
  for (const queue of ['kept', 'reissued']) {
    await db.webhooks.set('default', queue, { url });
    await db.queue(queue).enqueue(queue, { maxAttempts: 1 });
  }
  expect(await verifyNext((await db.webhooks.rotate('default', 'reissued')).secret)).toBe('reissued');
  expect((await db.access.rewrapSecrets()).unreadable).toContain('webhook default/kept');
  expect(
    await command(['secret', 'rewrap'], { HOLDFAST_URL: target.gatewayUrl, HOLDFAST_TOKEN: target.rootKey }),
  ).toMatchObject({ code: 1, err: expect.stringContaining('webhook default/kept') });

  // This gateway rewraps the secrets by itself. The first one, which serves all requests, never gets the old key.
  await target.addGateway({
    HOLDFAST_WRAPPING_KEY: [target, source].map(readWrappingKey).join(),
    HOLDFAST_WEBHOOK_DELIVERY: 'false',
  });
  expect(await verifyNext(issued['rotateWebhookSecret'])).toBe('kept');
  expect((await sdk.listTables()).TableNames).toEqual([]);

  expect(await db.access.rewrapSecrets()).toMatchObject({ rewrapped: 0, unreadable: [] });
  await expect
    .poll(
      async () =>
        JSON.stringify(
          await target.call(target.gatewayUrl, 'GET', '/v1/audit?action=dynamodb_credential.rewrap'),
        ),
      POLL,
    )
    .toContain(accessKeyId);
});
