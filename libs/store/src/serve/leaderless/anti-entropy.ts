import { type NodeId, sleep } from '@holdfast/io';
import { encodeComparison, LeaderlessKind, revisionOfWallMs } from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import { type LeaderlessKeyspace, otherReplicas, findReplica } from './keyspace-replicas.ts';
import type { KeyspaceVersions } from './keyspace-versions.ts';
import { PairComparison } from './pair-comparison.ts';
import type { ReplicaRequests } from './replica-requests.ts';

/** Repairs send and receive at most this much on average, in bytes per second and node. */
const REPAIR_BYTES_PER_SECOND = 16 * 1024 * 1024;
/** After a connection is established, hints are delivered first. Milliseconds. */
const AFTER_LINK_MS = 2_000;
/** How often to check for pending comparisons, in milliseconds. */
const POLL_INTERVAL_MS = 250;

/** What the last comparison with another replica has found. */
export interface Compared {
  /** Keys that differed, and were repaired. */
  readonly differences: number;
  /** When it began and ended, monotonic milliseconds. */
  readonly beganMs: number;
  readonly atMs: number;
}

/** The comparisons of one keyspace with one other replica. */
interface Pair {
  dueMs: number;
  last: Compared | undefined;
}

type ComparisonContext = Pick<NodeContext, 'clock' | 'time' | 'hybridClock' | 'self' | 'settings'>;

/**
 * Anti-entropy: compares the versions of a keyspace with those of the other replicas, and exchanges what differs. The replica
 * with the lower id begins.
 *
 * The lowest one also finds out what is settled: every replica has all versions up to a revision, and no earlier one can
 * follow. Deletions up to there are removed. For that,
 *
 * - each replica assigns only later revisions from the beginning of the comparison on, and counts its unfinished writes in;
 * - no two replicas differ in a version up to there;
 * - none of them receives such a version before the end ({@link SettlingWatch}).
 */
export class AntiEntropy {
  readonly #context: ComparisonContext;
  readonly #requests: ReplicaRequests;
  readonly #isMember: (node: NodeId) => boolean;
  readonly #pass: (upTo: number) => Promise<void>;
  readonly #pairs = new Map<string, Pair>();
  /** The last comparison that has begun. */
  #running: Promise<unknown> | undefined;
  #pollMs = 0;
  #repaired = 0;
  /** The last revision up to which replicas were compared. */
  #upTo = 0;
  /** Monotonic time before which no more is sent. */
  #restUntilMs = 0;

  /** @param pass resolves when this node assigns only revisions above the given one, also after a restart */
  constructor(
    context: ComparisonContext,
    requests: ReplicaRequests,
    isMember: (node: NodeId) => boolean,
    pass: (upTo: number) => Promise<void>,
  ) {
    this.#pass = pass;
    this.#context = context;
    this.#requests = requests;
    this.#isMember = isMember;
  }

  /** The node was away: it may lack more than the hints for it. */
  linked(node: NodeId): void {
    const dueMs = this.#context.clock.monotonicMs() + AFTER_LINK_MS;
    for (const [name, pair] of this.#pairs) {
      if (name.endsWith(`/${node}`)) pair.dueMs = dueMs;
    }
  }

  /** This replica has lost versions: it has to be compared with all others again. */
  forget(keyspace: LeaderlessKeyspace): void {
    for (const { node } of keyspace.replication.replicas)
      this.#pairs.delete(this.#formatName(keyspace, node));
  }

  /** What is known about another replica; undefined: nothing since this node has started. */
  compared(keyspace: LeaderlessKeyspace, node: NodeId): Compared | undefined {
    return this.#pairs.get(this.#formatName(keyspace, node))?.last;
  }

