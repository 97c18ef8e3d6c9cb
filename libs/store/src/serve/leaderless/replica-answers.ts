import { copyBytes, EMPTY_BYTES, type NodeId } from '@holdfast/io';
import { isStorageError } from '@holdfast/lsm';
import {
  encodeLeaderlessAnswer,
  type ErrorCode,
  type Frame,
  HoldfastError,
  LeaderlessKind,
  type LeaderlessRequest,
  readLeaderlessRequest,
  StoredRowsBuilder,
  StoredRowsReader,
} from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import type { Peers } from '../../base/peers/peers.ts';
import { compareVersions, exchangeVersions, repairVersions, settleVersions } from './comparison-answers.ts';
import type { AntiEntropy } from './anti-entropy.ts';
import type { ReplicaDecommission } from './replica-decommission.ts';
import { type LeaderlessKeyspace, findReplica } from './keyspace-replicas.ts';
import type { LeaderlessTree } from './leaderless-tree.ts';
import type { KeyspaceVersions } from './keyspace-versions.ts';
import type { OpenKeyspaces } from './open-keyspaces.ts';

/** How long requests wait for their keyspace, in milliseconds, how many, and how many bytes, beside the last one. */
const EARLY_MS_MAX = 1_000;
const EARLY_REQUESTS_MAX = 256;
const EARLY_BYTES_MAX = 8 * 1024 * 1024;

/** Bytes of versions in the response to a read. The first one is always included. */
const READ_BYTES_MAX = 4 * 1024 * 1024;

/** Requests that copy versions of the whole keyspace. */
const COPIES: ReadonlySet<LeaderlessKind> = new Set([LeaderlessKind.compare, LeaderlessKind.exchange]);

/** Responds to the requests of other replicas. */
export class ReplicaAnswers {
  readonly #context: Pick<NodeContext, 'kernels' | 'clock'>;
  readonly #peers: Pick<Peers, 'sendFrame'>;
  readonly #keyspaces: Pick<OpenKeyspaces, 'get'>;
  readonly #comparisons: Pick<AntiEntropy, 'begin'>;
  readonly #tree: Pick<LeaderlessTree, 'isDamaged'>;
  readonly #handovers: Pick<ReplicaDecommission, 'poll' | 'isRetired'>;
  /** Requests for keyspaces, or of replicas, that are newer than what this node has applied. Oldest first. */
  #early: { readonly peer: NodeId; readonly request: LeaderlessRequest; readonly sinceMs: number }[] = [];

  constructor(
    context: Pick<NodeContext, 'kernels' | 'clock'>,
    peers: Pick<Peers, 'sendFrame'>,
    keyspaces: Pick<OpenKeyspaces, 'get'>,
    comparisons: Pick<AntiEntropy, 'begin'>,
    tree: Pick<LeaderlessTree, 'isDamaged'>,
    handovers: Pick<ReplicaDecommission, 'poll' | 'isRetired'>,
  ) {
    this.#handovers = handovers;
    this.#tree = tree;
    this.#context = context;
    this.#peers = peers;
    this.#keyspaces = keyspaces;
    this.#comparisons = comparisons;
  }

