import type { GatewayCluster } from './gateway-cluster.ts';

export interface Grant {
  readonly role: string;
  readonly keyspace: string;
  readonly prefix?: string;
}

/** A new API key of the tenant `acme`. */
export async function createApiKey(
  { http }: GatewayCluster,
  ...grants: readonly Grant[]
): Promise<{ readonly id: string; readonly key: string }> {
  const { status, body } = await http.request('POST', '/v1/api-keys', {
    body: JSON.stringify({ tenant: 'acme', grants }),
    headers: { 'content-type': 'application/json' },
  });
  if (status !== 201) throw new Error(`${status}: ${body.toString()}`);
  return JSON.parse(body.toString()) as { readonly id: string; readonly key: string };
}
