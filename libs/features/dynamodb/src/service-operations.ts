/** The operations that describe the service itself. */
import type { Call } from './requests/call.ts';

/** Holdfast has no quotas of capacity. This is the greatest number that every client can parse. */
const UNITS = 2 ** 31 - 1;
const ENDPOINT_MINUTES = 24 * 60;

/** `DescribeLimits`: reports quotas that no table reaches. */
export function describeLimits(): Promise<object> {
  return Promise.resolve({
    AccountMaxReadCapacityUnits: UNITS,
    AccountMaxWriteCapacityUnits: UNITS,
    TableMaxReadCapacityUnits: UNITS,
    TableMaxWriteCapacityUnits: UNITS,
  });
}

/** `DescribeEndpoints`: the client stays with the address that it has used, which can be that of a load balancer. */
export function describeEndpoints({ host }: Call): Promise<object> {
  return Promise.resolve({
    Endpoints: host === undefined ? [] : [{ Address: host, CachePeriodInMinutes: ENDPOINT_MINUTES }],
  });
}
