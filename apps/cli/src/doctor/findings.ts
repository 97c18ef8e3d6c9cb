import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Fault, findGatewayFaults } from '@holdfast/service';
import { ClusterError } from '../cluster-error.ts';
import { CONTENT_CODINGS, type HttpConnection } from '../http-connection.ts';
import { toEntry, type JsonRow } from '../rows/json-row.ts';

/** The result of one check. */
export interface Finding {
  readonly ok: boolean;
  readonly text: string;
}

const KEYSPACE = '/v1/keyspaces/default';
/** Paths that clients can send, and their keys. */
const KEYS: readonly (readonly [path: string, key: string])[] = [
  ['a%2Fb', 'a/b'],
  ['a//c', 'a//c'],
  ['x/../d', 'x/../d'],
  ['x/./e', 'x/./e'],
  ['a%20f', 'a f'],
  ['a+g', 'a+g'],
  ['100%25', '100%'],
  ['a%252Fh', 'a%2Fh'],
  ['%C3%A9', 'é'],
  ['what%3F', 'what?'],
  ['a%23i', 'a#i'],
  ['a;j', 'a;j'],
  ['a%5Ck', 'a\\k'],
];
/** Long enough to be compressed by proxies. */
const TEXT = 'compressible '.repeat(200);
/** Almost the largest body that a gateway accepts, which is that of a batch. */
const BODY_BYTES = 8_000_000;
/** Without a proxy that buffers, an event takes a few milliseconds. */
const EVENT_MS_MAX = 150;
const EVENTS = 5;
const WATCH_MS_MAX = 10_000;
/** A watch without any data for this long has failed, because gateways send heartbeats. In milliseconds. */
const WATCH_SILENCE_MS = 60_000;

/** Sends typical requests of applications, and checks the results. */
export async function* findings(gateway: HttpConnection, holdMs: number): AsyncGenerator<Finding> {
  const folder = `holdfast-doctor/${randomBytes(6).toString('hex')}/`;
  const plain = `${KEYSPACE}/keys/${folder}`;
  try {
    yield* keys(gateway, plain, folder);
    yield* tags(gateway, `${plain}tag`);
    yield* body(gateway);
    yield* watch(gateway, plain, folder, holdMs);
    yield* gatewayFaults(gateway);
  } catch (error) {
    if (!isDiskFull(error)) throw error;
    yield {
      ok: false,
      text: 'the disks are full, so no check can write: see docs/operations/runbooks/disk-full.md',
    };
  } finally {
    await gateway.json({ method: 'DELETE', path: `${KEYSPACE}/keys?prefix=${folder}` });
  }
}

/** The clock and the links of the gateway, after it has written. Nothing for a caller that may not monitor the cluster. */
export async function* gatewayFaults(gateway: Pick<HttpConnection, 'json'>): AsyncGenerator<Finding> {
  const { members = [], clockOffsetMs = 0 } = (await gateway
    .json({ method: 'GET', path: '/v1/cluster' })
    .catch(() => ({}))) as {
    readonly members?: readonly {
      readonly id: number;
      readonly state: string;
      readonly connected: boolean;
      readonly relayedVia?: number;
    }[];
    readonly clockOffsetMs?: number;
  };
  const relayed = members.flatMap(({ id, relayedVia }) => (relayedVia === undefined ? [] : [id]));
  for (const fault of findGatewayFaults('the gateway', { clockOffsetMs, relayed })) yield toFinding(fault);
  // A node that is being removed, as after a recovery, need not run.
  for (const { id, state, connected } of members)
    if (!connected && state !== 'leaving')
      yield {
        ok: false,
        text: `The gateway cannot connect to node ${id}. If that node runs, see docs/operations/runbooks/link-down.md.`,
      };
}

function toFinding({ title, effect, advice }: Fault): Finding {
  return { ok: false, text: `${title}. ${effect} ${advice}` };
}

async function* keys(gateway: HttpConnection, plain: string, folder: string): AsyncGenerator<Finding> {
  const refused = new Map<string, string>();
  for (const [path, key] of KEYS) {
    try {
      await gateway.request({ method: 'PUT', path: plain + path, body: key });
    } catch (error) {
      if (isDiskFull(error)) throw error;
      refused.set(key, describeReason(error));
    }
  }
  // No proxy changes this query, so it shows the keys that were really written.
  const stored = new Map<string, string>();
  const listing = `${KEYSPACE}/keys?consistency=strong&${prefixQuery(folder)}`;
  for (let more: string | undefined = ''; more !== undefined;) {
    const { rows, cursor } = (await gateway.json({ method: 'GET', path: listing + more })) as {
      readonly rows: readonly JsonRow[];
      readonly cursor?: string;
    };
    for (const entry of rows.map(toEntry)) {
      if (entry !== undefined) stored.set(entry.bytes.toString(), entry.key.toString().slice(folder.length));
    }
    more = cursor === undefined ? undefined : `&cursor=${cursor}`;
  }
  let unchanged = 0;
  for (const [, key] of KEYS) {
    const found = stored.get(key);
    const reason = refused.get(key);
    if (found === key) unchanged++;
    else if (reason !== undefined) yield { ok: false, text: `the key ${key} is rejected: ${reason}` };
    else if (found !== undefined) yield { ok: false, text: `the key ${key} is stored as ${found}` };
    else yield { ok: false, text: `the key ${key} is stored as another one, which a later key replaced` };
  }
  if (unchanged === KEYS.length)
    yield { ok: true, text: `${unchanged} keys with special characters are unchanged` };
}

