import type { LeaderlessReplication } from '@holdfast/catalog';
import { EMPTY_BYTES, type NodeId } from '@holdfast/io';
import { type Transport, type CallOptions, execute } from '@holdfast/transport';
import {
  Consistency,
  decodeReplicaReport,
  encodeMaintenanceRequest,
  HoldfastError,
  type MaintenanceRequest,
  OpKind,
  readRepairResult,
  type ReplicaReport,
} from '@holdfast/wire';

/** A replica that does not respond within this time is shown as unreachable. Milliseconds. */
const REPORT_MS = 2_000;

/** A replica of a leaderless keyspace: its report, or why there is none. */
export interface ReplicaState {
  readonly node: NodeId;
  readonly report: ReplicaReport | undefined;
  readonly failure: HoldfastError | undefined;
}

/** What a repair of a leaderless keyspace has done. */
export interface KeyspaceRepair {
  /** Versions that some replica lacked, and has now. */
  readonly differences: number;
  /** Nodes that did not respond. */
  readonly unreachable: readonly NodeId[];
}

/** Sends maintenance requests to the replicas of a leaderless keyspace. */
export class LeaderlessReplicas {
  readonly #transport: Transport;
  readonly #keyspace: string;
  readonly #nodes: readonly NodeId[];

  /** @param keyspace its name: with an id that the map lacks, a request would go to a range */
  constructor(transport: Transport, keyspace: string, { replicas }: LeaderlessReplication) {
    this.#transport = transport;
    this.#keyspace = keyspace;
    this.#nodes = replicas.flatMap(({ node, role }) => (role === 'standby' ? [] : [node]));
  }

  async states(options: CallOptions): Promise<readonly ReplicaState[]> {
    const deadlineMs = Math.min(REPORT_MS, options.deadlineMs ?? REPORT_MS);
    return Promise.all(
      this.#nodes.map(async (node) => {
        const bytes = await this.#sendRequest(node, { kind: 'report' }, { ...options, deadlineMs });
        if (bytes instanceof HoldfastError) return { node, report: undefined, failure: bytes };
        return { node, report: decodeReplicaReport(bytes), failure: undefined };
      }),
    );
  }

  /** One replica after the other compares all its versions with the others: afterwards, each has what any of them had. */
  async repair(options: CallOptions): Promise<KeyspaceRepair> {
    let differences = 0;
    const unreachable: NodeId[] = [];
    for (const { node, report } of await this.states(options)) {
      const bytes = report && (await this.#sendRequest(node, { kind: 'repair' }, options));
      if (bytes === undefined || bytes instanceof HoldfastError) unreachable.push(node);
      else differences += readRepairResult(bytes);
    }
    return { differences, unreachable };
  }

  async #sendRequest(
    node: NodeId,
    request: MaintenanceRequest,
    { deadlineMs, signal }: CallOptions,
  ): Promise<Uint8Array | HoldfastError> {
    const operation = {
      kind: OpKind.maintenance,
      keyspace: this.#keyspace,
      key: EMPTY_BYTES,
      value: encodeMaintenanceRequest(request),
      consistency: Consistency.eventual,
      node,
      deadlineMs,
    };
    try {
      return await execute(this.#transport, operation, ({ value }) => value, signal);
    } catch (error) {
      if (!(error instanceof HoldfastError) || signal?.aborted === true) throw error;
      return error;
    }
  }
}
