import { type Activity, HoldfastError, type Keyspace } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { type Clock, sleep } from '@holdfast/io';
import { wallMsOfRevision } from '@holdfast/wire';

/** The keys of docs/formats/coordination.md. `r/` has no lock; the revision at the end is the id. */
// oxlint-disable-next-line no-control-regex -- These characters separate the parts of the keys.
const LEASE_KEY = /^r(?:\/|:(?<companion>[^:]+):(?=(?<request>.*))[^\0]*\0)\u0002(?<id>[\da-f]{16})/su;
// oxlint-disable-next-line no-control-regex -- See above.
const TIMER_KEY = /^q(?<queue>[^\0]*)\0f(?<due>[\da-f]{12})(?<receipt>.*)$/su;
// oxlint-disable-next-line no-control-regex -- See above.
const SCHEDULED_KEY = /^(?<priority>q[^\0]*\0g..)\u0002(?<due>[\da-f]{16})0000\0\u0002/su;
/** How long a runner can take to notice that the machines have slept, and how often that is checked, in milliseconds. */
const RUNNER = { waitMs: 10_000, pollMs: 100 };
const LEASES = '_leases';
const COMPANIONS = '_coordination-';

interface Deadline {
  /** Milliseconds since 1970. */
  readonly dueMs: number;
  /** Makes up for the timers that have stood still, and does nothing early. */
  readonly catchUp: () => Promise<unknown>;
}

/**
 * The ends of leases, the timers of queues and the occurrences of schedules. The cluster and its clients count them with monotonic clocks, which stand still while
 * the machines sleep. This class finds them in the rows, and does what those clocks would have caused.
 */
export class Deadlines {
  readonly #connect: () => DirectClient;
  readonly #clock: Clock;
  #client: DirectClient | undefined;
  /** By id: when a lease was last known to have a holder who would have renewed it. */
  #aliveMs = new Map<number, number>();
  #caughtUpMs = 0;

  constructor(connect: () => DirectClient, clock: Clock) {
    this.#connect = connect;
    this.#clock = clock;
  }