async function* tags(gateway: HttpConnection, path: string): AsyncGenerator<Finding> {
  await gateway.request({ method: 'PUT', path, headers: { 'content-type': 'text/plain' }, body: TEXT });
  const response = await gateway.request({ method: 'GET', path, headers: { 'accept-encoding': 'gzip' } });
  const etag = response.headers.etag;
  if (etag === undefined) {
    yield { ok: false, text: 'ETag is removed from responses: use Holdfast-Revision, or do not compress' };
    return;
  }
  try {
    await gateway.request({ method: 'PUT', path, headers: { 'if-match': etag }, body: 'changed' });
    yield { ok: true, text: `the tag ${etag} is accepted in If-Match` };
  } catch (error) {
    yield { ok: false, text: `the tag ${etag} is not accepted in If-Match: ${describeReason(error)}` };
  }
}

async function* body(gateway: HttpConnection): AsyncGenerator<Finding> {
  const operations = JSON.stringify({ operations: [{ op: 'get', key: 'holdfast-doctor' }] });
  const request = {
    method: 'POST',
    path: '/v1/batch',
    headers: { 'content-type': 'application/json' },
    // White space is valid JSON, so this is a long request without effect.
    body: operations.padEnd(BODY_BYTES),
  } as const;
  try {
    await gateway.json(request);
    yield { ok: true, text: 'a request body of 8 MB arrives' };
  } catch (error) {
    yield { ok: false, text: `a request body of 8 MB does not arrive: ${describeReason(error)}` };
  }
}

async function* watch(
  gateway: HttpConnection,
  plain: string,
  folder: string,
  holdMs: number,
): AsyncGenerator<Finding> {
  const from = await gateway.request({ method: 'PUT', path: `${plain}watch`, body: '0' });
  const stop = AbortSignal.timeout(WATCH_MS_MAX + holdMs);
  const changes = sendPuts(gateway, `${folder}watch`, Number(from.headers['holdfast-revision']) - 1, stop);
  const delays: number[] = [];
  try {
    await changes.next();
    for (let i = 1; i <= EVENTS; i++) {
      await gateway.request({ method: 'PUT', path: `${plain}watch`, body: String(i) });
      const writtenMs = performance.now();
      if ((await changes.next()).done === true) break;
      delays.push(performance.now() - writtenMs);
    }
    const median = delays.toSorted((a, b) => a - b)[Math.floor(delays.length / 2)];
    if (delays.length < EVENTS)
      yield {
        ok: false,
        text: 'events of a watch do not arrive: a proxy buffers or compresses the response',
      };
    else if (median > EVENT_MS_MAX)
      yield { ok: false, text: `events of a watch are delayed by ${Math.round(median)} ms` };
    else yield { ok: true, text: 'events of a watch arrive without delay' };
    if (holdMs === 0) return;
    await sleep(holdMs);
    await gateway.request({ method: 'PUT', path: `${plain}watch`, body: 'last' });
    const last = await changes.next();
    if (last.done !== true) yield { ok: true, text: `a watch stays open for ${holdMs / 1000} s` };
  } catch (error) {
    yield { ok: false, text: `a watch ends: ${describeReason(error)}` };
  }
}

/** Yields for each put in one stream, which is not opened again. Ends normally only by the signal. */
async function* sendPuts(
  gateway: HttpConnection,
  prefix: string,
  from: number,
  signal: AbortSignal,
): AsyncGenerator<void> {
  const path = `${KEYSPACE}/watch?${prefixQuery(prefix)}`;
  // Like `fetch` and httpx, it accepts compression, with which some proxies hold back the end of each event.
  const headers = { 'last-event-id': String(from), 'accept-encoding': CONTENT_CODINGS.join(', ') };
  const request = { method: 'GET', path, headers } as const;
  try {
    for await (const { event: type, data } of gateway.events(request, WATCH_SILENCE_MS, signal)) {
      if (type === 'end') throw new ClusterError(JSON.parse(data) as Record<string, unknown>);
      if (type === 'put') yield;
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

function prefixQuery(prefix: string): string {
  return `key_encoding=base64url&prefix=${Buffer.from(prefix).toString('base64url')}`;
}

function isDiskFull(error: unknown): boolean {
  return error instanceof ClusterError && error.code === 'HF_DISK_FULL';
}

function describeReason(error: unknown): string {
  if (!(error instanceof ClusterError)) return String(error);
  return error.status === 0 ? error.message : `${error.status} ${error.code}`;
}
