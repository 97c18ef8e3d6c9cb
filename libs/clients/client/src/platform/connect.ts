/**
 * Connects to a cluster from Node.js.
 *
 * @module @holdfast/client/node
 */
import { badRequest } from '@holdfast/wire';
import type { Client } from '../api/client.ts';
import type { GatewayClient } from '../api/gateway-client.ts';
import { parseGateways, parseTarget } from '../api/target.ts';
import { nameProcess, realPlatform, type TlsIdentity } from './platform.ts';
import type { ConnectOptions, TlsOptions } from './connect-options.ts';
import { DirectClient } from '../direct/direct-client.ts';
import { resolveTarget } from './environment.ts';
import { NODE_RUNTIME } from './node-http-exchange.ts';
import { openGateways } from './open-gateways.ts';
import { whenReady } from './target.ts';

export type { ConnectOptions, DirectClient, TlsIdentity, TlsOptions };

/**
 * Connects a client: over TCP directly to the nodes, or over HTTP to a gateway.
 *
 * ```ts
 * await using db = await connect('holdfast://127.0.0.1:7711,127.0.0.1:7712', { token });
 * await using web = await connect('http://127.0.0.1:7700', { token });
 * ```
 *
 * Both have the same methods. `@holdfast/client/http` has this function without the code for `holdfast://`. Over HTTP:
 * - Concurrent calls share requests, and each is answered as soon as it has ended.
 * - Of several gateways, one is used until it fails, then the next. A write that may have arrived is repeated there under
 *   its idempotency key.
 * - Idempotency keys belong to the tenant of the token: {@link Client.operation} finds writes over a gateway. Its
 *   record has no `payload`.
 * - In scans, transactions and watches, line breaks between the tokens of a JSON value become blanks.
 * - Each watch has its own connection, 1,024 at most. After 7 s without data, the watch resumes over a new connection.
 * - Of the options, `token`, `tls`, `deadlineMs`, `clock`, `random`, `observer`, `pipelining` and `traceparent` apply; `exactlyOnce` always holds.
 *
 * Every write has an idempotency key, so the failure of a node does not end it: see {@link ConnectOptions.exactlyOnce}.
 *
 * @param target `holdfast://host:port[,host:port …]`: nodes to contact first, of which one must respond; or
 *   `http://host:port[,host:port …]`, likewise `https://`: gateways.
 *   Default: `HOLDFAST_URL`, with the token in `HOLDFAST_TOKEN` or in
 *   the file that `HOLDFAST_TOKEN_FILE` names, unless `options` has one. For `https://`, the default of `tls` then comes from
 *   the files in `HOLDFAST_CA_FILE`, `HOLDFAST_CLIENT_CERT_FILE` and `HOLDFAST_CLIENT_KEY_FILE`.
 * @throws HoldfastError `HF_BAD_REQUEST` when the target or an option is not understood, and what {@link Client.ready} throws; Error
 *   when certificate and key do not fit together.
 */
export function connect(target: `http${string}`, options?: ConnectOptions): Promise<GatewayClient>;
/** Connects to gateways or to data nodes. The result has the methods that both support. */
export function connect(target?: string, options?: ConnectOptions): Promise<Client>;
export async function connect(target?: string, options: ConnectOptions = {}): Promise<Client> {
  return whenReady(open(target, options));
}

/**
 * {@link connect} without waiting: operations wait for the connection until their deadline. For libraries whose
 * constructors cannot wait.
 */
export function open(target?: string, options: ConnectOptions = {}): Client {
  const resolved = resolveTarget(target, options);
  const origins = parseGateways(resolved.target);
  return origins === undefined
    ? openNodes(resolved.target, resolved.options)
    : openGateways(origins, resolved.options, NODE_RUNTIME);
}

/** {@link connect} for `holdfast://` only, with the further methods that backups and tools need. */
export async function connectToNodes(target?: string, options: ConnectOptions = {}): Promise<DirectClient> {
  const resolved = resolveTarget(target, options);
  return whenReady(openNodes(resolved.target, resolved.options));
}

function openNodes(target: string, { tls, token, ...options }: ConnectOptions): DirectClient {
  const {
    exactlyOnce = true,
    agent,
    auditOrigin = () => ({ actor: { type: 'client' }, process: agent }),
  } = options;
  const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
  return new DirectClient(
    {
      ...realPlatform(toIdentity(tls)),
      ...given,
      ...(typeof token === 'function' ? { currentToken: token } : { token }),
      seeds: parseTarget(target),
      exactlyOnce,
      auditOrigin,
    },
    nameProcess(),
  );
}

function toIdentity(tls: TlsOptions | undefined): TlsIdentity | undefined {
  if (tls === undefined) return undefined;
  const { cert, key, ca } = tls;
  if (cert !== undefined && key !== undefined && ca !== undefined) return { cert, key, ca };
  throw badRequest('connect(): for holdfast://, tls needs cert, key and ca');
}
