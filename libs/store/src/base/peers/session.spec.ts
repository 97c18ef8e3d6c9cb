import { type Connection, type ConnectionHandler, nodeId, pureKernels } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { clientHello } from '@holdfast/sim/testing/raw-client';
import { encodeFrame, encodeHello, FrameType, type Hello, PROTOCOL_VERSION_MAX } from '@holdfast/wire';
import { expect, it } from 'vitest';
import type { NodeContext } from '../node-context.ts';
import { handshakeSelf } from './handshake-self.ts';
import { Session } from './session.ts';

const MIB = 1024 * 1024;

/** One end of a connection, which counts what it receives after the handshake. */
class End implements ConnectionHandler {
  readonly connection: Connection;
  receivedBytes = 0;

  constructor(connection: Connection) {
    this.connection = connection;
    connection.start(this);
  }

  /** Writes in pieces, because the simulated network accepts a single write of any size. */
  send(bytes: number): void {
    const piece = new Uint8Array(MIB / 32);
    for (let at = 0; at < bytes; at += piece.length) this.connection.write(piece);
  }

  onData(chunk: Uint8Array): void {
    this.receivedBytes += chunk.length;
  }

  onOpen(): void {}
  onDrain(): void {}
  onClose(): void {}
}

/** Connects a client to a session, which passes its requests to `serve`, or relays them to `target`. */
async function connect(hello: Partial<Hello>, serve: (session: Session) => void = () => undefined) {
  const world = new SimulatedCluster();
  const [near, node, far] = [0, 1, 2].map((i) => world.addClientMachine(i));
  const [address, targetAddress] = [node, far].map(({ process }) => `${process.host}:1`);
  const context = {
    clock: node.clock,
    network: node.network,
    kernels: pureKernels,
    self: handshakeSelf({ clusterId: '1'.repeat(32), nodeId: nodeId(1), address }, { diskId: 1, epoch: 1 }),
    life: { state: 'running', isOver: false },
    buggify: () => false,
  } as unknown as NodeContext;
  const parts = {
    services: { clientFrame: serve, peerFrame: () => undefined },
    admit: () => undefined,
    hasCapacity: () => true,
    findRelayTarget: () => targetAddress,
    onClose: () => undefined,
  };
  const ends: Record<string, End> = {};
  await node.network.listen(address, (connection) => new Session(context, parts, connection).start());
  await far.network.listen(targetAddress, (connection) => (ends['target'] = new End(connection)));
  ends['client'] = new End(near.network.connect(address));
  ends['client'].connection.write(encodeHello(pureKernels, 1, clientHello(hello)));
  await world.pass(100);
  for (const end of Object.values(ends)) end.receivedBytes = 0;
  return { world, ends };
}

it.each([
  ['client', 'target'],
  ['target', 'client'],
])('a relay holds the %s back while the %s reads nothing, and continues when it reads', async (from, to) => {
  const { world, ends } = await connect({ wantsRelay: true, toNodeId: nodeId(2) });
  const [sender, receiver] = [ends[from], ends[to]];
  for (const round of [1, 2]) {
    receiver.connection.pause();
    sender.send(MIB);
    await world.pass(1000);
    expect(sender.connection.bytesQueued).toBeGreaterThan(0);
    receiver.connection.resume();
    await world.pass(1000);
    expect(receiver.receivedBytes).toBe(round * MIB);
  }
});

it('a session reads no requests while its client leaves megabytes of responses unread, and continues afterwards', async () => {
  const piece = new Uint8Array(MIB);
  let served = 0;
  const { world, ends } = await connect({}, (session) => {
    if (served++ % 2 === 0) for (let i = 0; i < 10; i++) session.reply(piece);
  });
  const { connection } = ends['client'];
  const head = { type: FrameType.dataRequest, requestId: 2, version: PROTOCOL_VERSION_MAX };
  for (const round of [1, 2]) {
    connection.pause();
    for (let i = 0; i < 2; i++) {
      connection.write(encodeFrame(pureKernels, head, new Uint8Array(8)));
      await world.pass(100);
    }
    expect(served).toBe(2 * round - 1);
    connection.resume();
    await world.pass(5000);
    expect(served).toBe(2 * round);
  }
});
