import { isKeyspaceName } from '@holdfast/catalog';
import {
  changeSettings,
  checkedSettings,
  checkKeyspaceName,
  type DescribeOptions,
  type KeyspaceInfo,
  type Keyspaces,
  type KeyspaceSettings,
  type KeyspaceRepair,
  type ReplicaState,
} from '@holdfast/control';
import type { CallOptions } from '@holdfast/transport';
import { HoldfastError, keyspaceNotFound, LEADERLESS_REPLICAS_MAX, isErrorCode } from '@holdfast/wire';
import { fromJsonForm, toJsonForm } from '@holdfast/coordination';
import { nodeId, type Revision } from '@holdfast/io';
import type { AdminRoutes } from './admin-routes.ts';
import { type KeyspaceJson, type ReplicaJson } from './keyspace-json.ts';

/** Only the gateway knows the factor of a keyspace, and compares the levels of an update with it. */
const LARGEST_FACTOR = { replication: { mode: 'leaderless', factor: LEADERLESS_REPLICAS_MAX } } as const;
const PATH = '/v1/keyspaces';
/** A gateway reads the record, and then does the work. */
const STEPS = 2;

/** Keyspaces through a gateway, which shows only those in which the token has a right, and purges deleted ones by itself. */
export class RestKeyspaces implements Keyspaces {
  readonly #routes: AdminRoutes;

  constructor(routes: AdminRoutes) {
    this.#routes = routes;
  }

  async create(
    name: string,
    settings: KeyspaceSettings = {},
    options: CallOptions = {},
  ): Promise<KeyspaceInfo> {
    checkKeyspaceName(name);
    const body = toJsonForm({ name, ...checkSettings(settings) });
    return toKeyspaceInfo(
      await this.#routes.ask({ method: 'POST', target: PATH, body, steps: STEPS }, options),
    );
  }

  async list({ sizes = false, ...options }: DescribeOptions = {}): Promise<readonly KeyspaceInfo[]> {
    const [path, steps] = sizes ? [`${PATH}?sizes=true`, STEPS] : [PATH, 1];
    return (await this.#routes.list<KeyspaceJson>(path, 'keyspaces', options, steps)).map(toKeyspaceInfo);
  }

  async describe(
    name: string,
    { sizes = false, ...options }: DescribeOptions = {},
  ): Promise<KeyspaceInfo | undefined> {
    try {
      const target = `${buildPath(name)}?settings${sizes ? '&sizes=true' : ''}`;
      return toKeyspaceInfo(
        await this.#routes.ask({ method: 'GET', target, steps: sizes ? STEPS : 1 }, options),
      );
    } catch (error) {
      if (error instanceof HoldfastError && error.code === 'HF_KEYSPACE_NOT_FOUND') return undefined;
      throw error;
    }
  }

  async update(name: string, settings: KeyspaceSettings, options: CallOptions = {}): Promise<KeyspaceInfo> {
    const request = {
      method: 'PATCH',
      target: buildPath(name),
      body: toJsonForm(checkSettings(settings, LARGEST_FACTOR)),
      steps: STEPS,
    } as const;
    return toKeyspaceInfo(await this.#routes.ask(request, options));
  }

  async delete(name: string, options: CallOptions = {}): Promise<KeyspaceInfo> {
    const target = `${buildPath(name)}?confirm=${name}`;
    return toKeyspaceInfo(await this.#routes.ask({ method: 'DELETE', target, steps: STEPS }, options));
  }

  async replicas(name: string, options: CallOptions = {}): Promise<readonly ReplicaState[]> {
    const request = { method: 'GET', target: `${buildPath(name)}/replicas`, steps: STEPS } as const;
    const { replicas } = await this.#routes.ask<{ readonly replicas: readonly ReplicaJson[] }>(
      request,
      options,
    );
    return replicas.map(toReplicaState);
  }

  async repair(name: string, options: CallOptions = {}): Promise<KeyspaceRepair> {
    const steps = STEPS + LEADERLESS_REPLICAS_MAX;
    return await this.#routes.ask({ method: 'POST', target: `${buildPath(name)}/repair`, steps }, options);
  }
}

/** A valid name needs no encoding, and an invalid one belongs to no keyspace. */
function buildPath(name: string): string {
  if (!isKeyspaceName(name)) throw keyspaceNotFound(name);
  return `${PATH}/${name}`;
}

/**
 * The given settings. They are checked here, so that both transports reject them with the same code.
 *
 * @param before the settings that stand in for omitted ones during the check
 */
function checkSettings(settings: KeyspaceSettings, before: KeyspaceSettings = {}): KeyspaceSettings {
  const { replication } = settings;
  checkedSettings(replication === undefined ? settings : changeSettings(before, settings));
  return settings;
}

function toKeyspaceInfo(json: KeyspaceJson): KeyspaceInfo {
  const { full, replicationFactor: _, ...info } = fromJsonForm(json);
  return {
    ...info,
    replication: parseReplication(json),
    revision: info.revision as Revision,
    ...(full === true && { isFull: true }),
  };
}

function parseReplication({ replication }: KeyspaceJson): KeyspaceInfo['replication'] {
  if (typeof replication === 'string') return replication;
  const { mode, factor, write, read, values, nodes } = replication;
  const replicas = nodes.map((node) => ({ node: nodeId(node) }));
  return { mode, factor, write, read, ...(values !== 'latest' && { values }), replicas };
}

function toReplicaState({
  node: id,
  error,
  complete = false,
  keys = 0,
  settled_ms: settledMs,
  others = [],
}: ReplicaJson): ReplicaState {
  const node = nodeId(id);
  if (error !== undefined) {
    return {
      node,
      report: undefined,
      failure: new HoldfastError(isErrorCode(error) ? error : 'HF_UNAVAILABLE'),
    };
  }
  const seen = others.map((other) => {
    const { compared_ms: agoMs, differences = 0, comparison_took_ms: tookMs = 0 } = other;
    const compared = agoMs === undefined ? undefined : { agoMs, differences, tookMs };
    return { node: nodeId(other.node), isConnected: other.connected, owedMs: other.owed_ms, compared };
  });
  return { node, report: { isComplete: complete, keys, settledMs, others: seen }, failure: undefined };
}
