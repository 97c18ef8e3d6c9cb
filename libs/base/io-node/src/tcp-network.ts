import { type AddressInfo, connect as connectSocket, createServer, type Server, Socket } from 'node:net';
import { connect as connectTls, createServer as createTlsServer, type Server as TlsServer } from 'node:tls';
import { type Address, assert, type Connection, type Listener, type Network } from '@holdfast/io';
import { formatAddress, parseAddress } from './tcp-address.ts';
import { TcpConnection, type TcpLimits } from './tcp-connection.ts';
import { checkTlsIdentity, serverName, TLS_VERSION, type TlsIdentity } from './tls-identity.ts';

/** Connections that the system queues before `accept`. */
const BACKLOG = 511;
/** Connections that may be in their TLS handshake. Each further one replaces the oldest. */
export const TLS_HANDSHAKES_MAX = 1000;

const TCP_LIMITS_DEFAULT: TcpLimits = {
  connectMs: 3_000,
  lingerMs: 5_000,
  highWaterBytes: 1024 * 1024,
  lowWaterBytes: 256 * 1024,
};

export interface TcpNetworkOptions extends Partial<TcpLimits> {
  /** Host or IP address to listen on, in place of that of the own address, which may not be resolvable here. */
  readonly listenHost?: string;
  /** Encrypts every connection with mutual TLS. Certificates name the hosts and addresses of their owners. */
  readonly tls?: TlsIdentity;
  /** Called for connections that ended during the handshake: no certificate, a wrong one, no TLS at all. */
  readonly onTlsRefused?: (remoteAddress: Address, reason: Error) => void;
}

/** TCP streams, with or without TLS. */
export class TcpNetwork implements Network {
  readonly #limits: TcpLimits;
  readonly #listenHost: string | undefined;
  #tls: TlsIdentity | undefined;
  /** Listening servers, which can change their identity. */
  readonly #tlsServers = new Set<TlsServer>();
  readonly #onTlsRefused: ((remoteAddress: Address, reason: Error) => void) | undefined;
  readonly #sockets = new Set<Socket>();
  /** Accepted connections in their TLS handshake, by remote address. */
  readonly #shaking = new Map<Address, Socket>();

  /** @throws Error when certificate or key are invalid. */
  constructor({ tls, onTlsRefused, listenHost, ...limits }: TcpNetworkOptions = {}) {
    if (tls !== undefined) checkTlsIdentity(tls);
    this.#listenHost = listenHost;
    this.#limits = { ...TCP_LIMITS_DEFAULT, ...limits };
    this.#tls = tls;
    this.#onTlsRefused = onTlsRefused;
  }

  /** The number of connections, accepted and outgoing. */
  get connections(): number {
    return this.#sockets.size;
  }

  /**
   * New connections use this identity; existing ones stay as they are. Only for a network with TLS.
   * @throws Error when certificate or key are invalid; the old identity then stays.
   */
  renewTls(identity: TlsIdentity): void {
    assert(this.#tls !== undefined, 'a network inside of TLS');
    checkTlsIdentity(identity);
    this.#tls = identity;
    for (const server of this.#tlsServers) server.setSecureContext({ ...identity, minVersion: TLS_VERSION });
  }

  listen(address: Address, accept: (connection: Connection) => void): Promise<Listener> {
    return new Promise((resolve, reject) => {
      const target = parseAddress(address);
      if (target === undefined) return reject(invalid(address));
      const server = this.#createServer((socket) => {
        this.#track(socket);
        accept(new TcpConnection(socket, formatRemote(socket), undefined, this.#limits));
      });
      server.once('error', reject);
      const host = this.#listenHost ?? target.host;
      server.listen({ host, port: target.port, backlog: BACKLOG }, () => {
        server.off('error', reject);
        // For example, no free file descriptor: this connection is lost, the listener continues.
        server.on('error', () => undefined);
        const bound = server.address() as AddressInfo;
        resolve({
          address: formatAddress(target.host, bound.port),
          close: () => {
            // Without a callback, which would wait for the connections. The port is free at once.
            server.close();
            return Promise.resolve();
          },
        });
      });
    });
  }

  connect(address: Address): Connection {
    const target = parseAddress(address);
    const tls = this.#tls;
    const socket = target === undefined ? new Socket() : this.#open(target);
    if (target === undefined) socket.destroy(invalid(address));
    this.#track(socket);
    const opening = tls === undefined ? 'connect' : 'secureConnect';
    return new TcpConnection(socket, address, opening, this.#limits);
  }

  /** Ends every connection: the last step of a shutdown. */
  destroyAll(): void {
    for (const socket of this.#sockets) socket.destroy();
    for (const socket of this.#shaking.values()) socket.destroy();
  }

  #open(target: { readonly host: string; readonly port: number }): Socket {
    const options = { ...target, allowHalfOpen: true };
    if (this.#tls === undefined) return connectSocket(options);
    const secured = {
      ...options,
      ...this.#tls,
      allowPartialTrustChain: true,
      servername: serverName(target.host),
      minVersion: TLS_VERSION,
    };
    return connectTls(secured);
  }

  /** Accepted sockets are paused until `start`, so that no byte is read before there is a handler. */
  #createServer(accept: (socket: Socket) => void): Server {
    const tls = this.#tls;
    if (tls === undefined) return createServer({ pauseOnConnect: true, allowHalfOpen: true }, accept);
    const server = createTlsServer(
      {
        ...tls,
        pauseOnConnect: true,
        requestCert: true,
        rejectUnauthorized: true,
        minVersion: TLS_VERSION,
        handshakeTimeout: this.#limits.connectMs,
      },
      (socket) => {
        this.#shaking.delete(formatRemote(socket));
        // Not earlier: a peer that ends during the handshake is gone.
        socket.allowHalfOpen = true;
        accept(socket);
      },
    );
    this.#tlsServers.add(server);
    server.once('close', () => this.#tlsServers.delete(server));
    server.on('connection', (socket: Socket) => {
      if (this.#shaking.size >= TLS_HANDSHAKES_MAX) {
        const [[oldestRemote, oldest]] = this.#shaking;
        this.#shaking.delete(oldestRemote);
        oldest.destroy();
      }
      const remote = formatRemote(socket);
      this.#shaking.set(remote, socket);
      socket.once('close', () => this.#shaking.delete(remote));
    });
    server.on('tlsClientError', (reason, socket) => {
      this.#onTlsRefused?.(formatRemote(socket), reason);
      socket.destroy();
    });
    return server;
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
  }
}

function formatRemote({ remoteAddress = '?', remotePort = 0 }: Socket): Address {
  return formatAddress(remoteAddress, remotePort);
}

function invalid(address: Address): Error {
  return Object.assign(new Error(`EINVAL: ${address} is not host:port`), { code: 'EINVAL' });
}
