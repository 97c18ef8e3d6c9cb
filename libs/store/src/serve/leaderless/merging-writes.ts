import { REPLICA_PLACES } from '@holdfast/catalog';
import { copyBytes } from '@holdfast/io';
import { CONCURRENT_BYTES_MAX } from '@holdfast/leaderless';
import {
  decodeSetChange,
  ELEMENT_CHANGE_RULE,
  OpKind,
  StoredRowsBuilder,
  REVISIONS_PER_MS,
} from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import type { DataCall } from '../../base/peers/data-call.ts';
import { RETRY_AFTER_MS } from '../requests/write-waiter.ts';
import { readContext } from './contexts.ts';
import type { LeaderlessKeyspace } from './keyspace-replicas.ts';
import type { KeyspaceVersions, StateChange } from './keyspace-versions.ts';
import type { KeyVersion } from './key-version.ts';
import { failRead, readAtLevel, readOwn } from './level-reads.ts';
import { markRetried } from './merged-state.ts';
import type { ReadRounds } from './read-rounds.ts';
import { clearValues, changeElements, incrementCounter, replaceValues } from './state-changes.ts';
import type { AcceptedWrite, WriteGroups } from './write-groups.ts';
import { RecentIncrements } from './recent-increments.ts';

/** Bytes of a stored value beside its content type and its bytes. */
const HEAD_BYTES = 16;
/** Elements that a node adds to sets in a millisecond, on average: each needs a revision, and a millisecond has no more. */
const ADDED_PER_MS = REVISIONS_PER_MS / REPLICA_PLACES;
/** How far sets may bring revisions ahead of the clock, in milliseconds. */
const AHEAD_MS_MAX = 1000;

interface Accepting {
  /** Replicas that must have the write on disk. */
  readonly needed: number;
  /** The next `count` revisions, above one that the client has seen. Undefined: the call was rejected. */
  readonly stamp: (count: number, seen: number) => readonly number[] | undefined;
  /** The value of a put, in the format of the tree. */
  readonly stored: () => Uint8Array;
}

/** What a write is going to do to the state of its key. */
interface Plan {
  /** How many revisions it needs. */
  readonly revisions: number;
  /** The latest revision that the client has seen of the key; 0: none. */
  readonly seen: number;
  /** Its effect depends on what is there, so it has to see what a read with its level does. */
  readonly reads: boolean;
  readonly changeBy: (write: AcceptedWrite, revisions: readonly number[]) => StateChange['apply'];
}

/** Writes to keyspaces whose values merge: increments, changes of sets, concurrent values, and deletions of all of them. */
export class MergingWrites {
  readonly #context: Pick<NodeContext, 'clock' | 'time'>;
  readonly #writes: Pick<WriteGroups, 'change'>;
  readonly #reads: Pick<ReadRounds, 'add'>;
  readonly #recentIncrements = new RecentIncrements();
  /** Monotonic time up to which added elements have used the revisions. */
  #usedUntilMs = 0;

  constructor(
    context: Pick<NodeContext, 'clock' | 'time'>,
    writes: Pick<WriteGroups, 'change'>,
    reads: Pick<ReadRounds, 'add'>,
  ) {
    this.#context = context;
    this.#writes = writes;
    this.#reads = reads;
  }