  /** @throws ProtocolError */
  take(peer: NodeId, frame: Frame): void {
    const request = readLeaderlessRequest(frame);
    if (!this.#mayAnswer(peer, request) && this.#hasCapacity) {
      const content = copyBytes(request.content);
      this.#early.push({
        peer,
        request: { ...request, content },
        sinceMs: this.#context.clock.monotonicMs(),
      });
    } else {
      this.#execute(peer, request);
    }
  }

  get #hasCapacity(): boolean {
    const bytes = this.#early.reduce((sum, { request }) => sum + request.content.length, 0);
    return this.#early.length < EARLY_REQUESTS_MAX && bytes < EARLY_BYTES_MAX;
  }

  tick(): void {
    if (this.#early.length === 0) return;
    const early = this.#early;
    const nowMs = this.#context.clock.monotonicMs();
    const isEarly = ({ peer, request, sinceMs }: (typeof early)[number]): boolean =>
      !this.#mayAnswer(peer, request) && nowMs - sinceMs < EARLY_MS_MAX;
    this.#early = early.filter(isEarly);
    for (const waiting of early) if (!isEarly(waiting)) this.#execute(waiting.peer, waiting.request);
  }

  /** False for a new replica that this node does not know yet: what it copies could outlive its deletion here. */
  #mayAnswer(peer: NodeId, { keyspace, kind }: Pick<LeaderlessRequest, 'keyspace' | 'kind'>): boolean {
    const known = this.#keyspaces.get(keyspace);
    if (known === undefined) return false;
    if (kind === LeaderlessKind.takeOver) return findReplica(known.replication, peer)?.role === 'leaving';
    return !COPIES.has(kind) || known.replication.replicas.some(({ node }) => node === peer);
  }

  #execute(peer: NodeId, { id, kind, keyspace: of, content }: LeaderlessRequest): void {
    const answer = (refusal: ErrorCode | undefined, result: Uint8Array): void => {
      const { kernels } = this.#context;
      this.#peers.sendFrame(peer, (version) =>
        encodeLeaderlessAnswer(kernels, version, { id, refusal, content: result }),
      );
    };
    // Never a refusal: a node that responds is not given up, even if it does not know the keyspace yet.
    if (kind === LeaderlessKind.handOver) {
      answer(undefined, Uint8Array.of(this.#handovers.poll(of) ? 1 : 0));
      return;
    }
    const keyspace = this.#keyspaces.get(of);
    if (keyspace === undefined || !this.#mayAnswer(peer, { keyspace: of, kind })) {
      answer('HF_UNAVAILABLE', EMPTY_BYTES);
      return;
    }
    this.#answer(keyspace, kind, content).then(
      (result) => answer(undefined, result),
      (error: unknown) => answer(toErrorCode(error), EMPTY_BYTES),
    );
  }

  /** @throws HoldfastError, ProtocolError, storage errors */
  async #answer(
    keyspace: LeaderlessKeyspace,
    kind: Exclude<LeaderlessKind, typeof LeaderlessKind.handOver>,
    content: Uint8Array,
  ): Promise<Uint8Array> {
    const { versions } = keyspace;
    switch (kind) {
      case LeaderlessKind.write:
        verify(content);
        await versions.merge(content);
        return EMPTY_BYTES;
      case LeaderlessKind.read:
        if (this.#handovers.isRetired(keyspace)) throw new HoldfastError('HF_REPLICA_BEHIND');
        return this.#read(versions, content);
      case LeaderlessKind.compare:
        return compareVersions(keyspace, content, (...settling) => this.#comparisons.begin(...settling));
      case LeaderlessKind.exchange:
        return exchangeVersions(versions, content);
      case LeaderlessKind.repair:
        await repairVersions(versions, content);
        return EMPTY_BYTES;
      case LeaderlessKind.settle:
        await settleVersions(keyspace, content);
        return EMPTY_BYTES;
      case LeaderlessKind.whole:
      case LeaderlessKind.takeOver:
        if (this.#tree.isDamaged(versions.span) || !versions.isComplete)
          throw new HoldfastError('HF_REPLICA_BEHIND');
        return EMPTY_BYTES;
    }
  }

  async #read(versions: KeyspaceVersions, content: Uint8Array): Promise<Uint8Array> {
    // What this replica does not have yet may have been acknowledged.
    if (!versions.isComplete) throw new HoldfastError('HF_REPLICA_BEHIND');
    const requested = new StoredRowsReader(content, false, false);
    const rows = new StoredRowsBuilder(2048);
    while (rows.byteLength < READ_BYTES_MAX && requested.next()) {
      const found = versions.get(requested.key);
      const { revision, stored } = found instanceof Promise ? await found : found;
      rows.add(requested.key, revision > requested.revision ? stored : undefined, revision);
    }
    return rows.bytes;
  }
}

/** @throws ProtocolError when the bytes are not stored rows */
function verify(rows: Uint8Array): void {
  const reader = new StoredRowsReader(rows, false, false);
  while (reader.next()) continue;
}

function toErrorCode(error: unknown): ErrorCode {
  if (error instanceof HoldfastError) return error.code;
  return isStorageError(error) ? 'HF_UNAVAILABLE' : 'HF_INTERNAL';
}
