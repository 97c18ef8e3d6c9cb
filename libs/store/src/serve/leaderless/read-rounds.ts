import { type LeaderlessReplication, REPLICA_PLACES } from '@holdfast/catalog';
import { copyBytes, EMPTY_BYTES, type KeyspaceId, type NodeId } from '@holdfast/io';
import { toLevel } from '@holdfast/leaderless';
import { Consistency, LeaderlessKind, StoredRowsBuilder, StoredRowsReader } from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import { countForRead, type LeaderlessKeyspace, otherReplicas } from './keyspace-replicas.ts';
import { type KeyVersion, NO_VERSION } from './key-version.ts';
import type { VersionRule } from './merged-state.ts';
import type { ReplicaRequests } from './replica-requests.ts';

/** Expected size of the messages of a round. */
const ROUND_BYTES = 2048;
/** Keys in one message, which then fits into a frame also with the longest keys. */
const ROUND_KEYS_MAX = 2048;

/** A read of one key from several replicas. */
export interface ComparedRead {
  readonly key: Uint8Array;
  /** That of this node; undefined: it lacks what the others had before, and does not count. */
  readonly own: KeyVersion | undefined;
  /** Replicas that must have responded, and must have the result. */
  readonly needed: number;
  /**
   * A revision that the client has seen, of this key or of another one: the result must not lack it. Only the replicas that have not
   * answered can have it, and the one that has assigned it does in any case. 0: none.
   */
  readonly minRevision: number;
  /** Called once, with the version that includes all others, or with undefined when too few replicas have responded. */
  readonly done: (version: KeyVersion | undefined, served: Consistency) => void;
}

type Repair = (node: NodeId, key: Uint8Array, version: KeyVersion, done: (isDone: boolean) => void) => void;

/** One key while its replicas respond. */
class KeyRound {
  readonly read: ComparedRead;
  readonly #replication: Pick<LeaderlessReplication, 'replicas' | 'factor'>;
  /** The replicas that have responded or still can. */
  #candidates: readonly NodeId[];
  /** The replica that has assigned the revision which the client has seen. */
  readonly #assigner: NodeId | undefined;
  readonly #repair: Repair;
  readonly #rule: VersionRule;
  /** All versions so far, joined. */
  #best: KeyVersion;
  /** The response of each replica. */
  readonly #versions = new Map<NodeId, KeyVersion>();
  #failed = 0;
  #hasAssigner = false;
  /** The versions so far include what the client has seen, as far as the key has it. */
  #hasSeen = false;
  #isDone = false;

  constructor(
    read: ComparedRead,
    self: NodeId,
    rule: VersionRule,
    replication: Pick<LeaderlessReplication, 'replicas' | 'factor'>,
    repair: Repair,
  ) {
    this.read = read;
    this.#rule = rule;
    this.#replication = replication;
    const { replicas } = replication;
    this.#candidates = replicas
      .map(({ node }) => node)
      .filter((node) => node !== self || read.own !== undefined);
    this.#assigner = replicas.find(({ place }) => place === read.minRevision % REPLICA_PLACES)?.node;
    this.#repair = repair;
    this.#best = read.own ?? NO_VERSION;
    if (read.own === undefined) return;
    this.#versions.set(self, read.own);
    this.#hasAssigner = self === this.#assigner;
  }

