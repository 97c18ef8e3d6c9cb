import { X509Certificate } from 'node:crypto';
import { Agent as HttpAgent, type IncomingMessage, type OutgoingHttpHeaders, request } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import { checkServerIdentity, createSecureContext, getCACertificates } from 'node:tls';

/** Idle connections are closed after this time, before a gateway would close them, in milliseconds. */
const AGENT_OPTIONS = { keepAlive: true, timeout: 4000 } as const;

/** What is trusted in addition to the default authorities of Node.js, in PEM. */
export interface GatewayTrust {
  /** The authority of the cluster. */
  readonly tlsCa?: string | undefined;
  /**
   * The certificate of this process. A gateway that has its private key is trusted under any name, so that the parts of
   * `--single` reach each other at a local address with a certificate for a public name.
   */
  readonly httpsCert?: string | undefined;
}

export interface GatewayRequest {
  readonly method?: string;
  readonly headers?: OutgoingHttpHeaders;
  readonly body?: Uint8Array | undefined;
  /** Ends the request, including the body of its response. */
  readonly signal: AbortSignal;
}

/** No connection was established, so the gateway has not received the request. */
export class NotConnectedError extends Error {
  override readonly name = 'NotConnectedError';
}

/** Requests to gateways over HTTP or HTTPS. They never present a certificate, so they have only the rights of their token. */
export class GatewayConnections {
  readonly #getTrust: () => GatewayTrust;
  readonly #plain = new HttpAgent(AGENT_OPTIONS);
  #secure: { readonly trust: GatewayTrust; readonly agent: HttpsAgent } | undefined;

  /** @param getTrust called for every request; returns another object when something has changed */
  constructor(getTrust: () => GatewayTrust = () => NO_TRUST) {
    this.#getTrust = getTrust;
  }

  /**
   * Resolves with the head of the response. The caller must read or destroy its body. Redirections are not followed.
   *
   * @throws NotConnectedError, also for a certificate that is not trusted; Error when the request may have arrived
   */
  send(url: string, { body, ...options }: GatewayRequest): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const isSecure = url.startsWith('https:');
      const outgoing = request(url, { ...options, agent: isSecure ? this.#secureAgent() : this.#plain });
      let isConnected = false;
      outgoing.once('socket', (socket) => {
        if (outgoing.reusedSocket) isConnected = true;
        else socket.once(isSecure ? 'secureConnect' : 'connect', () => (isConnected = true));
      });
      outgoing.on('error', (cause) =>
        reject(isConnected ? cause : new NotConnectedError(cause.message, { cause })),
      );
      if (body !== undefined) outgoing.setHeader('content-length', body.length);
      outgoing.once('response', resolve).end(body);
    });
  }

  /** Created on demand, because the default authorities take megabytes. The connections of the previous one end when idle. */
  #secureAgent(): HttpsAgent {
    const trust = this.#getTrust();
    if (this.#secure?.trust !== trust) this.#secure = { trust, agent: createSecureAgent(trust) };
    return this.#secure.agent;
  }
}

const NO_TRUST: GatewayTrust = {};

function createSecureAgent({ tlsCa, httpsCert }: GatewayTrust): HttpsAgent {
  const own = httpsCert === undefined ? undefined : new X509Certificate(httpsCert);
  const ca = [...getCACertificates(), tlsCa, own?.toString()].filter((pem) => pem !== undefined);
  return new HttpsAgent({
    ...AGENT_OPTIONS,
    secureContext: createSecureContext({ ca, allowPartialTrustChain: true }),
    checkServerIdentity: (host, certificate) =>
      own?.raw.equals(certificate.raw) === true ? undefined : checkServerIdentity(host, certificate),
  });
}