  /** The earliest deadline, or infinity. A timer that {@link catchUp} has left behind has no receiver, and does not count. */
  async findNextMs(activities: readonly Activity[], only?: 'leases'): Promise<number> {
    const deadlines = await this.#list(activities, only);
    return deadlines.reduce(
      (next, { dueMs }) => (dueMs > this.#caughtUpMs ? Math.min(next, dueMs) : next),
      Number.POSITIVE_INFINITY,
    );
  }

  /** Ends the leases that are overdue, and tells waiting receivers the time. */
  async catchUp(activities: readonly Activity[]): Promise<void> {
    this.#caughtUpMs = this.#clock.wallMs();
    await Promise.all((await this.#list(activities)).map(({ catchUp }) => catchUp()));
  }

  /** Extends the messages that workers are processing, by default for their own visibility timeouts. */
  async extend(activities: readonly Activity[], ms?: number): Promise<void> {
    for (const activity of activities) {
      if (activity.kind !== 'delivery') continue;
      const { keyspace, name, receipt } = activity.delivery;
      // Otherwise the worker could shorten the timeout again.
      activity.extensionMs = ms;
      await this.#db.coordination
        .extend({ keyspace, name, receipt }, ms ?? activity.visibilityMs)
        .catch(unlessGone);
    }
  }

  get #db(): DirectClient {
    return (this.#client ??= this.#connect());
  }

  async #list(activities: readonly Activity[], only?: 'leases'): Promise<readonly Deadline[]> {
    const db = this.#db;
    const keyspaces = (await db.keyspaceAdmin.listAll()).filter(({ state }) => state === 'active');
    const lists = keyspaces.map(async ({ name }) => {
      if (name === LEASES) return this.#listLeases(db.internalKeyspace(name), activities);
      return only === undefined && name.startsWith(COMPANIONS)
        ? [
            ...(await listFirstTimers(db.internalKeyspace(name), activities)),
            ...(await this.#listSchedules(db.internalKeyspace(name))),
          ]
        : [];
    });
    return (await Promise.all(lists.map((list) => list.catch(unlessGone)))).flatMap((list) => list ?? []);
  }

  /** The runner of the cluster enqueues their messages, so catching up means waiting for it. */
  async #listSchedules(
    rows: Keyspace<{ readonly checkpoint: { readonly nextAtMs: number } }>,
  ): Promise<readonly Deadline[]> {
    const deadlines: Deadline[] = [];
    for await (const { key = '', value, revision } of rows.scan({ prefix: 'pschedule/' })) {
      if (!key.endsWith('\0p')) continue;
      const dueMs = value.checkpoint.nextAtMs;
      const catchUp = async (): Promise<void> => {
        for (let ms = 0; dueMs <= this.#caughtUpMs && ms < RUNNER.waitMs; ms += RUNNER.pollMs) {
          if ((await rows.get(key).catch(unlessGone))?.revision !== revision) return;
          await sleep(this.#clock, RUNNER.pollMs);
        }
      };
      deadlines.push({ dueMs, catchUp });
    }
    return deadlines;
  }

  /** Those that no client keeps alive. */
  async #listLeases(
    records: Keyspace<{ readonly ttlMs: number }>,
    activities: readonly Activity[],
  ): Promise<readonly Deadline[]> {
    const deadlines: Deadline[] = [];
    const aliveMs = new Map<number, number>();
    for await (const { key = '', value, revision } of records.scan({ prefix: 'r' })) {
      const { companion, request, id: hex } = LEASE_KEY.exec(key)?.groups ?? {};
      const id = Number.parseInt(hex, 16);
      const locks =
        companion === undefined ? undefined : this.#db.internalKeyspace<{ id: string }>(companion);
      const requestId = (await locks?.get(request).catch(unlessGone))?.value.id;
      const isAlive = activities.some((activity) =>
        activity.kind === 'wait'
          ? requestId !== undefined && activity.requestId === requestId
          : activity.kind === 'lease' && activity.id === id,
      );
      const renewedMs = isAlive
        ? this.#clock.wallMs()
        : Math.max(wallMsOfRevision(revision), this.#aliveMs.get(id) ?? 0);
      aliveMs.set(id, renewedMs);
      if (isAlive) continue;
      const dueMs = renewedMs + value.ttlMs;
      const end = (): Promise<unknown> =>
        locks === undefined
          ? this.#db.coordination.revokeLease(id)
          : records.atomic().check(key, { revision }).delete(key).in(locks).delete(request).commit();
      deadlines.push({ dueMs, catchUp: async () => dueMs <= this.#caughtUpMs && end().catch(unlessGone) });
    }
    this.#aliveMs = aliveMs;
    return deadlines;
  }
}

/** The first timer of each queue, apart from the visibility timeouts that workers extend, and its first scheduled message of each priority. */
async function listFirstTimers(
  rows: Keyspace<unknown>,
  activities: readonly Activity[],
): Promise<readonly Deadline[]> {
  const extended = new Set(activities.map((each) => each.kind === 'delivery' && each.delivery.receipt));
  const first = new Map<string, Deadline>();
  for await (const { key = '', value, revision } of rows.scan({ prefix: 'q' })) {
    const [timer, scheduled] = [TIMER_KEY.exec(key)?.groups, SCHEDULED_KEY.exec(key)?.groups];
    const name = timer?.['queue'] ?? scheduled?.['priority'];
    if (name === undefined || first.has(name) || extended.has(timer?.['receipt'] ?? '')) continue;
    // Receivers watch these rows, and set their clocks by each one that is written.
    const catchUp = (): Promise<unknown> => rows.atomic().check(key, { revision }).set(key, value).commit();
    const due = Number.parseInt((timer ?? scheduled)?.['due'] ?? '', 16);
    first.set(name, { dueMs: timer === undefined ? wallMsOfRevision(due) : due, catchUp });
  }
  return [...first.values()];
}

function unlessGone(error: unknown): undefined {
  const codes = ['HF_LEASE_NOT_FOUND', 'HF_RECEIPT_STALE', 'HF_KEYSPACE_NOT_FOUND'];
  if (error instanceof HoldfastError && codes.includes(error.code)) return undefined;
  throw error;
}
