import type { Client, GatewayClient } from '@holdfast/client';
import { connect as connectOverHttp } from '@holdfast/client/http';
import {
  connect as connectClient,
  type ConnectOptions,
  connectToNodes as connectDirectly,
  type DirectClient,
} from '@holdfast/client/node';

/** The deadline of requests whose test is not about deadlines. The default of five seconds is too short on a saturated machine. */
export const LONG_DEADLINE_MS = 30_000;

/** The root key of every launched cluster, which its data nodes accept too. Nodes without a token ignore it. */
export const LAUNCHED_KEY = 'hf_dev_the-root-key-of-the-clusters-of-tests';

/** `connect` of the client library, with {@link LONG_DEADLINE_MS} as the default deadline, and {@link LAUNCHED_KEY} for nodes. */
export function connect(target: string, options: ConnectOptions = {}): Promise<Client> {
  const token = target.startsWith('holdfast:') ? LAUNCHED_KEY : undefined;
  return connectClient(target, { deadlineMs: LONG_DEADLINE_MS, token, ...options });
}

/** {@link connect} for `holdfast://`. */
export function connectToNodes(target: string, options: ConnectOptions = {}): Promise<DirectClient> {
  return connectDirectly(target, { deadlineMs: LONG_DEADLINE_MS, token: LAUNCHED_KEY, ...options });
}

/** {@link connect} for `http://` and `https://`. */
export function connectToGateway(target: string, options: ConnectOptions = {}): Promise<GatewayClient> {
  return connectOverHttp(target, { deadlineMs: LONG_DEADLINE_MS, ...options });
}
