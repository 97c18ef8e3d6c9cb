import {
  EMPTY_BYTES,
  type KeyInterval,
  type KeyspaceId,
  loadU53,
  type NodeId,
  storeU53,
  toDataView,
} from '@holdfast/io';
import { type HintLimits, keepsHints } from '@holdfast/leaderless';
import { WriteBatch } from '@holdfast/lsm';
import { LeaderlessKind, StoredRowsBuilder, StoredRowsReader } from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import { hasNext } from '../../base/cursor.ts';
import { dataKey } from '../../base/tree-keys.ts';
import type { LeaderlessTree } from './leaderless-tree.ts';
import type { ReplicaRequests } from './replica-requests.ts';

/** Hints of one delivery, and the most bytes of values. The first value is always included. */
const PAGE_HINTS = 500;
const PAGE_BYTES = 512 * 1024;
/** How often to check the limits, in milliseconds. */
const POLL_INTERVAL_MS = 1_000;
const LIMITS: HintLimits = { windowMs: 3 * 60 * 60 * 1000, bytesMax: 64 * 1024 * 1024 };

/**
 * `04 | node (u32 BE) | keyspace (u32 BE) | key`: the node may lack what this one has under the key. The version has the
 * revision of the latest write that it has missed, and no value.
 */
const HINT_FAMILY = 0x04;
/** `07 | node (u32 BE)`: since when it has hints, milliseconds since 1970. */
const SINCE_FAMILY = 0x07;
const HEAD_BYTES = 9;

type HintContext = Pick<NodeContext, 'time' | 'hybridClock' | 'settings'>;

/** A node with hints. */
interface Owed {
  /** The time of the first one, milliseconds since 1970. */
  sinceMs: number;
  /** Grows with each hint. */
  added: number;
  isDelivering: boolean;
  /** They were too many, or too old. No more are kept until the node is back. */
  isGivenUp: boolean;
}

/**
 * Keys whose values other replicas have missed, and get when they are back. The value is read when the hint is delivered,
 * so that any number of writes to a key is one small hint.
 */
export class Hints {
  readonly #context: HintContext;
  readonly #tree: LeaderlessTree;
  readonly #requests: Pick<ReplicaRequests, 'canReach' | 'send'>;
  readonly #hasKeyspace: (keyspace: KeyspaceId) => boolean;
  readonly #wasRemoved: (node: NodeId) => boolean;
  readonly #owed = new Map<NodeId, Owed>();
  #pollMs = 0;

  /** @param wasRemoved the node has left the cluster, and does not come back */
  constructor(
    context: HintContext,
    tree: LeaderlessTree,
    requests: Pick<ReplicaRequests, 'canReach' | 'send'>,
    hasKeyspace: (keyspace: KeyspaceId) => boolean,
    wasRemoved: (node: NodeId) => boolean,
  ) {
    this.#hasKeyspace = hasKeyspace;
    this.#wasRemoved = wasRemoved;
    this.#context = context;
    this.#tree = tree;
    this.#requests = requests;
  }

  /** Since when a node has hints here, milliseconds since 1970; undefined: it has none. */
  sinceMs(node: NodeId): number | undefined {
    return this.#owed.get(node)?.sinceMs;
  }

