import { nodeId } from '@holdfast/io';
import { type Hello, PeerRole } from '@holdfast/wire';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TestAuthority } from '../../../libs/base/io-node/testing/certificates.ts';
import { CLUSTER_ID, StoreNodes } from '../../framework/store-nodes.ts';
import { RawPeer } from '../../framework/raw-peer.ts';
import { connect } from '../../framework/patient-client.ts';

const authority = new TestAuthority();
const NODES = 'the-token-of-all-nodes';
const CLIENTS = 'the-token-of-all-clients';

let cluster: StoreNodes;

beforeAll(async () => {
  cluster = await StoreNodes.start({
    tls: (node) => authority.issue(`node ${node}`),
    tokens: () => [NODES],
    clientTokens: [CLIENTS],
  });
});
afterAll(() => cluster.stop());

/** How a hello ends that a peer says with a certificate for this host. */
async function verdict(host: string, hello: Partial<Hello>): Promise<string | undefined> {
  const peer = await RawPeer.open(cluster.addresses[0], authority.issue('peer', { hosts: [host] }));
  const { refusal } = await peer.greet(hello);
  peer.destroy();
  return refusal;
}

/** What node 2 would say; it has not said to this node which data directory it has. */
const asNode = (token: string): Partial<Hello> => ({
  role: PeerRole.node,
  nodeId: nodeId(2),
  clusterId: Uint8Array.from(Buffer.from(CLUSTER_ID, 'hex')),
  address: cluster.addresses[1],
  token,
});

it('takes the token of clients from clients alone, and that of nodes from nodes', async () => {
  await using db = await connect(cluster.target, { tls: authority.issue('application'), token: CLIENTS });
  await db.keyspace('default').set('k', 1);
  expect(await verdict('127.0.0.1', { token: CLIENTS })).toBeUndefined();
  expect(await verdict('127.0.0.1', { token: NODES })).toBe('HF_UNAUTHENTICATED');
  expect(await verdict('127.0.0.1', asNode(CLIENTS))).toBe('HF_UNAUTHENTICATED');
});

it('rejects a node whose certificate does not contain its address', async () => {
  // Node 1 knows by then which data directory speaks for node 2.
  await expect.poll(() => cluster.nodes[1].status().connected).toContain(1);
  // The owner of the address gets as far as the question which data directory it has.
  expect(await verdict('127.0.0.1', asNode(NODES))).toBe('HF_NODE_DISK_LOST');
  expect(await verdict('gateway.example', asNode(NODES))).toBe('HF_UNAUTHENTICATED');
  const moved = { ...asNode(NODES), address: 'gateway.example:7711' };
  expect(await verdict('gateway.example', moved)).toBe('HF_UNAUTHENTICATED');
});

it('has no node ids for clients', async () => {
  const hello = { token: CLIENTS, nodeId: nodeId(2) };
  expect(await verdict('127.0.0.1', hello)).toBe('HF_WRONG_NODE');
});
