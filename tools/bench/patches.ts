/**
 * Patches beside the writes that they replace, with 64 clients over HTTP and with the client library: `npm run bench -- patches
 * [--seconds 4 --rounds 3]`. The two sides of each comparison alternate, and the ratio is the median of the rounds.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { hostAndPort } from './harness/load/address.ts';
import { HttpConnection, httpRequest } from './harness/load/http-connection.ts';
import { BenchmarkCluster } from './harness/benchmark-cluster.ts';
import { median } from './harness/statistics.ts';
import { ROOT_KEY } from './harness/systems/cluster-id.ts';
import { holdfast } from './harness/systems/holdfast.ts';
import { holdfastHttp } from './harness/systems/holdfast-http.ts';

const { values } = parseArgs({
  options: { seconds: { type: 'string', default: '4' }, rounds: { type: 'string', default: '3' } },
});
const CLIENTS = 64;
const KEYS = 10_000;
const INCREMENT = [{ op: 'increment', path: '/count', value: 1 }] as const;

interface Counted {
  readonly count: number;
}

/** About 1 KB in 20 members. */
function createDocument(): Counted {
  const members = Array.from(
    { length: 19 },
    (_, i) => [`field${i}`, randomBytes(30).toString('base64')] as const,
  );
  return { ...Object.fromEntries(members), count: 0 };
}
const documents = Array.from({ length: KEYS }, createDocument);

/** Each method resolves to whether it has changed the document. */
interface Writer {
  put(client: number, key: number): Promise<boolean>;
  patch(client: number, key: number): Promise<boolean>;
  swap(client: number, key: number): Promise<boolean>;
}

/** Changes per second. @param keys the number of documents */
async function measure(write: Writer['put'], keys: number): Promise<number> {
  const sinceMs = performance.now();
  let [next, changes] = [0, 0];
  const loop = async (_: unknown, client: number): Promise<void> => {
    while (performance.now() - sinceMs < 1000 * Number(values.seconds))
      if (await write(client, next++ % keys)) changes++;
  };
  await Promise.all(Array.from({ length: CLIENTS }, loop));
  return (1000 * changes) / (performance.now() - sinceMs);
}

async function compare(name: string, writer: Writer): Promise<void> {
  for (let first = 0; first < KEYS; first += CLIENTS) {
    const keys = Array.from({ length: Math.min(CLIENTS, KEYS - first) }, (_, i) => first + i);
    await Promise.all(keys.map((key, client) => writer.put(client, key)));
  }
  const comparisons = [
    ['one document, against a get and a conditional put', 'swap', 1],
    ['distinct documents of 1 KB, against puts', 'put', KEYS],
  ] as const;
  for (const [title, other, keys] of comparisons) {
    const rounds: (readonly [number, number])[] = [];
    // The first round only warms up.
    for (let round = 0; round <= Number(values.rounds); round++)
      rounds.push([
        await measure(writer.patch.bind(writer), keys),
        await measure(writer[other].bind(writer), keys),
      ]);
    const measured = rounds.slice(1);
    const [patches, others] = [0, 1].map((side) => Math.round(median(measured.map((round) => round[side]))));
    const ratio = median(measured.map(([a, b]) => a / b)).toFixed(2);
    console.log(`${name}, ${title}: ${patches} and ${others} a second, ratio ${ratio}`);
  }
}

async function overHttp(): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-patches-'));
  const system = await holdfastHttp.start({ directory });
  if (system.target.kind !== 'holdfast-http') throw new Error('the system has no gateway');
  const { address } = system.target;
  const { host, port } = hostAndPort(address);
  const connections = Array.from({ length: CLIENTS }, () => new HttpConnection(host, port));
  const request = (
    method: string,
    path: string,
    headers: Record<string, string>,
    body?: unknown,
  ): Uint8Array => {
    const all = { Authorization: `Bearer ${ROOT_KEY}`, ...headers };
    return httpRequest(
      method,
      address,
      `/v1/keyspaces/default/keys${path}`,
      all,
      Buffer.from(JSON.stringify(body) ?? ''),
    );
  };
  /** Resolves to undefined after a failed condition. */
  const send = (client: number, bytes: Uint8Array): Promise<Buffer | undefined> =>
    new Promise((resolve, reject) => {
      connections[client].send(bytes, (status, body) => {
        if (status === 200 || status === 412) resolve(status === 200 ? body : undefined);
        else reject(new Error(`status ${status}: ${body.toString()}`));
      });
    });
  const json = { 'Content-Type': 'application/json' };
  const puts = documents.map((document, key) => request('PUT', `/${key}`, json, document));
  const patches = documents.map((_, key) =>
    request('PATCH', `/${key}`, { 'Content-Type': 'application/json-patch+json' }, INCREMENT),
  );
  try {
    await compare('HTTP', {
      put: async (client, key) => (await send(client, puts[key])) !== undefined,
      patch: async (client, key) => (await send(client, patches[key])) !== undefined,
      async swap(client, key) {
        const value = JSON.parse(String(await send(client, request('GET', `/${key}`, {})))) as Counted;
        const headers = { ...json, 'If-Match': connections[client].getHeader('etag') ?? '' };
        return (
          (await send(client, request('PUT', `/${key}`, headers, { ...value, count: value.count + 1 }))) !==
          undefined
        );
      },
    });
  } finally {
    for (const connection of connections) connection.close();
    await system.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

async function withLibrary(): Promise<void> {
  await using cluster = await BenchmarkCluster.start(holdfast, true);
  const rows = cluster.db.keyspace<Counted>('default');
  await compare('library', {
    put: (_, key) => rows.set(String(key), documents[key]).then(() => true),
    patch: (_, key) => rows.patch(String(key), INCREMENT).then(() => true),
    async swap(_, key) {
      const { value, revision } = (await rows.get(String(key)))!;
      const options = { ifRevision: revision };
      return (await rows.compareAndSet(String(key), { ...value, count: value.count + 1 }, options)).swapped;
    },
  });
}

await overHttp();
await withLibrary();
