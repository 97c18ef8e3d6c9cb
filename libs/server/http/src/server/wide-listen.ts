import type { Server } from 'node:http';
import { type AddressInfo, createServer } from 'node:net';

/** Listening sockets of one port. */
const SOCKETS = 8;

/** Options for `listen`. */
export interface ListenAddress {
  readonly port: number;
  readonly host: string;
  /** Other sockets can have the same port. */
  readonly reusePort?: boolean;
}

/**
 * Listens with several sockets, among which the system distributes new connections.
 *
 * Node.js accepts one connection of a socket in each turn of its event loop. On a busy server, turns take milliseconds, and new
 * connections would wait for half a second behind some dozens of others, and their requests with them.
 *
 * Only Linux distributes them, and Node.js before 23.1 cannot ask for it. There, the port has one socket.
 *
 * @param listen starts the server
 * @throws Error `EADDRINUSE`, also when another server shares its port
 */
export async function listenWidely(
  server: Server,
  address: ListenAddress,
  listen: (address: ListenAddress) => Promise<unknown>,
): Promise<void> {
  if (process.platform !== 'linux') {
    await listen(address);
    return;
  }
  if (address.port !== 0) await requireFree(address);
  await listen({ ...address, reusePort: true });
  await addSockets(server);
}

/** Two sockets that share a port do not notice each other. */
async function requireFree({ port, host }: ListenAddress): Promise<void> {
  const probe = createServer();
  await new Promise<void>((resolve, reject) => {
    probe.once('error', reject).listen(port, host, resolve);
  });
  await new Promise((resolve) => probe.close(resolve));
}

/** Resolves when all of them listen or have failed: one that begins later would outlive a server that is closed at once. */
async function addSockets(server: Server): Promise<void> {
  const { address: host, port } = server.address() as AddressInfo;
  const others = Array.from({ length: SOCKETS - 1 }, () => {
    const other = createServer({ allowHalfOpen: true, noDelay: true });
    return other.on('connection', (socket) => server.emit('connection', socket));
  });
  await Promise.all(
    others.map(
      (other) =>
        new Promise<void>((resolve) => {
          // The server can do without it.
          other.on('error', () => resolve()).listen({ port, host, reusePort: true }, resolve);
        }),
    ),
  );
  const close = server.close.bind(server);
  server.close = (done) => {
    const all = [
      close,
      ...others.filter(({ listening }) => listening).map((other) => other.close.bind(other)),
    ];
    let open = all.length;
    let failure: Error | undefined;
    const closed = (error?: Error): void => {
      failure ??= error;
      if (--open === 0) done?.(failure);
    };
    for (const end of all) end(closed);
    return server;
  };
}
