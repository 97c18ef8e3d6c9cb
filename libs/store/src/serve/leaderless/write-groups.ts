import { asError, type KeyspaceId, type NodeId } from '@holdfast/io';
import { isStorageError } from '@holdfast/lsm';
import { AnswerFlag, Consistency, LeaderlessKind, StoredRowsBuilder } from '@holdfast/wire';
import { toLevel } from '@holdfast/leaderless';
import type { NodeContext } from '../../base/node-context.ts';
import type { DataCall } from '../../base/peers/data-call.ts';
import type { Hints } from './hints.ts';
import { countForWrite, type LeaderlessKeyspace, otherReplicas } from './keyspace-replicas.ts';
import type { ChangeListener, StateChange } from './keyspace-versions.ts';
import type { OpenKeyspaces } from './open-keyspaces.ts';
import type { RevisionStamps } from './revision-stamps.ts';
import type { ReplicaRequests } from './replica-requests.ts';
import type { CountedIncrement } from './recent-increments.ts';

/** Expected size of a group. */
const GROUP_BYTES = 2048;
/** A group that has as many bytes takes no more writes. So it fits into one message, also with the largest write. */
const GROUP_BYTES_MAX = 4 * 1024 * 1024;

/** A write that waits for the replicas that its level requires. */
export interface AcceptedWrite {
  readonly call: DataCall;
  readonly op: number;
  readonly revision: number;
  /** Replicas that must have it on disk. */
  readonly needed: number;
  /** {@link AnswerFlag}s. */
  flags: number;
  /** Of an increment. */
  counter?: CountedIncrement;
  /** Where concurrent values are kept: what a later write of the client replaces. */
  context?: Uint8Array;
  /** A deletion of several keys: their number, and where to continue; empty: it is complete. */
  deleted?: { readonly count: number; readonly resumeKey: Uint8Array };
}

/** Answers a deletion of several keys. */
export function answerDeleted(
  call: DataCall,
  op: number,
  { count, resumeKey }: NonNullable<AcceptedWrite['deleted']>,
  { served, revision }: { readonly served: Consistency; readonly revision: number },
): void {
  const flags = resumeKey.length > 0 ? AnswerFlag.more : 0;
  call.counted(op, count, { served, stalenessMs: 0, revision, flags, resumeKey, applied: true });
}

/**
 * The writes to one keyspace that this node has accepted in one turn: one record of the log, one message per replica. There are
 * several when they are large.
 */
class WriteGroup {
  readonly rows = new StoredRowsBuilder(GROUP_BYTES);
  /** Instead of rows, where values merge. */
  readonly changes: StateChange[] = [];
  /** As of the moment at which the group is written. */
  keyspace: LeaderlessKeyspace;
  readonly #self: NodeId;
  readonly #writes: AcceptedWrite[] = [];
  readonly #confirmed: NodeId[] = [];
  readonly #missing: NodeId[] = [];
  /** Writes that need at most this many replicas have their response. */
  #reached = 0;

  constructor(keyspace: LeaderlessKeyspace, self: NodeId) {
    this.#self = self;
    this.keyspace = keyspace;
  }

  /** The highest revision. */
  get latest(): number {
    return this.#writes.at(-1)?.revision ?? 0;
  }

  add(write: AcceptedWrite): void {
    this.#writes.push(write);
  }

