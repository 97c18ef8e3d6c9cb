import type { NodeId } from '@holdfast/io';
import type { ConfState, Entry, HardState, Message, Ready, Role } from '@holdfast/raft';
import { checksum } from '../world/host-kernels.ts';

/** Terms and hash chain of a log by index. Two logs with the same chain value have the same prefix. */
export class ChainedLog {
  readonly #terms: number[] = [0];
  readonly #chain: number[] = [0];

  get last(): number {
    return this.#terms.length - 1;
  }

  term(index: number): number | undefined {
    return this.#terms[index];
  }

  /** Digest of the entries 1 .. index; undefined after the end. */
  chain(index: number): number | undefined {
    return this.#chain[index];
  }

  /** Replaces all entries from `entry.index` on. False when that would leave a gap. */
  put(entry: Entry): boolean {
    if (entry.index < 1 || entry.index > this.last + 1) return false;
    this.truncate(entry.index - 1);
    this.#terms.push(entry.term);
    this.#chain.push(chained(this.#chain[entry.index - 1], entry));
    return true;
  }

  /** Becomes a copy of the first `last` entries of `other`. */
  restore(other: ChainedLog, last: number): void {
    this.truncate(0);
    this.adoptTail(other, last);
  }

  /** Appends the entries of `other`, which has the same prefix, up to `last`. */
  adoptTail(other: ChainedLog, last: number): void {
    for (let i = this.last + 1; i <= last && i <= other.last; i++) {
      this.#terms.push(other.#terms[i]);
      this.#chain.push(other.#chain[i]);
    }
  }

  truncate(last: number): void {
    this.#terms.length = last + 1;
    this.#chain.length = last + 1;
  }
}

function chained(before: number, { term, kind, data }: Entry): number {
  let hash = Math.imul(before ^ checksum(data), 0x9e3779b1);
  hash = Math.imul(hash ^ (hash >>> 15) ^ term, 0x85ebca77);
  return (Math.imul(hash ^ (hash >>> 13) ^ kind, 0xc2b2ae3d) ^ (hash >>> 16)) >>> 0;
}

/** The state that storage must have after a number of Readies. */
export interface StoredState {
  readonly term: number;
  readonly vote: NodeId | 0;
  readonly last: number;
}

/** What a restart has found. */
export interface RecoveredState {
  readonly hardState: HardState;
  readonly applied: number;
  readonly last: number;
  /** The term of the entry at `last`. The two identify a log (log matching). */
  readonly lastTerm: number;
  /** The configuration at the applied index; absent: the initial one of the cluster. */
  readonly conf?: ConfState;
}

/** A replica of a group, as the checker follows it across restarts. */
export class ReplicaRecord {
  readonly node: NodeId;
  role: Role = 'follower';
  /** The term of the newest hard state in a Ready, durable or not. */
  term = 0;
  commit = 0;
  applied = 0;
  alive = false;
  /** Indexes of snapshots sent to it: its state machine may have installed one before Raft knew. */
  readonly offered = new Set<number>();
  /** The entries of all Readies so far; ahead of storage. */
  readonly log = new ChainedLog();
  /** The synced entries. A prefix of the history of `log`, but not always of `log`. */
  readonly synced = new ChainedLog();
  hardState: HardState = { term: 0, vote: 0, commit: 0 };
  /** The newest hard state sent to storage. */
  handedOut: HardState = this.hardState;
  /** Messages of the deleted predecessor that still wait for the log, with the last index that it had synced. */
  readonly inherited = new Map<Message, number>();
  /** Readies without a reported sync, oldest first. */
  #inStorage: Ready[] = [];
  /** Those of the deleted predecessor. Their entries are void, but their terms and votes bind this replica once they are synced. */
  #inheritedReadies: readonly Ready[] = [];

  constructor(node: NodeId) {
    this.node = node;
  }

  get isStoringSnapshot(): boolean {
    return this.#inStorage.some(({ snapshot }) => snapshot !== undefined);
  }

  /** The next replica of this node after this one was deleted: without a log, with the same term and vote. */
  successor(): ReplicaRecord {
    const next = new ReplicaRecord(this.node);
    next.hardState = { ...this.hardState, commit: 0 };
    next.handedOut = next.hardState;
    next.term = this.term;
    next.alive = this.alive;
    for (const message of this.#inStorage.flatMap((ready) => ready.messagesAfterPersist))
      next.inherited.set(message, this.synced.last);
    next.#inheritedReadies = this.#inStorage;
    return next;
  }

  /** `ready` was sent to storage. */
  handOut(ready: Ready): void {
    if (ready.snapshot ?? ready.hardState ?? ready.entries[0] ?? ready.messagesAfterPersist[0])
      this.#inStorage.push(ready);
  }

  /**
   * Marks `ready` as synced, together with earlier ones that need no sync. False when an earlier one needs a sync of
   * its own.
   * @param committed the content of snapshots
   */
  sync(ready: Ready, committed: ChainedLog): boolean {
    const { hardState } = ready;
    if (hardState !== undefined && this.#inheritedReadies.includes(ready)) {
      const { term, vote } = this.hardState;
      if (hardState.term > term || (hardState.term === term && vote === 0))
        this.hardState = { ...hardState, commit: this.hardState.commit };
    }
    if (!this.#inStorage.includes(ready)) return true;
    for (let first = this.#inStorage.shift(); first !== undefined; first = this.#inStorage.shift()) {
      this.#store(first, committed);
      if (first === ready) return true;
      if (first.mustSync) return false;
    }
    return true;
  }

  #store(ready: Ready, committed: ChainedLog): void {
    store(this.synced, ready, committed);
    if (ready.snapshot !== undefined) this.applied = Math.max(this.applied, ready.snapshot.index);
    if (ready.hardState !== undefined) this.hardState = ready.hardState;
  }

  /** The states that a restart may find: everything synced, and any number of later Readies. */
  recoverable(): readonly StoredState[] {
    let { term, vote } = this.hardState;
    let last = this.synced.last;
    const states: StoredState[] = [{ term, vote, last }];
    for (const { snapshot, entries, hardState } of this.#inStorage) {
      // Separate records: either one may be the last that was written.
      if (snapshot !== undefined) last = snapshot.index;
      states.push({ term, vote, last });
      if (entries.length > 0) last = entries.at(-1)!.index;
      states.push({ term, vote, last });
      if (hardState !== undefined) ({ term, vote } = hardState);
      states.push({ term, vote, last });
    }
    return states;
  }

  /** Sets the state that a restart has found. */
  restart({ hardState, applied, last, lastTerm }: RecoveredState, committed: ChainedLog): void {
    const { synced } = this;
    const isFound = (): boolean => synced.last === last && synced.term(last) === lastTerm;
    for (const ready of this.#inStorage) if (!isFound()) store(synced, ready, committed);
    // The log begins after the entries that the state machine had flushed, because it was shorter or conflicted with them.
    if (!isFound()) synced.restore(committed, last);
    this.log.restore(synced, last);
    this.#inStorage = [];
    this.hardState = hardState;
    this.handedOut = hardState;
    this.role = 'follower';
    this.term = hardState.term;
    this.commit = hardState.commit;
    this.applied = applied;
    this.alive = true;
  }
}

function store(log: ChainedLog, { snapshot, entries }: Ready, committed: ChainedLog): void {
  if (snapshot !== undefined) log.restore(committed, snapshot.index);
  for (const entry of entries) log.put(entry);
}
