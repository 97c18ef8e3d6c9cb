import type { Clock, Random } from '@holdfast/io';
import { badRequest, DEADLINE_MS_DEFAULT } from '@holdfast/wire';
import { GatewayClient } from '../api/gateway-client.ts';
import { FlowControl } from '../base/flow/flow-control.ts';
import { GatewayList } from '../http/gateway-list.ts';
import type { HttpExchange } from '../http/http-exchange.ts';
import { PipeliningExchange } from '../http/pipelining-exchange.ts';
import type { ConnectOptions, TlsOptions } from './connect-options.ts';

/** What a client of gateways needs from its JavaScript runtime. */
export interface Runtime {
  readonly createClock: () => Clock;
  readonly createRandom: () => Random;
  readonly createExchange: (origin: URL, clock: Clock, tls: TlsOptions | undefined) => HttpExchange;
  /** Absent where programs know neither their host nor their process. */
  readonly nameProcess?: () => string | undefined;
  /** Timers, promises and connections belong to the incoming request that has created them, and end with it (ADR 0176). */
  readonly hasRequestScopes: boolean;
}

/** @throws HoldfastError `HF_BAD_REQUEST` for an option that would have no effect */
export function openGateways(
  origins: readonly string[],
  options: ConnectOptions,
  runtime: Runtime,
): GatewayClient {
  const { clock = runtime.createClock(), random = runtime.createRandom() } = options;
  const { clusterId, tls, traceparent, pipelining = !runtime.hasRequestScopes } = options;
  if (clusterId !== undefined)
    throw badRequest(
      'connect(): clusterId applies to holdfast:// only, and would have no effect with a gateway',
    );
  if (tls !== undefined && !origins.every((origin) => origin.startsWith('https:')))
    throw badRequest('connect(): tls would have no effect with http://; use https://');
  if ((tls?.cert === undefined) !== (tls?.key === undefined))
    throw badRequest('connect(): tls needs both cert and key, or neither');
  const { deadlineMs = DEADLINE_MS_DEFAULT, token = '', observer = {} } = options;
  const flow = new FlowControl({ clock, deadlineMs }, random, observer);
  const each = origins.map((origin) => {
    const exchange = runtime.createExchange(new URL(origin), clock, tls);
    return pipelining ? new PipeliningExchange(exchange, clock, flow.pipelines) : exchange;
  });
  const http = each.length === 1 ? each[0] : new GatewayList(each, clock);
  const isolatesCalls = runtime.hasRequestScopes && !pipelining;
  return new GatewayClient(
    { http, clock, random, observer, token, deadlineMs, traceparent, isolatesCalls },
    runtime.nameProcess?.(),
    flow,
  );
}