  execute(call: DataCall, op: number, keyspace: LeaderlessKeyspace, accepting: Accepting): void {
    const { versions } = keyspace;
    // A deletion removes only what this replica has, and an increment returns the sum of it.
    if (!versions.isComplete) {
      call.refuse(op, 'HF_REPLICA_BEHIND', { retryAfterMs: RETRY_AFTER_MS });
      return;
    }
    const plan = this.#buildPlan(call, op, keyspace, accepting);
    if (plan === undefined) return;
    const { needed } = accepting;
    const minRevision = call.reader.revision(op);
    const write = (): void => this.#write(call, op, keyspace, plan, accepting);
    if (!plan.reads || (needed === 1 && minRevision <= versions.horizon)) {
      write();
      return;
    }
    readOwn(call, op, keyspace, ({ revision, stored }) => {
      // The others respond in later turns.
      const own = { revision, stored: copyBytes(stored) };
      readAtLevel(this.#reads, call, op, keyspace, own, { needed, minRevision }, (version) => {
        if (!call.waitsFor(op)) return;
        if (version.revision === 0 || versions.rule.covers(own, version)) write();
        else this.#take(call, op, versions, version, write);
      });
    });
  }

  /** Adds what other replicas have to the state here, where the write then removes it. */
  #take(
    call: DataCall,
    op: number,
    versions: KeyspaceVersions,
    { revision, stored }: KeyVersion,
    then: () => void,
  ): void {
    const rows = new StoredRowsBuilder(stored.length + 1024);
    rows.add(call.reader.key(op), stored, revision);
    versions
      .merge(rows.bytes)
      .then(() => {
        if (call.waitsFor(op)) then();
      })
      .catch((error: unknown) => failRead(call, op, error));
  }

  #write(
    call: DataCall,
    op: number,
    keyspace: LeaderlessKeyspace,
    { revisions: count, seen, changeBy }: Plan,
    { needed, stamp }: Accepting,
  ): void {
    const revisions = stamp(count, seen);
    if (revisions === undefined) return;
    const write: AcceptedWrite = { call, op, revision: revisions.at(-1)!, needed, flags: 0 };
    const change = changeBy(write, revisions);
    const { values } = keyspace.versions;
    // Equal increments are not the same write, and no increment is retried after an unknown outcome.
    const isRetry = call.reader.afterRevision(op) > 0 && values !== 'counter';
    const apply: StateChange['apply'] = isRetry
      ? (state) => markRetried(change(state), revisions, values)
      : change;
    this.#writes.change(keyspace, { key: call.reader.key(op), apply }, write);
  }

  /** Otherwise revisions would run ahead of the clock, those of all other writes too. */
  #mayAdd(elements: number): boolean {
    const nowMs = this.#context.clock.monotonicMs();
    const untilMs = Math.max(nowMs, this.#usedUntilMs) + elements / ADDED_PER_MS;
    if (untilMs > nowMs + AHEAD_MS_MAX) return false;
    this.#usedUntilMs = untilMs;
    return true;
  }

  /** Undefined: the call was rejected. */
  #buildPlan(
    call: DataCall,
    op: number,
    { id, versions: { values } }: LeaderlessKeyspace,
    { stored }: Pick<Accepting, 'stored'>,
  ): Plan | undefined {
    const { reader } = call;
    const kind = reader.kind(op);
    const nowMs = this.#context.time.nowMs();
    const plain = { revisions: 1, seen: 0, reads: false };
    // Without the read, a replica that has missed a deletion would continue from its old sum.
    if (kind === OpKind.increment)
      return {
        ...plain,
        reads: true,
        changeBy: (write) => incrementCounter(write, id, this.#recentIncrements),
      };
    if (kind === OpKind.changeSet) {
      const change = decodeSetChange(reader.value(op));
      if (change === undefined) {
        call.refuse(op, 'HF_BAD_REQUEST', { detail: ELEMENT_CHANGE_RULE });
        return undefined;
      }
      if (!this.#mayAdd(change.added.length)) {
        call.refuse(op, 'HF_OVERLOADED', { retryAfterMs: RETRY_AFTER_MS });
        return undefined;
      }
      const removes = change.removed.length > 0;
      return {
        revisions: Math.max(1, change.added.length),
        seen: 0,
        reads: removes,
        changeBy: (write, revisions) => changeElements(write, change, revisions),
      };
    }
    const given = reader.endKey(op);
    const context = given.length === 0 ? [] : readContext(call, op);
    if (context === undefined) {
      const detail = 'the context is not one that a response about this key had';
      call.refuse(op, 'HF_BAD_REQUEST', { detail });
      return undefined;
    }
    const isPut = kind === OpKind.put;
    if (!isPut && given.length === 0)
      return { ...plain, reads: true, changeBy: (write) => clearValues(write, values, nowMs) };
    if (isPut && reader.valueLength(op) + reader.contentType(op).length > CONCURRENT_BYTES_MAX - HEAD_BYTES) {
      const detail = `a keyspace with concurrent values has values up to ${CONCURRENT_BYTES_MAX - HEAD_BYTES} bytes`;
      call.refuse(op, 'HF_VALUE_TOO_LARGE', { detail });
      return undefined;
    }
    const replacing = { context, stored: isPut ? stored() : undefined };
    return {
      ...plain,
      seen: context.at(-1) ?? 0,
      changeBy: (write) => replaceValues(write, replacing, nowMs),
    };
  }
}
