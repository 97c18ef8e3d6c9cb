import { constants, type X509Certificate } from 'node:crypto';
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { createSecureContext, createServer, type SecureContextOptions, type TLSSocket } from 'node:tls';
import { parseCertificates, toTrustAnchors } from '@holdfast/service';
import type { FastifyInstance } from 'fastify';
import { recordCertificate } from './client-certificate.ts';
import type { HttpsSettings } from './https-settings.ts';

/** From the start of a connection to the end of its TLS handshake, in milliseconds. */
export const HTTPS_HANDSHAKE_MS_MAX = 10_000;

/**
 * Terminates TLS 1.2 and 1.3 for all connections of a server, and passes them on to its HTTP side. Call this after `addHttp2`
 * and everything else that listens for connections: it offers both versions of HTTP by ALPN (RFC 7301).
 *
 * A connection in its handshake counts as one without a valid token. With `httpsClientCa`, clients are asked for a
 * certificate, and can do without one: see `findCredential`.
 *
 * @returns uses other certificates for new connections; it throws and changes nothing when they are invalid
 * @throws Error when certificate or key are invalid, or do not match
 */
export function addHttps(fastify: FastifyInstance, settings: HttpsSettings): (next: HttpsSettings) => void {
  const http = fastify.server as Server;
  const listeners = http.listeners('connection') as ((this: Server, socket: Socket) => void)[];
  /** The connections in their handshake. Node.js does not link a `TLSSocket` to its socket, but the addresses do. */
  const handshakes = new Map<string, { readonly socket: Socket; readonly timer: NodeJS.Timeout }>();
  let authorities = listAuthorities(settings);
  // It does not listen: it gets its connections from the HTTP server.
  const tls = createServer({
    ...toContextOptions(settings),
    ALPNProtocols: ['h2', 'http/1.1'],
    requestCert: settings.httpsClientCa !== undefined,
    rejectUnauthorized: false,
  });
  tls.on('tlsClientError', (_error, socket) => socket.destroy());
  tls.on('secureConnection', (secure: TLSSocket) => {
    const id = identify(secure);
    const handshake = handshakes.get(id);
    if (handshake === undefined) {
      secure.destroy();
      return;
    }
    handshakes.delete(id);
    clearTimeout(handshake.timer);
    fastify.connections?.release(handshake.socket);
    // Another handshake could change the certificate, and costs the server more than the client (RFC 9113, section 9.2.1).
    secure.disableRenegotiation();
    secure.allowHalfOpen = true;
    recordCertificate(secure, () => authorities);
    for (const listener of listeners) listener.call(http, secure);
  });

  http.removeAllListeners('connection');
  http.on('connection', (socket: Socket) => {
    const id = identify(socket);
    // Not a timeout of the socket, which every byte would restart.
    const timer = setTimeout(() => socket.destroy(), HTTPS_HANDSHAKE_MS_MAX);
    handshakes.set(id, { socket, timer });
    socket.once('close', () => {
      clearTimeout(timer);
      if (handshakes.get(id)?.socket === socket) handshakes.delete(id);
    });
    fastify.connections?.accept(socket);
    // A client that ends its side during the handshake is gone.
    socket.allowHalfOpen = false;
    tls.emit('connection', socket);
  });
  fastify.addHook('preClose', (done) => {
    for (const { socket } of handshakes.values()) socket.destroy();
    done();
  });
  return (next) => {
    const options = toContextOptions(next);
    const trusted = listAuthorities(next);
    createSecureContext(options);
    tls.setSecureContext(options);
    authorities = trusted;
  };
}

function toContextOptions({ httpsCert, httpsKey, httpsClientCa }: HttpsSettings): SecureContextOptions {
  const common = { cert: httpsCert, key: httpsKey, minVersion: 'TLSv1.2' } as const;
  // A resumed session lacks the intermediate certificates of its client, so its authority would be unknown.
  return httpsClientCa === undefined
    ? common
    : { ...common, ca: toTrustAnchors(httpsClientCa), secureOptions: constants.SSL_OP_NO_TICKET };
}

function listAuthorities({ httpsClientCa = '' }: HttpsSettings): ReadonlyMap<string, X509Certificate> {
  return new Map(parseCertificates(httpsClientCa).map((authority) => [authority.fingerprint256, authority]));
}

/** Unique among the open connections of one port. */
function identify({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
