import { json } from 'node:stream/consumers';
import type { ConsoleOptions } from './web-console.ts';
import type { GatewaySlowQueries, SlowQueryList } from './messages.ts';

const RESPONSE_MS_MAX = 5000;

/** Reads the slow query log of every gateway with the caller's token, which each of them authorizes. Never rejects. */
export function readSlowQueries(
  { gateways, connections }: Pick<ConsoleOptions, 'gateways' | 'connections'>,
  authorization: string | undefined,
): Promise<readonly GatewaySlowQueries[]> {
  const headers = authorization === undefined ? {} : { authorization };
  return Promise.all(
    gateways.map(async (url): Promise<GatewaySlowQueries> => {
      try {
        const signal = AbortSignal.timeout(RESPONSE_MS_MAX);
        const response = await connections.send(`${url}/v1/slow-queries`, { headers, signal });
        const body = await json(response);
        if (response.statusCode === 200) return { url, log: body as SlowQueryList };
        return { url, failure: `responds with status ${response.statusCode}` };
      } catch {
        return { url, failure: 'does not respond' };
      }
    }),
  );
}