  /** What waits for other nodes. */
  waiting(): readonly WaitingHints[] {
    const nowMs = this.#context.time.nowMs();
    return Array.from(this.#owed, ([node, { sinceMs, isGivenUp }]) => ({
      node,
      ageMs: Math.max(0, nowMs - sinceMs),
      bytes: this.#tree.tree?.spanBytes([hintSpan(node)])[0] ?? 0,
      isGivenUp,
    }));
  }

  /** Adds a hint for every row to the batch. @param rows verified stored rows */
  add(batch: WriteBatch, node: NodeId, keyspace: KeyspaceId, rows: Uint8Array): void {
    // Without a successor, it keeps its place in the record of the keyspace.
    if (this.#wasRemoved(node)) return;
    let owed = this.#owed.get(node);
    if (owed === undefined) {
      owed = { sinceMs: this.#context.time.nowMs(), added: 0, isDelivering: false, isGivenUp: false };
      this.#owed.set(node, owed);
      putSince(batch, node, owed);
    }
    if (owed.isGivenUp || !this.#context.settings.hintedHandoff) return;
    const reader = new StoredRowsReader(rows, true);
    while (reader.next()) batch.put(hintKey(node, keyspace, reader.key), reader.revision, EMPTY_BYTES);
    owed.added++;
  }

  /** The node has not confirmed these writes. */
  async keep(node: NodeId, keyspace: KeyspaceId, rows: Uint8Array): Promise<void> {
    const batch = new WriteBatch();
    this.add(batch, node, keyspace, rows);
    await this.#tree.write(batch);
  }

  /** After a start, there can be hints of earlier times. */
  async recover(nodes: readonly NodeId[]): Promise<void> {
    for (const node of nodes) {
      const found = await this.#tree.read(sinceKey(node));
      if (found === undefined || this.#owed.has(node)) continue;
      const sinceMs = loadU53(found.value, 0);
      this.#owed.set(node, { sinceMs, added: 0, isDelivering: false, isGivenUp: false });
    }
  }

  /** Delivers hints to every node that can be reached, and gives up those that are too many or too old. */
  tick(): void {
    const nowMs = this.#context.time.nowMs();
    if (nowMs - this.#pollMs >= POLL_INTERVAL_MS) {
      this.#pollMs = nowMs;
      this.#limit(nowMs);
    }
    for (const [node, owed] of this.#owed) {
      if (owed.isDelivering || !this.#requests.canReach(node)) continue;
      owed.isDelivering = true;
      const { added } = owed;
      this.#deliver(node, owed)
        .then((isDone) => (isDone && owed.added === added ? this.#settled(node) : undefined))
        // A full or damaged disk: the next tick tries again.
        .catch(() => undefined)
        .finally(() => (owed.isDelivering = false));
    }
  }

  #limit(nowMs: number): void {
    const { tree } = this.#tree;
    for (const [node, owed] of this.#owed) {
      const isRemoved = this.#wasRemoved(node);
      if (tree === undefined || (owed.isGivenUp && !isRemoved)) continue;
      const span = hintSpan(node);
      const [bytes = 0] = tree.spanBytes([span]);
      if (!isRemoved && keepsHints({ sinceMs: owed.sinceMs, bytes }, nowMs, LIMITS)) continue;
      owed.isGivenUp = true;
      tree.deleteRange(span.start, span.end, this.#context.hybridClock.now()).catch(() => undefined);
      if (isRemoved) this.#settled(node).catch(() => undefined);
    }
  }

  async #settled(node: NodeId): Promise<void> {
    this.#owed.delete(node);
    const batch = new WriteBatch();
    batch.delete(sinceKey(node), 1);
    await this.#tree.write(batch);
  }

  /** True when nothing is left for the node. */
  async #deliver(node: NodeId, owed: Owed): Promise<boolean> {
    // Batches become visible in their order. After this one, all hints that were added before are.
    const batch = new WriteBatch();
    putSince(batch, node, owed);
    await this.#tree.write(batch);
    for (;;) {
      const page = await this.#page(node);
      if (page === undefined) return true;
      // Other replicas reject writes to a deleted keyspace.
      if (this.#hasKeyspace(page.keyspace) && !(await this.#send(node, page))) return false;
      await this.#tree.write(page.batch);
    }
  }

  #send(node: NodeId, { keyspace, rows }: Page): Promise<boolean> {
    return new Promise((resolve) => {
      const done = (answer: Uint8Array | undefined): void => resolve(answer !== undefined);
      this.#requests.send(node, LeaderlessKind.write, keyspace, rows, done);
    });
  }

  /** The next versions of one keyspace for the node, and the deletion of their hints. */
  async #page(node: NodeId): Promise<Page | undefined> {
    const { tree } = this.#tree;
    if (tree === undefined) return undefined;
    const rows = new StoredRowsBuilder();
    const batch = new WriteBatch();
    let keyspace: KeyspaceId | undefined;
    const cursor = tree.iterator(hintSpan(node));
    try {
      while (batch.count < PAGE_HINTS && rows.byteLength < PAGE_BYTES && (await hasNext(cursor))) {
        const { revision } = cursor;
        const hint = cursor.key.slice();
        const of = toDataView(hint).getUint32(5) as KeyspaceId;
        if (keyspace !== undefined && of !== keyspace) break;
        keyspace = of;
        const userKey = hint.subarray(HEAD_BYTES);
        const found = await this.#tree.read(dataKey(of, userKey));
        if (found !== undefined) rows.add(userKey, found.value, found.revision);
        // A later write to the key has a hint with a later revision, which stays.
        batch.delete(hint, revision);
      }
    } finally {
      cursor.close();
    }
    return keyspace === undefined ? undefined : { keyspace, rows: rows.bytes, batch };
  }
}

/** What another node has missed of the writes at this one. */
export interface WaitingHints {
  readonly node: NodeId;
  /** Since the first of them. */
  readonly ageMs: number;
  /** Of their keys: an estimate. */
  readonly bytes: number;
  /** They were too many, or too old: the node gets what it lacks by a comparison. */
  readonly isGivenUp: boolean;
}

interface Page {
  readonly keyspace: KeyspaceId;
  readonly rows: Uint8Array;
  readonly batch: WriteBatch;
}

function hintKey(node: number, keyspace: number, key: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(HEAD_BYTES + key.length);
  const view = toDataView(bytes);
  bytes[0] = HINT_FAMILY;
  view.setUint32(1, node);
  view.setUint32(5, keyspace);
  bytes.set(key, HEAD_BYTES);
  return bytes;
}

function hintSpan(node: NodeId): KeyInterval {
  return { start: hintKey(node, 0, EMPTY_BYTES), end: hintKey(node + 1, 0, EMPTY_BYTES) };
}

function putSince(batch: WriteBatch, node: NodeId, { sinceMs }: Owed): void {
  const since = new Uint8Array(8);
  storeU53(since, 0, sinceMs);
  batch.put(sinceKey(node), 1, since);
}

function sinceKey(node: number): Uint8Array {
  const bytes = new Uint8Array(5);
  bytes[0] = SINCE_FAMILY;
  toDataView(bytes).setUint32(1, node);
  return bytes;
}
