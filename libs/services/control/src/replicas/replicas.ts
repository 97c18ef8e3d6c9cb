import {
  copyBytes,
  EMPTY_BYTES,
  type KeyspaceId,
  type NodeId,
  type RangeId,
  type Revision,
} from '@holdfast/io';
import {
  asIs,
  type CallOptions,
  type EvaluateOperation,
  execute,
  type OpResult,
  type Transport,
} from '@holdfast/transport';
import {
  Consistency,
  encodeMaintenanceRequest,
  HoldfastError,
  type MaintenanceRequest,
  OpKind,
  readCompactionStatus,
  readRowDigest,
} from '@holdfast/wire';
import { skipEntry, type SkipEntryOptions } from './skip-entry.ts';

/** What one node has of some rows, or why it has not responded. */
export interface ReplicaDigest {
  readonly node: NodeId;
  readonly checksum: number | undefined;
  readonly failure: HoldfastError | undefined;
}

/** Some rows of a keyspace, compared on several nodes at one revision. */
export interface ComparedRows {
  readonly revision: number;
  readonly rows: number;
  readonly bytes: number;
  readonly digests: readonly ReplicaDigest[];
  /** All nodes that have responded have the same. */
  readonly agree: boolean;
  /** Where the next rows begin; undefined: there are no more. */
  readonly next: Uint8Array | undefined;
}

type Place = Pick<EvaluateOperation, 'keyspace' | 'key' | 'node'>;

/** Comparisons of the same rows, when writes and the end of the retention come between. */
const TRIES_MAX = 5;

/** The replicas of rows, one by one. Only over `holdfast://`. */
export class Replicas {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /**
   * Compares rows from the key `from` on, some thousands at a time. A node that finds damage in its files gets it repaired and
   * responds afterwards, if the deadline allows that.
   */
  async compare(
    keyspace: KeyspaceId,
    from: Uint8Array,
    nodes: readonly NodeId[],
    options: CallOptions = {},
  ): Promise<ComparedRows> {
    for (let tries = 1; ; tries++) {
      const compared = await this.#compare({ keyspace, key: from }, nodes, options);
      const hasMoved = compared.digests.some(({ failure }) => failure?.code === 'HF_COMPACTED');
      if (!hasMoved || tries === TRIES_MAX) return compared;
    }
  }

  async #compare(place: Place, nodes: readonly NodeId[], options: CallOptions): Promise<ComparedRows> {
    // What the leader has applied: the others have it now, or soon.
    const { revision } = await this.#sendRequest(place, { kind: 'indexes' }, options);
    const sent = nodes.map(async (node) => {
      try {
        const result = await this.#digest({ ...place, node }, revision, options);
        const digest = readRowDigest(result.value);
        const next = digest.next ?? result.resumeKey;
        return { node, digest, next: next === undefined ? undefined : copyBytes(next) };
      } catch (error) {
        if (!(error instanceof HoldfastError) || options.signal?.aborted === true) throw error;
        return { node, failure: error };
      }
    });
    const responses = await Promise.all(sent);
    const first = responses.find(({ digest }) => digest !== undefined);
    const { rows = 0, bytes = 0, checksum } = first?.digest ?? {};
    return {
      revision,
      rows,
      bytes,
      digests: responses.map(({ node, digest, failure }) => ({ node, checksum: digest?.checksum, failure })),
      agree: responses.every(({ digest }) => digest === undefined || digest.checksum === checksum),
      next: first?.next,
    };
  }

  async #digest(place: Place, revision: Revision, options: CallOptions): Promise<OpResult> {
    const request = { kind: 'digest' } as const;
    const weak = { ...place, consistency: Consistency.eventual };
    try {
      return await this.#sendRequest({ ...weak, revision }, request, options);
    } catch (error) {
      if (!(error instanceof HoldfastError) || error.code !== 'HF_COMPACTED') throw error;
      // The last write was long ago: then the latest state is that of the revision.
      const latest = await this.#sendRequest({ ...weak, minRevision: revision }, request, options);
      if (latest.revision !== revision) throw error;
      return latest;
    }
  }

  /**
   * Merges the files of a node that hold rows of the keyspace, and drops deleted and old versions that are not kept any more.
   * It continues by itself.
   *
   * @param name of this compaction: repeating the request does not begin another one
   * @returns whether it has ended, in all ranges
   */
  async compact(
    keyspace: KeyspaceId,
    node: NodeId,
    name: string,
    options: CallOptions = {},
  ): Promise<boolean> {
    for (let key: Uint8Array | undefined = EMPTY_BYTES; key !== undefined;) {
      const place = { keyspace, key, consistency: Consistency.eventual, node };
      const { value, resumeKey }: OpResult = await this.#sendRequest(
        place,
        { kind: 'compact', name },
        options,
      );
      if (!readCompactionStatus(value)) return false;
      key = resumeKey === undefined ? undefined : copyBytes(resumeKey);
    }
    return true;
  }

  /**
   * Makes a stopped range continue without the entry of its log that its replicas cannot apply. The writes in that entry have no
   * effect, and none of them was acknowledged. It can be repeated after a failure, and needs neither a leader nor `meta`.
   *
   * @returns the nodes whose replicas skip the entry
   * @throws HoldfastError `HF_CONFLICT` unless a replica has stopped at the entry and none has applied it; `HF_DEADLINE_EXCEEDED`
   * when a member of the range does not respond
   */
  skipEntry(range: RangeId, entry: number, options: SkipEntryOptions = {}): Promise<readonly NodeId[]> {
    return skipEntry(this.#transport, range, entry, options);
  }

  #sendRequest(
    place: Omit<EvaluateOperation, 'kind' | 'value'>,
    request: MaintenanceRequest,
    { deadlineMs, signal }: CallOptions,
  ): Promise<OpResult> {
    const operation = {
      ...place,
      kind: OpKind.maintenance,
      value: encodeMaintenanceRequest(request),
      deadlineMs,
    };
    return execute(this.#transport, operation, asIs, signal);
  }
}
