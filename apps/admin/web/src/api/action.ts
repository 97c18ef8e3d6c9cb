import { state } from '../live/live.ts';
import { curlLine } from '../parts/shell-lines.ts';
import { describeChangeError, request } from './request.ts';
import { changes } from './resource.ts';

const GATEWAY = 'v1/gateway/';

/** A request that changes something. The page sends it, and shows it as a `curl` command. */
export interface Action {
  readonly method: 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Relative to the page. Below `v1/gateway/`, it is for the API of a gateway. */
  readonly path: string;
  readonly body?: object;
}

/** The address of the API, for displayed commands. It has a placeholder for a user who may not monitor the cluster. */
export function gatewayUrl(): string {
  const gateways = state.value?.gateways ?? [];
  return (gateways.find(({ isUp }) => isUp) ?? gateways[0])?.url ?? 'http://GATEWAY';
}

export function keyspacePath(keyspace: string): string {
  return `${GATEWAY}keyspaces/${encodeURIComponent(keyspace)}`;
}

/** The keyspaces that an action names: in its path, or as the member `keyspace` of a job's parameters or of a grant. */
export function listNamedKeyspaces({ path, body = {} }: Action): readonly string[] {
  const named = `${path} ${JSON.stringify(body)}`.matchAll(
    /^v1\/gateway\/keyspaces\/([\w.-]+)|"keyspace":"([\w.-]+)"/g,
  );
  return Array.from(named, ([, inPath, inBody]) => inPath ?? inBody ?? '');
}

function toContent(body: object | undefined) {
  return body === undefined
    ? {}
    : { headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) };
}

export function toCurl({ method, path, body }: Action): string {
  const admin = new URL('.', location.href).href;
  const [server, rest] = path.startsWith(GATEWAY)
    ? [gatewayUrl(), `/v1/${path.slice(GATEWAY.length)}`]
    : [admin, path];
  return curlLine(server, { method, path: rest, ...toContent(body) });
}

/** The failure of an action's request, which is its `cause`, with a message for the user. */
export class ActionError extends Error {}

/** @param ifVersion of what the action replaces @returns the JSON of the response, if it has a body @throws ActionError */
export async function perform({ method, path, body }: Action, ifVersion?: number): Promise<unknown> {
  const content = toContent(body);
  const headers = { ...content.headers, ...(ifVersion !== undefined && { 'If-Match': `"${ifVersion}"` }) };
  try {
    const response = await request(path, { method, ...content, headers });
    return response.status === 204 ? undefined : await response.json();
  } catch (error) {
    throw new ActionError(describeChangeError(error), { cause: error });
  } finally {
    changes.value++;
  }
}