  /** One more replica has all of them on disk. Responses wait for this node, also if others are faster: the client reads here next. */
  confirm(node: NodeId): void {
    this.#confirmed.push(node);
    if (!this.#confirmed.includes(this.#self)) return;
    const { replication } = this.keyspace;
    const before = this.#reached;
    this.#reached = countForWrite(replication, this.#confirmed);
    const served = Consistency[toLevel(this.#reached, replication.factor)];
    for (const { call, op, revision, needed, flags, counter, context, deleted } of this.#writes) {
      if (needed <= before || needed > this.#reached) continue;
      if (deleted !== undefined) {
        answerDeleted(call, op, deleted, { served, revision });
        continue;
      }
      if (counter === undefined) call.written(op, revision, flags, served, context);
      else if (counter.sum === undefined) call.refuse(op, 'HF_TIMEOUT', { outcome: 'unknown' });
      else call.incremented(op, revision, counter.sum, flags, served);
    }
  }

  /** A replica has not confirmed them in time. Writes that need it fail; they stay where they are. */
  miss(missing: NodeId): void {
    this.#missing.push(missing);
    const { replication } = this.keyspace;
    const nodes = replication.replicas.map(({ node }) => node);
    const possible = countForWrite(
      replication,
      nodes.filter((node) => !this.#missing.includes(node)),
    );
    const detail = 'too few replicas have confirmed the write; it can still reach the others';
    for (const { call, op, needed } of this.#writes) {
      if (needed > possible) call.refuse(op, 'HF_NO_QUORUM', { outcome: 'unknown', detail });
    }
  }

  /** A replica has confirmed them, or has not done so in time. */
  answered(node: NodeId, isDone: boolean): void {
    if (isDone) this.confirm(node);
    else this.miss(node);
  }

  /** This node has no space for them, and other replicas may have them. */
  refuse(error: unknown): void {
    const isDisk = isStorageError(error);
    for (const { call, op, counter } of this.#writes) {
      if (counter !== undefined) counter.sum = undefined;
      if (isDisk) call.refuse(op, 'HF_DISK_FULL', { outcome: 'unknown', detail: asError(error).message });
      else call.onException(op, 'request', error, 'unknown');
    }
  }
}

/** The messages of a group to one replica. */
class Delivery {
  readonly node: NodeId;
  readonly #ended: (hasAll: boolean) => void;
  /** Messages without a response, and 1 until {@link close}. */
  #open = 1;
  #hasAll = true;

  /** @param ended called once, when the last message is answered @param hasAll all of them are on its disk */
  constructor(node: NodeId, ended: (hasAll: boolean) => void) {
    this.node = node;
    this.#ended = ended;
  }

  sent(): void {
    this.#open++;
  }

  answered(isDone: boolean): void {
    this.#hasAll &&= isDone;
    if (--this.#open === 0) this.#ended(this.#hasAll);
  }

  /** No more messages follow. */
  close(): void {
    this.answered(true);
  }
}

/**
 * Writes of clients to leaderless keyspaces. At the end of each turn they are written here and sent to the other replicas
 * at the same time. For those that cannot be reached, hints are written in the same batch.
 */
export class WriteGroups {
  readonly #context: Pick<NodeContext, 'clock' | 'self'>;
  readonly #requests: ReplicaRequests;
  readonly #hints: Hints;
  readonly #stamps: RevisionStamps;
  readonly #keyspaces: Pick<OpenKeyspaces, 'get'>;
  #open = new Map<KeyspaceId, WriteGroup>();
  /** Groups of this turn that take no more writes. */
  #full: WriteGroup[] = [];

  constructor(
    context: Pick<NodeContext, 'clock' | 'self'>,
    requests: ReplicaRequests,
    hints: Hints,
    stamps: RevisionStamps,
    keyspaces: Pick<OpenKeyspaces, 'get'>,
  ) {
    this.#keyspaces = keyspaces;
    this.#stamps = stamps;
    this.#context = context;
    this.#requests = requests;
    this.#hints = hints;
  }

  /** @param stored in the format of the tree */
  add(keyspace: LeaderlessKeyspace, key: Uint8Array, stored: Uint8Array, write: AcceptedWrite): void {
    const group = this.#getGroup(keyspace);
    group.rows.add(key, stored, write.revision);
    group.add(write);
    if (group.rows.byteLength < GROUP_BYTES_MAX) return;
    this.#open.delete(keyspace.id);
    this.#full.push(group);
  }

  /** Adds to the group of a write that follows in this turn, with a later revision. */
  addBefore(keyspace: LeaderlessKeyspace, key: Uint8Array, stored: Uint8Array, revision: number): void {
    this.#getGroup(keyspace).rows.add(key, stored, revision);
  }

  /** Changes a key whose values merge. @param write undefined: one with a later revision follows in this turn */
  change(keyspace: LeaderlessKeyspace, change: StateChange, write?: AcceptedWrite): void {
    const group = this.#getGroup(keyspace);
    group.changes.push(change);
    if (write !== undefined) group.add(write);
  }

  #getGroup(keyspace: LeaderlessKeyspace): WriteGroup {
    let group = this.#open.get(keyspace.id);
    if (group === undefined) {
      if (this.#open.size === 0 && this.#full.length === 0) this.#context.clock.defer(() => this.#flush());
      group = new WriteGroup(keyspace, this.#context.self.nodeId);
      this.#open.set(keyspace.id, group);
    }
    return group;
  }

  #flush(): void {
    const groups = [...this.#full, ...this.#open.values()];
    this.#open = new Map();
    this.#full = [];
    for (const group of groups) {
      // A handover may have begun while a write was waiting for its read.
      group.keyspace = this.#keyspaces.get(group.keyspace.id) ?? group.keyspace;
      if (group.changes.length === 0) this.#write(group);
      else this.#change(group);
    }
  }

  /**
   * The new state is sent when it is on disk here. Otherwise a loss of power could take back an increment that other replicas
   * have, and the next one would replace it there.
   */
  #change(group: WriteGroup): void {
    const { id, versions } = group.keyspace;
    const { reachable, away } = this.#otherReplicas(group);
    const deliveries = reachable.map((node) => new Delivery(node, (hasAll) => group.answered(node, hasAll)));
    for (const node of away) group.miss(node);
    let reserved: (() => void) | undefined;
    const listener: ChangeListener = {
      writing: (batch, rows) => {
        reserved = this.#stamps.reserve(group.latest, batch);
        for (const node of away) this.#hints.add(batch, node, id, rows);
      },
      written: (rows) => {
        reserved?.();
        for (const delivery of deliveries) {
          delivery.sent();
          this.#send(delivery.node, id, rows, (isDone) => delivery.answered(isDone));
        }
      },
    };
    versions.change(group.changes, listener).then(
      () => {
        group.confirm(this.#context.self.nodeId);
        for (const delivery of deliveries) delivery.close();
      },
      (error: unknown) => group.refuse(error),
    );
  }

  #write(group: WriteGroup): void {
    const { id, versions } = group.keyspace;
    const rows = group.rows.bytes;
    const { reachable, away } = this.#otherReplicas(group);
    const send = (): void => {
      for (const node of reachable) this.#send(node, id, rows, (isDone) => group.answered(node, isDone));
    };
    let reserved: (() => void) | undefined;
    const written = versions.write(rows, (batch) => {
      reserved = this.#stamps.reserve(group.latest, batch);
      for (const node of away) {
        group.miss(node);
        this.#hints.add(batch, node, id, rows);
      }
    });
    if (reserved === undefined) send();
    written.then(
      () => {
        group.confirm(this.#context.self.nodeId);
        if (reserved === undefined) return;
        reserved();
        send();
      },
      (error: unknown) => group.refuse(error),
    );
  }

  /** Those that cannot be reached get hints. */
  #otherReplicas({ keyspace }: WriteGroup): Readonly<Record<'reachable' | 'away', readonly NodeId[]>> {
    const others = otherReplicas(keyspace, this.#context.self.nodeId);
    const reachable = others.filter((node) => this.#requests.canReach(node));
    const away = reachable.length === others.length ? [] : others.filter((node) => !reachable.includes(node));
    return { reachable, away };
  }

  /** @param answered called with whether the replica has the rows on its disk */
  #send(node: NodeId, keyspace: KeyspaceId, rows: Uint8Array, answered: (isDone: boolean) => void): void {
    this.#requests.send(node, LeaderlessKind.write, keyspace, rows, (answer) => {
      answered(answer !== undefined);
      // What cannot be kept as a hint is found by the next comparison of the replicas.
      if (answer === undefined) this.#hints.keep(node, keyspace, rows).catch(() => undefined);
    });
  }
}