  answered(node: NodeId, version: KeyVersion): void {
    if (node === this.#assigner) this.#hasAssigner = true;
    this.#versions.set(node, version);
    this.#best = this.#rule.join(this.#best, version);
    this.#poll();
  }

  failed(node: NodeId): void {
    this.#candidates = this.#candidates.filter((candidate) => candidate !== node);
    this.#failed++;
    this.#poll();
  }

  /** No responses follow, since there is no other replica. */
  endAlone(): void {
    this.#poll();
  }

  /**
   * The result must be on as many replicas as the level requires before it is returned: otherwise a later read could miss it.
   * Replicas behind it are repaired, and the response waits for as many of them as are needed.
   */
  #poll(): void {
    const { needed, key, done } = this.read;
    const replication = this.#replication;
    const outstanding = this.#candidates.length - this.#versions.size;
    this.#hasSeen ||= this.#includesSeen(outstanding);
    if (countForRead(replication, [...this.#versions.keys()]) < needed || !this.#hasSeen) {
      if (this.#isDone || (outstanding > 0 && countForRead(replication, this.#candidates) >= needed)) return;
      this.#isDone = true;
      done(undefined, Consistency.one);
      return;
    }
    const best = this.#best;
    for (const [node, version] of this.#versions) {
      if (this.#rule.covers(version, best)) continue;
      // It counts again when it has the version.
      this.#versions.delete(node);
      this.#repair(node, key, best, (isDone) => {
        if (isDone) this.answered(node, best);
        else this.failed(node);
      });
    }
    const holders = countForRead(replication, [...this.#versions.keys()]);
    if (holders < needed || this.#isDone) return;
    this.#isDone = true;
    done(best, Consistency[toLevel(holders, replication.factor)]);
  }

  #includesSeen(outstanding: number): boolean {
    const { minRevision } = this.read;
    if (minRevision === 0 || this.#rule.includes(this.#best, minRevision)) return true;
    return outstanding === 0 && (this.#failed === 0 || this.#hasAssigner);
  }
}

/** Reads that compare replicas. Those of one turn and keyspace are one message per replica. */
export class ReadRounds {
  readonly #context: Pick<NodeContext, 'clock' | 'self' | 'hybridClock'>;
  readonly #requests: Pick<ReplicaRequests, 'send'>;
  #open = new Map<KeyspaceId, { readonly keyspace: LeaderlessKeyspace; readonly reads: ComparedRead[] }>();

  constructor(
    context: Pick<NodeContext, 'clock' | 'self' | 'hybridClock'>,
    requests: Pick<ReplicaRequests, 'send'>,
  ) {
    this.#context = context;
    this.#requests = requests;
  }

  add(keyspace: LeaderlessKeyspace, read: ComparedRead): void {
    const round = this.#open.get(keyspace.id);
    if (round !== undefined) {
      round.reads.push(read);
      return;
    }
    if (this.#open.size === 0) this.#context.clock.defer(() => this.#flush());
    this.#open.set(keyspace.id, { keyspace, reads: [read] });
  }

  #flush(): void {
    const open = this.#open;
    this.#open = new Map();
    for (const { keyspace, reads } of open.values()) {
      for (let i = 0; i < reads.length; i += ROUND_KEYS_MAX)
        this.#begin(keyspace, reads.slice(i, i + ROUND_KEYS_MAX));
    }
  }

  #begin(keyspace: LeaderlessKeyspace, reads: readonly ComparedRead[]): void {
    const { nodeId: self } = this.#context.self;
    const others = otherReplicas(keyspace, self);
    const { replication } = keyspace;
    const repair: Repair = (...stale) => this.#repair(keyspace, ...stale);
    const rounds = reads.map((read) => new KeyRound(read, self, keyspace.versions.rule, replication, repair));
    const content = this.#encodeRequests(keyspace, rounds);
    for (const node of others) this.#sendRequest(keyspace, node, rounds, content);
    if (others.length === 0) for (const round of rounds) round.endAlone();
  }

  #encodeRequests({ versions }: LeaderlessKeyspace, rounds: readonly KeyRound[]): Uint8Array {
    const rows = new StoredRowsBuilder(ROUND_BYTES);
    for (const { read } of rounds) {
      // Of values that merge, a replica with an earlier revision can have a part that this one lacks.
      rows.add(read.key, undefined, versions.merges ? 0 : (read.own?.revision ?? 0));
    }
    return rows.bytes;
  }

  #sendRequest(
    keyspace: LeaderlessKeyspace,
    node: NodeId,
    rounds: readonly KeyRound[],
    content: Uint8Array,
  ): void {
    this.#requests.send(node, LeaderlessKind.read, keyspace.id, content, (answer) => {
      const reader = new StoredRowsReader(answer ?? EMPTY_BYTES, false, false);
      let answered = 0;
      while (answered < rounds.length && reader.next()) {
        // A client that replaces what it reads here gets a later revision, also if another clock is ahead.
        this.#context.hybridClock.observe(reader.revision);
        const { revision, isValue, value } = reader;
        const version = { revision, stored: isValue ? copyBytes(value) : EMPTY_BYTES };
        rounds[answered++].answered(node, version);
      }
      const others = rounds.slice(answered);
      if (answered > 0 && others.length > 0)
        this.#sendRequest(keyspace, node, others, this.#encodeRequests(keyspace, others));
      else for (const round of others) round.failed(node);
    });
  }

  #repair(
    { id, versions }: LeaderlessKeyspace,
    node: NodeId,
    key: Uint8Array,
    { revision, stored }: KeyVersion,
    done: (isDone: boolean) => void,
  ): void {
    const rows = new StoredRowsBuilder(ROUND_BYTES);
    rows.add(key, stored, revision);
    if (node === this.#context.self.nodeId) {
      versions.merge(rows.bytes).then(
        () => done(true),
        () => done(false),
      );
      return;
    }
    this.#requests.send(node, LeaderlessKind.write, id, rows.bytes, (answer) => done(answer !== undefined));
  }
}
