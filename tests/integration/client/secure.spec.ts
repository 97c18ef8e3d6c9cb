import { setImmediate as turn } from 'node:timers/promises';
import type { Client } from '@holdfast/client';
import { DirectClient } from '@holdfast/client/direct';
import type { ConnectOptions } from '@holdfast/client/node';
import { connectSync } from '@holdfast/client/sync';
import { nodeId, Prng, pureKernels } from '@holdfast/io';
import { SystemClock, TcpNetwork } from '@holdfast/io-node';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TestAuthority } from '../../../libs/base/io-node/testing/certificates.ts';
import { StoreNodes } from '../../framework/store-nodes.ts';
import { connect, LONG_DEADLINE_MS } from '../../framework/patient-client.ts';
import { RawPeer } from '../../framework/raw-peer.ts';

const authority = new TestAuthority();
const identity = authority.issue('application');
/** A change of tokens half done: node 1 has both and says the new one, node 2 still says the old one, node 3 has gone over. */
const OLD = 'the-token-of-last-year';
const NEW = 'the-token-of-this-year';
const TOKENS: Readonly<Record<number, readonly string[]>> = { 1: [NEW, OLD], 2: [OLD, NEW], 3: [NEW, OLD] };

let cluster: StoreNodes;
let db: Client;

beforeAll(async () => {
  cluster = await StoreNodes.start({
    tls: (node) => authority.issue(`node ${node}`),
    tokens: (node) => TOKENS[node],
  });
  db = await connect(cluster.target, { tls: identity, token: NEW });
});
afterAll(async () => {
  await db.close();
  await cluster.stop();
});

/** How a connect ends that must not succeed. */
async function refusal(options: ConnectOptions): Promise<unknown> {
  try {
    await using other = await connect(cluster.target, { deadlineMs: 500, ...options });
    return other;
  } catch (error) {
    return error;
  }
}

describe('a cluster that speaks TLS and asks for a token', () => {
  it('serves in every range, so its nodes speak with each other', async () => {
    const numbers = db.keyspace<number>('default');
    const keys = ['a', 'd', 'm', 'z'];
    await numbers.setMany(keys.map((key, i) => [key, i] as const));
    const items = await numbers.getMany(keys);
    expect(items.map((item) => item?.value)).toEqual([0, 1, 2, 3]);
    // A majority serves before the last two have met.
    await expect.poll(() => cluster.nodes.map((node) => node.status().connected.length)).toEqual([2, 2, 2]);
  });

  it('carries large values and long scans', FULL_SCALE_ONLY, async () => {
    const texts = db.keyspace<string>('default');
    const large = 'x'.repeat(900_000);
    await texts.setMany(Array.from({ length: 8 }, (_, i) => [`large/${i}`, large] as const));
    const rows = [];
    for await (const row of texts.scan({ prefix: 'large/', pageSize: 3 })) rows.push(row.value === large);
    expect(rows).toEqual(Array(8).fill(true));
  });

  it('relays a client that cannot reach a leader', FULL_SCALE_ONLY, async () => {
    const network = new TcpNetwork({ tls: identity });
    const open = network.connect.bind(network);
    // Only the first node is reachable.
    network.connect = (address) => open(address === cluster.addresses[0] ? address : '127.0.0.1:1');
    await db.cluster.change({ drain: [nodeId(1)] });
    await using client = new DirectClient({
      network,
      clock: new SystemClock(),
      random: new Prng(1),
      kernels: pureKernels,
      seeds: cluster.addresses,
      token: NEW,
      deadlineMs: LONG_DEADLINE_MS,
    });
    const texts = client.keyspace<string>('default');
    const large = 'x'.repeat(900_000);
    // A drained node can still win an election, and then serves writes itself until it has handed the range over again.
    const write = async () => {
      await texts.set('zz', large, { idempotencyKey: crypto.randomUUID() });
      return client.topology?.relayed.map(({ via }) => via);
    };
    await expect.poll(write, { timeout: LONG_DEADLINE_MS }).toContain(1);
    expect((await texts.get('zz'))?.value).toBe(large);
  });

  it('takes the old token of a change as well', async () => {
    await using old = await connect(cluster.target, { tls: identity, token: OLD });
    expect((await old.keyspace<number>('default').get('m'))?.value).toBe(2);
  });

  it.each<[string, ConnectOptions]>([
    ['no token', { tls: identity }],
    ['another token', { tls: identity, token: 'the-token-of-next-year' }],
    ['the beginning of a token', { tls: identity, token: NEW.slice(0, -1) }],
  ])('rejects %s at once, without further details', async (_, options) => {
    const DEADLINE_MS = 40_000;
    cluster.closings.splice(0);
    const startedMs = performance.now();
    const error = await refusal({ ...options, deadlineMs: DEADLINE_MS });
    expect(error).toMatchObject({ code: 'HF_UNAUTHENTICATED', outcome: 'not_applied' });
    // A client that tries again until its deadline would take all of it.
    expect(performance.now() - startedMs).toBeLessThan(DEADLINE_MS / 2);
    const told = (): boolean => cluster.closings.some(({ reason }) => reason?.code === 'HF_UNAUTHENTICATED');
    while (!told()) await turn();
  });

  it('requires the token before it reveals anything', async () => {
    const peer = await RawPeer.open(cluster.addresses[0], identity);
    const clusterId = new Uint8Array(16).fill(1);
    expect(await peer.greet({ clusterId, versionMin: 200, versionMax: 255 })).toMatchObject({
      refusal: 'HF_UNAUTHENTICATED',
      nodeId: 0,
      version: 0,
    });
    await peer.closed;
  });

  const stranger = new TestAuthority().issue('application');
  it.each<[string, ConnectOptions, string]>([
    ['a client in clear', { token: NEW }, 'it may require TLS'],
    ['a certificate of somebody else', { tls: stranger, token: NEW }, 'certificate signature failure'],
    [
      'a stranger who knows the authority',
      { tls: { ...stranger, ca: identity.ca }, token: NEW },
      'it may have rejected the certificate',
    ],
  ])('does not open to %s', async (_, options, reason) => {
    cluster.closings.splice(0);
    // On a busy machine, an attempt can reach its deadline before the handshake has failed.
    await expect
      .poll(() => refusal(options))
      .toMatchObject({
        code: 'HF_UNAVAILABLE',
        outcome: 'not_applied',
        detail: expect.stringContaining(reason) as string,
      });
    while (cluster.closings.length === 0) await turn();
    expect(cluster.closings[0].reason).toBeInstanceOf(Error);
    expect(cluster.fatal).toEqual([]);
  });

  it('goes on when a node has been cut off and comes back', async () => {
    const numbers = db.keyspace<number>('default');
    for (let i = 0; i < 20; i++) {
      await numbers.set('a', i, { idempotencyKey: `write ${i}` });
      if (i === 5) cluster.cut(1);
    }
    expect((await numbers.get('a'))?.value).toBe(19);
    while (cluster.nodes.some((node) => node.status().connected.length < 2)) await turn();
  });

  it('refuses certificate and key of two owners before anything is sent', FULL_SCALE_ONLY, async () => {
    const { key } = authority.issue('another');
    await expect(connect(cluster.target, { tls: { ...identity, key }, token: NEW })).rejects.toThrow(/key/);
    // Its deadline includes the start of a thread, which loads the sources.
    const options = { tls: { ...identity, key }, token: NEW, deadlineMs: 4 * LONG_DEADLINE_MS };
    expect(() => connectSync(cluster.target, options)).toThrow(/key/);
  });
});