  /** Begins a comparison that is due, one at a time. */
  tick(keyspaces: Iterable<LeaderlessKeyspace>): void {
    const nowMs = this.#context.clock.monotonicMs();
    if (this.#running !== undefined || nowMs - this.#pollMs < POLL_INTERVAL_MS) return;
    this.#pollMs = nowMs;
    for (const keyspace of keyspaces) {
      if (!this.#isDue(keyspace, nowMs)) continue;
      // What fails now is due again after the usual time, or when the replica is back.
      this.repair(keyspace).catch(() => undefined);
      return;
    }
  }

  /** Keys that differed between this replica and others, since the start. */
  get repaired(): number {
    return this.#repaired;
  }

  /** Compares with all other replicas that can be reached, after any other comparison. @returns the keys that differed */
  async repair(keyspace: LeaderlessKeyspace): Promise<number> {
    const before = this.#running ?? Promise.resolve();
    const running = before.then(
      () => this.#run(keyspace),
      () => this.#run(keyspace),
    );
    this.#running = running;
    try {
      return await running;
    } finally {
      if (this.#running === running) this.#running = undefined;
    }
  }

  async #run(keyspace: LeaderlessKeyspace): Promise<number> {
    const { self, clock, settings } = this.#context;
    const { versions } = keyspace;
    const others = this.#others(keyspace);
    if (others.length === 0)
      this.#getPair(keyspace, self.nodeId).dueMs = clock.monotonicMs() + settings.leaderless.compareEveryMs;
    const isLowest = others.every((node) => self.nodeId < node);
    const upTo = isLowest ? this.#nextSettled(versions) : 0;
    if (isLowest) await this.begin(versions, upTo);
    let differences = 0;
    let isSettled = isLowest;
    for (const node of others) {
      const comparison = await this.#compare(keyspace, node, upTo);
      differences += comparison?.differences ?? 0;
      if (comparison === undefined || comparison.settledDifferences > 0) isSettled = false;
    }
    if (this.#hasComparedAll(keyspace))
      await versions.complete(findReplica(keyspace.replication, self.nodeId)?.place);
    if (isSettled && versions.isComplete) await this.#settle(keyspace, others, upTo);
    return differences;
  }

  /** From now on, this replica assigns only revisions above `upTo`. */
  async begin({ watch }: KeyspaceVersions, upTo: number): Promise<void> {
    watch.begin(upTo);
    await this.#pass(upTo);
    // Writes that have a revision already are written at the end of this turn.
    await new Promise<void>((resolve) => this.#context.clock.defer(resolve));
  }

  /** Undefined when it did not end. */
  async #compare(
    keyspace: LeaderlessKeyspace,
    node: NodeId,
    upTo: number,
  ): Promise<PairComparison | undefined> {
    const { clock, settings } = this.#context;
    const pair = this.#getPair(keyspace, node);
    const sinceMs = clock.monotonicMs();
    pair.dueMs = sinceMs + settings.leaderless.compareEveryMs;
    if (!this.#requests.canReach(node)) return undefined;
    const comparison = new PairComparison(keyspace, upTo, (kind, content) =>
      this.#sendRequest(keyspace, node, kind, content),
    );
    if (!(await comparison.run())) {
      // It answers no reads until it has had everything.
      if (!keyspace.versions.isComplete) pair.dueMs = clock.monotonicMs() + AFTER_LINK_MS;
      return undefined;
    }
    this.#repaired += comparison.differences;
    pair.last = { differences: comparison.differences, beganMs: sinceMs, atMs: clock.monotonicMs() };
    return comparison;
  }

  /** Everything up to the revision is at all replicas, unless one of them has received earlier versions since. */
  async #settle(keyspace: LeaderlessKeyspace, others: readonly NodeId[], upTo: number): Promise<void> {
    const { versions, replication } = keyspace;
    // Before the others are asked: a replica that was compared before a late version arrived here can lack it.
    if (!versions.watch.isCalm(upTo)) return;
    const content = encodeComparison({
      horizon: versions.horizon,
      upTo,
      places: replication.placesGiven,
      intervals: [],
    });
    for (const node of others) {
      if ((await this.#sendRequest(keyspace, node, LeaderlessKind.settle, content)) === undefined) return;
    }
    await versions.raiseHorizon(upTo);
    await versions.refresh();
  }

  /** Each comparison has another one, so that replicas can distinguish them. */
  #nextSettled({ horizon }: KeyspaceVersions): number {
    const { time, settings } = this.#context;
    const settledMs = time.nowMs() - settings.leaderless.settledAfterMs;
    this.#upTo = Math.max(revisionOfWallMs(settledMs), horizon + 1, this.#upTo + 1);
    return this.#upTo;
  }

  async #sendRequest(
    keyspace: LeaderlessKeyspace,
    node: NodeId,
    kind: LeaderlessKind,
    content: Uint8Array,
  ): Promise<Uint8Array | undefined> {
    const { clock } = this.#context;
    const restMs = this.#restUntilMs - clock.monotonicMs();
    if (restMs > 0) await sleep(clock, restMs);
    const answer = await new Promise<Uint8Array | undefined>((resolve) => {
      this.#requests.send(node, kind, keyspace.id, content, resolve);
    });
    const bytes = content.length + (answer?.length ?? 0);
    this.#restUntilMs =
      Math.max(clock.monotonicMs(), this.#restUntilMs) + (bytes * 1000) / REPAIR_BYTES_PER_SECOND;
    return answer;
  }

  /** The node with the lower id begins, and a replica that is not complete does so itself. */
  #isDue(keyspace: LeaderlessKeyspace, nowMs: number): boolean {
    const { nodeId } = this.#context.self;
    const others = this.#others(keyspace);
    // The replica that it was waiting for has been given up.
    if (!keyspace.versions.isComplete && this.#hasComparedAll(keyspace)) return true;
    // A single replica compares itself with none. This settles and removes its deletions.
    if (others.length === 0) return this.#getPair(keyspace, nodeId).dueMs <= nowMs;
    return others.some((node) => {
      const isOurs = nodeId < node || !keyspace.versions.isComplete;
      return isOurs && this.#requests.canReach(node) && this.#getPair(keyspace, node).dueMs <= nowMs;
    });
  }

  /** A standby has nothing that the others lack, or else it was given up. */
  #hasComparedAll(keyspace: LeaderlessKeyspace): boolean {
    return this.#others(keyspace).every(
      (node) =>
        findReplica(keyspace.replication, node)?.role === 'standby' ||
        this.compared(keyspace, node) !== undefined,
    );
  }

  /** Nodes that were removed from the cluster do not come back. */
  #others(keyspace: LeaderlessKeyspace): readonly NodeId[] {
    return otherReplicas(keyspace, this.#context.self.nodeId).filter((node) => this.#isMember(node));
  }

  #getPair(keyspace: LeaderlessKeyspace, node: NodeId): Pair {
    const name = this.#formatName(keyspace, node);
    let pair = this.#pairs.get(name);
    if (pair === undefined) {
      pair = { dueMs: this.#context.clock.monotonicMs() + AFTER_LINK_MS, last: undefined };
      this.#pairs.set(name, pair);
    }
    return pair;
  }

  /** With the place of this replica, because comparisons from before a change of place do not count. */
  #formatName({ id, replication }: LeaderlessKeyspace, node: NodeId): string {
    return `${id}/${findReplica(replication, this.#context.self.nodeId)?.place}/${node}`;
  }
}
