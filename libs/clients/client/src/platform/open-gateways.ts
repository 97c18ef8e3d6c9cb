import { badRequest, DEADLINE_MS_DEFAULT } from '@holdfast/wire';
import { GatewayClient } from '../api/gateway-client.ts';
import { GatewayList } from '../http/gateway-list.ts';
import type { ConnectOptions } from './connect-options.ts';
import { NodeHttpExchange } from './node-http-exchange.ts';
import { createClock, createRandom } from './platform.ts';
import { PipeliningExchange } from '../http/pipelining-exchange.ts';

/** @throws HoldfastError `HF_BAD_REQUEST` for an option that would have no effect */
export function openGateways(origins: readonly string[], options: ConnectOptions): GatewayClient {
  const { clock = createClock(), random = createRandom() } = options;
  const { clusterId, tls, traceparent, pipelining = true } = options;
  if (clusterId !== undefined)
    throw badRequest(
      'connect(): clusterId applies to holdfast:// only, and would have no effect with a gateway',
    );
  if (tls !== undefined && !origins.every((origin) => origin.startsWith('https:')))
    throw badRequest('connect(): tls would have no effect with http://; use https://');
  if ((tls?.cert === undefined) !== (tls?.key === undefined))
    throw badRequest('connect(): tls needs both cert and key, or neither');
  const { deadlineMs = DEADLINE_MS_DEFAULT, token = '', observer = {} } = options;
  const each = origins.map((origin) => {
    const exchange = new NodeHttpExchange(new URL(origin), clock, { tls });
    return pipelining ? new PipeliningExchange(exchange, clock) : exchange;
  });
  const http = each.length === 1 ? each[0] : new GatewayList(each, clock);
  return new GatewayClient({ http, clock, random, observer, token, deadlineMs, traceparent });
}
