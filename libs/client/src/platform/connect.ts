/**
 * Connects to a cluster from Node.js.
 *
 * @module @holdfast/client/node
 */
import { env } from 'node:process';
import { badRequest, DEADLINE_MS_DEFAULT } from '@holdfast/wire';
import { Access } from '../api/access.ts';
import { Client } from '../api/client.ts';
import { parseGateways, parseTarget } from '../api/target.ts';
import { checkCall } from '../api/arguments/signature.ts';
import { AdminRoutes } from '../http/admin-routes.ts';
import { CoordinationRoutes } from '../http/coordination-routes.ts';
import { GatewayList } from '../http/gateway-list.ts';
import { RestCluster } from '../http/rest-cluster.ts';
import { RestCoordination } from '../http/rest-coordination.ts';
import { RestIndexes } from '../http/rest-indexes.ts';
import { RestKeyspaces } from '../http/rest-keyspaces.ts';
import { RestStatements } from '../http/rest-statements.ts';
import { RestTransport } from '../http/rest-transport.ts';
import { IdempotentWrites } from '../base/retry/idempotent-writes.ts';
import { targetOfEnvironment } from './environment.ts';
import { NodeHttpExchange } from './node-http-exchange.ts';
import { CONNECT } from './platform-signatures.ts';
import { type Platform, realPlatform, type TlsIdentity } from './platform.ts';
import type { ConnectOptions, TlsOptions } from './connect-options.ts';

export type { ConnectOptions, TlsIdentity, TlsOptions };

/**
 * Connects a client: over TCP directly to the nodes, or over HTTP to a gateway.
 *
 * ```ts
 * await using db = await connect('holdfast://127.0.0.1:7711,127.0.0.1:7712');
 * await using web = await connect('http://127.0.0.1:7700', { token });
 * ```
 *
 * Both have the same interface, including watches, transactions and lookups of idempotency keys. Over HTTP:
 * - `HF_UNSUPPORTED` is thrown, before anything is sent, for ranges and replicas, the purge of keyspaces, idempotency keys
 *   beyond printable ASCII, increments beyond 2^53 and counts beyond a million. {@link Client.access} needs HTTP.
 * - `getMany`, `setMany` and batches share requests; every other call has its own.
 * - Of several gateways, one is used until it fails, then the next. A write that may have arrived is repeated there under
 *   its idempotency key.
 * - Idempotency keys belong to the tenant of the token: {@link Client.operation} finds writes over a gateway. Its
 *   record has no `payload`.
 * - In scans, transactions and watches, line breaks between the tokens of a JSON value become blanks.
 * - Each watch has its own connection, 1,024 at most. After 7 s without data, the watch resumes over a new connection.
 * - Of the options, `token`, `tls`, `deadlineMs`, `clock`, `random`, `observer` and `traceparent` apply; `exactlyOnce` always holds.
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
export async function connect(target?: string, options: ConnectOptions = {}): Promise<Client> {
  const client = open(target, options);
  try {
    await client.ready();
  } catch (error) {
    await client.close();
    throw error;
  }
  return client;
}

/**
 * {@link connect} without waiting: operations wait for the connection until their deadline. For libraries whose
 * constructors cannot wait.
 */
export function open(target?: string, options: ConnectOptions = {}): Client {
  checkCall('connect', CONNECT, [target, options]);
  if (target === undefined) {
    const found = targetOfEnvironment(env);
    return open(found.target, {
      ...options,
      token: options.token ?? found.token,
      tls: options.tls ?? found.tls,
    });
  }
  const { tls, ...others } = options;
  const given = Object.entries(others).filter(([, value]) => value !== undefined);
  const gateways = parseGateways(target);
  const identity = gateways === undefined ? toIdentity(tls) : undefined;
  const platform = { ...realPlatform(identity), ...(Object.fromEntries(given) as typeof others) };
  if (gateways !== undefined) return overGateways(gateways, options, platform);
  const {
    exactlyOnce = true,
    agent,
    auditOrigin = () => ({ actor: { type: 'client' }, process: agent }),
  } = options;
  return new Client({ ...platform, seeds: parseTarget(target), exactlyOnce, auditOrigin });
}

function toIdentity(tls: TlsOptions | undefined): TlsIdentity | undefined {
  if (tls === undefined) return undefined;
  const { cert, key, ca } = tls;
  if (cert !== undefined && key !== undefined && ca !== undefined) return { cert, key, ca };
  throw badRequest('connect(): for holdfast://, tls needs cert, key and ca');
}

function overGateways(
  origins: readonly string[],
  options: ConnectOptions,
  { clock, random }: Platform,
): Client {
  const { clusterId, tls, traceparent } = options;
  if (clusterId !== undefined)
    throw badRequest(
      'connect(): clusterId applies to holdfast:// only, and would have no effect with a gateway',
    );
  if (tls !== undefined && !origins.every((origin) => origin.startsWith('https:')))
    throw badRequest('connect(): tls would have no effect with http://; use https://');
  if ((tls?.cert === undefined) !== (tls?.key === undefined))
    throw badRequest('connect(): tls needs both cert and key, or neither');
  const { deadlineMs = DEADLINE_MS_DEFAULT, token = '', observer = {} } = options;
  const each = origins.map((origin) => new NodeHttpExchange(new URL(origin), clock, { traceparent, tls }));
  const http = each.length === 1 ? each[0] : new GatewayList(each);
  const rest = new RestTransport({ http, clock, random, observer, token, deadlineMs });
  const routes = new AdminRoutes({ http, clock, token, deadlineMs });
  return new Client({
    // Proxies may repeat any write when its connection ends.
    transport: new IdempotentWrites(rest, random),
    statements: new RestStatements(rest, random),
    indexes: new RestIndexes(routes),
    keyspaces: new RestKeyspaces(routes),
    cluster: new RestCluster(clock, routes),
    access: new Access(routes),
    coordination: new RestCoordination(
      new CoordinationRoutes({ http, clock, random, token, deadlineMs, isClosed: () => rest.isClosed }),
    ),
    clock,
    random,
    deadlineMs,
  });
}
