import {
  assert,
  compareBytes,
  copyBytes,
  fromHex,
  type KeyspaceId,
  type Random,
  toHex,
  utf8,
} from '@holdfast/io';
import type { ChangeRecord } from '@holdfast/transport';
import { hasCode, OpKind, wallMsOfRevision } from '@holdfast/wire';
import { HEARTBEAT_GAP_MS, HEARTBEAT_MS, readUptime, type Uptime, uptimeSince } from '../holds/uptime.ts';
import { MESSAGE_BYTES_MAX } from '../limits.ts';
import type { ProducerRun, ProducerSource } from '../producers/producer-run.ts';
import type { Call } from '../rows/call.ts';
import { Draft } from '../rows/draft.ts';
import { wait } from '../rows/wait.ts';
import { ChangeBuffer, toInterval } from './change-buffer.ts';
import { selectEvents, type StoredVersion, toEvents } from './events.ts';
import {
  deleteHold,
  FEED_KIND,
  type FeedCheckpoint,
  type FollowedChanges,
  HOLD_MOVE_MS,
  putHold,
} from './feed.ts';
import type { FeedDefinition, FeedFailure } from './feed-types.ts';
import { type Destination, EVENTS_MAX, QueueDestination } from './queue-destination.ts';
import { changesValue } from './unchanged.ts';

/** Without events, the checkpoint is stored so often. All durations are in milliseconds. */
const IDLE_COMMIT_MS = 10_000;
/** The longest wait before the lag and a full destination are checked again. */
const POLL_MS = 500;
/** The room of a destination is measured at least so often, because others can write to it too. */
const MEASURE_MS = 1000;
/** A node rejects reads until it has applied a new hold. So history counts as lost only after so many attempts. */
const HISTORY_ATTEMPTS = 5;
const HISTORY_RETRY_MS = 1000;
/** The old values that are kept for one batch, in bytes. The others are read again for a later one. */
const OLD_BYTES_MAX = 4 * MESSAGE_BYTES_MAX;
/** While changes keep arriving, a batch that is not full waits so long after the previous one, so that more share its cost. */
const BATCH_INTERVAL_MS = 40;
const WINDOW_FIRST = 16;

class LagExceeded extends Error {}

/** Runs the producers that send the changes of a keyspace to a queue. */
export function createFeedSource(random: Random): ProducerSource<FeedDefinition, FeedCheckpoint> {
  return {
    kind: FEED_KIND.name,
    isContinuous: true,
    run(run) {
      const { keyspace, definition } = run.record;
      return followFeed(run, new QueueDestination(run.id.companion, keyspace, definition, random));
    },
  };
}

/** Sends the changes to the destination until the feed fails or ends. @returns as `ProducerSource.run` */
export async function followFeed(
  run: ProducerRun<FollowedChanges, FeedCheckpoint>,
  destination: Destination,
): Promise<number> {
  await run.fail(await new FeedRun(run, destination).runUntilStopped(), deleteHold(new Draft(), run.id));
  return Number.POSITIVE_INFINITY;
}

/** Reads the next batch while the previous one is being committed. */
class FeedRun {
  readonly #run: ProducerRun<FollowedChanges, FeedCheckpoint>;
  readonly #destination: Destination;
  readonly #keyspace: KeyspaceId;
  readonly #where: Uint8Array | undefined;
  /** The time of the cluster minus the monotonic clock. */
  #offsetMs: number;
  /** The checkpoint of the last commit, which may still be running. */
  #checkpoint: FeedCheckpoint;
  #committing: Promise<unknown> = Promise.resolve();
  #committedMs: number;
  /** The first commit writes the hold, because its age is unknown. */
  #heldMs = Number.NEGATIVE_INFINITY;
  #measuredMs = Number.NEGATIVE_INFINITY;
  #uptime: Uptime = [];
  #uptimeReadMs = Number.NEGATIVE_INFINITY;
  /** The changes that the next batch reads old values for. It follows what has fitted, so few large values are read in vain. */
  #window = WINDOW_FIRST;

  constructor(run: ProducerRun<FollowedChanges, FeedCheckpoint>, destination: Destination) {
    const { checkpoint, definition } = run.record;
    this.#run = run;
    this.#destination = destination;
    this.#keyspace = checkpoint.keyspaceId as KeyspaceId;
    this.#where = definition.program === undefined ? undefined : utf8(definition.program);
    this.#offsetMs = run.nowMs - run.transport.clock.monotonicMs();
    this.#checkpoint = checkpoint;
    this.#committedMs = Math.min(run.nowMs, wallMsOfRevision(checkpoint.revision));
  }

  get #nowMs(): number {
    return this.#run.transport.clock.monotonicMs() + this.#offsetMs;
  }

  /** @throws any error after which another run can continue */
  async runUntilStopped(): Promise<FeedFailure | 'ended'> {
    for (let attempts = 1; ; attempts++) {
      if (await this.#isReplaced(this.#run.call())) return 'restored';
      const before = this.#checkpoint;
      try {
        while (this.#checkpoint.copyFrom !== undefined) await this.#copyPage(this.#checkpoint.copyFrom);
        await this.#follow();
        await this.#committing;
        return 'ended';
      } catch (error) {
        await this.#committing;
        if (error instanceof LagExceeded) return 'lag_exceeded';
        if (!hasCode(error, 'HF_COMPACTED')) throw error;
      }
      if (this.#checkpoint !== before) attempts = 1;
      if (attempts === HISTORY_ATTEMPTS) return 'history_lost';
      await wait(this.#run.transport.clock, HISTORY_RETRY_MS, this.#run.signal);
    }
  }

  /** A restore stops the feeds of the keyspace that it replaces, but it can be killed before that. */
  async #isReplaced(call: Call): Promise<boolean> {
    // Any key shows which keyspace has the name.
    const key = Uint8Array.of(0);
    const current = await call.execute({
      kind: OpKind.getRevision,
      keyspace: this.#run.record.keyspace,
      key,
    });
    return (current.keyspaceId ?? 0) > this.#keyspace;
  }

  async #copyPage(from: string): Promise<void> {
    const { revision } = this.#checkpoint;
    const page = await this.#run.call().execute({
      kind: OpKind.scan,
      keyspace: this.#keyspace,
      key: fromHex(from),
      endKey: toInterval(this.#run.record.definition.prefix).end,
      limit: await this.#waitForRoom(),
      limitBytes: MESSAGE_BYTES_MAX / 2,
      revision,
    });
    const batch = this.#destination.begin();
    let next = page.resumeKey;
    for (const row = page.rows(); row.next();) {
      const { key, contentType, value } = row;
      const version = { revision: row.revision, contentType, value };
      const event = { type: 'existing', key, revision: row.revision, old: undefined, new: version } as const;
      if (batch.add(selectEvents([event], this.#where))) continue;
      next = key;
      break;
    }
    await this.#commit({ copyFrom: next && toHex(next) }, batch.events, batch.finish());
  }

  async #follow(): Promise<void> {
    const { transport, record, signal } = this.#run;
    const buffer = new ChangeBuffer(
      transport,
      this.#keyspace,
      record.definition.prefix,
      this.#checkpoint.revision,
    );
    try {
      const { endRevision = Number.POSITIVE_INFINITY } = record.definition;
      for (let batchMs = Number.NEGATIVE_INFINITY; this.#checkpoint.revision < endRevision;) {
        if (buffer.length > 0) {
          const leftMs = batchMs + BATCH_INTERVAL_MS - this.#nowMs;
          if (leftMs > 0 && buffer.length < this.#window) await wait(transport.clock, leftMs, signal);
          batchMs = this.#nowMs;
          await this.#enqueueChanges(buffer);
        } else if (buffer.closed > this.#checkpoint.revision && this.#isCommitDue) {
          await this.#commit({ revision: buffer.closed, lastKey: undefined }, 0, new Draft());
        } else {
          await this.#checkLag(buffer.closed);
          await buffer.wait(POLL_MS, signal);
          // Only this reports a failed commit while no change follows.
          if (buffer.length === 0) await this.#committing;
        }
      }
    } finally {
      buffer.close();
    }
  }

  get #isCommitDue(): boolean {
    const isEnding = this.#run.record.definition.endRevision !== undefined;
    return isEnding || this.#nowMs - this.#committedMs >= IDLE_COMMIT_MS;
  }

  async #enqueueChanges(buffer: ChangeBuffer): Promise<void> {
    const room = await this.#waitForRoom(buffer.peek(1)[0].revision);
    const changes = buffer.peek(Math.min(this.#window, room));
    const versions = await this.#readOldVersions(changes);
    const batch = this.#destination.begin();
    const { omitUnchanged = false } = this.#run.record.definition;
    let count = 0;
    for (; count < changes.length; count++) {
      const old = versions[count];
      if (old === 'dropped') break;
      if (old === 'done') continue;
      const events = selectEvents(toEvents(changes[count], old), this.#where);
      if (!batch.add(omitUnchanged ? events.filter(changesValue) : events)) break;
    }
    this.#window = Math.min(
      EVENTS_MAX,
      count < changes.length ? count + (count >> 2) + 1 : Math.max(this.#window, 2 * count),
    );
    assert(count > 0, 'an empty batch accepts the first change');
    buffer.drop(count);
    const [last, next] = [changes[count - 1], buffer.peek(1).at(0)];
    if (versions[count - 1] === 'done' || (batch.events === 0 && !this.#isCommitDue)) return;
    const position =
      next?.revision === last.revision
        ? { revision: last.revision - 1, lastKey: toHex(last.key) }
        : { revision: next === undefined ? buffer.closed : next.revision - 1, lastKey: undefined };
    await this.#commit(position, batch.events, batch.finish());
  }

  /** For each change, the version before it; `done` if an earlier run has enqueued it. The first one is never `dropped`. */
  #readOldVersions(
    changes: readonly ChangeRecord[],
  ): Promise<(StoredVersion | undefined | 'done' | 'dropped')[]> {
    const call = this.#run.call();
    const { revision: doneRevision, lastKey } = this.#checkpoint;
    const doneKey = lastKey === undefined ? undefined : fromHex(lastKey);
    let bytes = 0;
    return Promise.all(
      changes.map(async ({ key, revision }, i) => {
        if (doneKey !== undefined && revision === doneRevision + 1 && compareBytes(key, doneKey) <= 0)
          return 'done';
        const old = await call.execute({
          kind: OpKind.get,
          keyspace: this.#keyspace,
          key,
          revision: revision - 1,
          includesExpired: true,
        });
        if (!old.found) return undefined;
        bytes += old.value.length;
        if (i > 0 && bytes > OLD_BYTES_MAX) return 'dropped';
        const { contentType, value, expiresAtMs } = old;
        return {
          revision: old.revision,
          contentType: copyBytes(contentType),
          value: copyBytes(value),
          expiresAtMs,
        };
      }),
    );
  }

  /** @param oldest the revision of the next event @returns the number of events that the next batch may have */
  async #waitForRoom(oldest = this.#checkpoint.revision): Promise<number> {
    const destination = this.#destination;
    for (;;) {
      await this.#checkLag(oldest);
      if (destination.room === 0 || this.#nowMs - this.#measuredMs >= MEASURE_MS) {
        await this.#committing;
        await destination.measure(this.#run.call());
        this.#measuredMs = this.#nowMs;
      }
      if (destination.room > 0) return Math.min(EVENTS_MAX, destination.room);
      if (this.#checkpoint.isBlocked !== true) await this.#commit({ isBlocked: true }, 0, new Draft());
      await wait(this.#run.transport.clock, POLL_MS, this.#run.signal);
    }
  }

  async #checkLag(revision: number): Promise<void> {
    const revisionMs = wallMsOfRevision(revision);
    // The monotonic clock stands still while a machine is suspended.
    this.#offsetMs += Math.max(0, revisionMs - this.#nowMs);
    const ageMs = this.#nowMs - revisionMs;
    const mayIncludeStop = ageMs > HEARTBEAT_GAP_MS;
    if (mayIncludeStop && this.#nowMs - this.#uptimeReadMs >= HEARTBEAT_MS) {
      this.#uptime = await readUptime(this.#run.call());
      this.#uptimeReadMs = this.#nowMs;
    }
    this.#run.lagMs = mayIncludeStop ? uptimeSince(this.#uptime, revisionMs, this.#nowMs) : ageMs;
    if (this.#run.lagMs > this.#run.record.definition.maxLagMs) throw new LagExceeded();
  }

  /** Begins a commit when the previous one has ended. */
  async #commit(changed: Partial<FeedCheckpoint>, events: number, draft: Draft): Promise<void> {
    await this.#committing;
    const { id, record } = this.#run;
    // A change log is a part of its table, and sends nothing anywhere.
    if (id.kind === FEED_KIND.name) await this.#run.checkOwner();
    const checkpoint = {
      ...this.#checkpoint,
      isBlocked: undefined,
      ...changed,
      events: this.#checkpoint.events + events,
    };
    assert(checkpoint.revision >= this.#checkpoint.revision, 'the checkpoint of a feed never goes back');
    this.#checkpoint = checkpoint;
    this.#committedMs = this.#nowMs;
    if (this.#committedMs - this.#heldMs >= HOLD_MOVE_MS) {
      putHold(draft, id, checkpoint, record.definition);
      this.#heldMs = this.#committedMs;
    }
    this.#committing = this.#run.commit(checkpoint, undefined, draft);
    // Its error is thrown where it is awaited.
    this.#committing.catch(() => undefined);
  }
}
