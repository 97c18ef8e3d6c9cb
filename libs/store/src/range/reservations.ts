import { type Cancel, type Clock, EMPTY_BYTES, type KeyInterval } from '@holdfast/io';
import { RESERVATION_MS } from '@holdfast/wire';
import { decodeKeyspaceId } from '../base/tree-keys.ts';
import { LockTable } from './state/transactions/lock-table.ts';
import { NO_KEYS, type UsedKeys, widen } from './state/transactions/used-keys.ts';

/** Most reservations of a range. Beyond that, a new one can only replace a younger one of the same keys, or one of a keyspace that has more than its share. */
export const RESERVATIONS_MAX = 64;
/**
 * Most writes that wait for one reservation. A further one ends it, because waiting writes hold slots of their gateways, which its
 * transaction needs for its next attempt.
 */
export const RESERVATION_WAITERS_MAX = 128;
/** A write waits for a reservation only if this much of its deadline remains afterwards, in milliseconds. */
const SPARE_MS = 1000;

/** What a write changes, and how long it can wait. */
export interface ReservedWrite {
  /** Tree keys. */
  readonly keys: readonly Uint8Array[] | KeyInterval;
  /** See `Age`. */
  readonly beganAt: number;
  /** Its deadline, in monotonic milliseconds. */
  readonly endsAtMs: number;
}

interface Reservation {
  /** The revision of the first failed commit of its transaction. */
  readonly beganAt: number;
  readonly endsAtMs: number;
  /** That of its first key. Nodes do not know the tenant of a reservation. */
  readonly keyspace: number;
  readonly keys: LockTable;
  readonly waiters: (() => void)[];
  /** Of its expiry. */
  readonly cancelTimer: Cancel;
  readonly defer: Clock['defer'];
  /** It is released, but later writes still have to queue behind its waiters. */
  isEnding: boolean;
}

/**
 * What the failed transactions of one range have read, and will read again in their next attempts (ADR 0174). Younger writes wait, so
 * that the oldest transaction commits.
 *
 * Like the unreplicated locks of CockroachDB, reservations exist only at the leader, and no guarantee depends on them. A write must not
 * hold a lock while it waits, because the next attempt could wait for that lock.
 *
 * Callers choose the age of their transactions, but reserve only keys that they may write. So a transaction ends only reservations with
 * which it shares a key, and in a full range those beyond the share of another keyspace.
 */
export class Reservations {
  /** The oldest first. */
  #all: Reservation[] = [];

  get isEmpty(): boolean {
    return this.#all.length === 0;
  }

  /** Replaces an earlier reservation of the transaction. An interval of an index counts as all its rows. Keeps the keys. */
  reserve(beganAt: number, used: UsedKeys, clock: Pick<Clock, 'monotonicMs' | 'schedule' | 'defer'>): void {
    const wide = widen(used);
    const rivals = this.#all.filter((other) => !other.isEnding && sharesKeys(other, wide));
    for (const rival of rivals) if (rival.beganAt === beganAt) this.#end(rival);
    const first = wide.reads.at(0) ?? wide.intervals.at(0)?.start;
    if (first === undefined) return;
    const keyspace = decodeKeyspaceId(first);
    const active = this.#all.filter(({ isEnding }) => !isEnding);
    if (active.length >= RESERVATIONS_MAX) {
      const replaced = rivals.findLast((rival) => rival.beganAt >= beganAt) ?? findSurplus(active, keyspace);
      if (replaced === undefined) return;
      this.#end(replaced);
    }
    const keys = new LockTable();
    keys.add({ ...wide, id: EMPTY_BYTES, offer: Number.POSITIVE_INFINITY });
    const reservation: Reservation = {
      beganAt,
      endsAtMs: clock.monotonicMs() + RESERVATION_MS,
      keyspace,
      keys,
      waiters: [],
      cancelTimer: clock.schedule(RESERVATION_MS, () => this.#end(reservation)),
      defer: (task) => clock.defer(task),
      isEnding: false,
    };
    this.#all = [...this.#all, reservation].sort((a, b) => a.beganAt - b.beganAt);
  }

  /** @param key one of the reserved tree keys */
  release(beganAt: number, key: Uint8Array): void {
    for (const reservation of this.#all)
      if (reservation.beganAt === beganAt && sharesKeys(reservation, { ...NO_KEYS, reads: [key] }))
        this.#end(reservation);
  }

  clear(): void {
    for (const reservation of this.#all) this.#end(reservation);
  }

  /**
   * Whether a write has to wait.
   * @param resume called once in that case, when it can try again
   */
  delays(write: ReservedWrite, resume?: () => void): boolean {
    const found = this.#all.find((reservation) => isInTheWay(reservation, write));
    if (found === undefined) return false;
    if (resume !== undefined && found.waiters.push(resume) > RESERVATION_WAITERS_MAX) this.#end(found);
    return true;
  }

  /** Its waiters continue at the end of the turn, in the order of their arrival. */
  #end(ended: Reservation): void {
    if (ended.isEnding) return;
    ended.isEnding = true;
    ended.cancelTimer();
    const remove = (): void => {
      this.#all = this.#all.filter((reservation) => reservation !== ended);
      for (const resume of ended.waiters) resume();
    };
    if (ended.waiters.length === 0) remove();
    else ended.defer(remove);
  }
}

/** The youngest reservation of the keyspace that has most, if that would still have as many as this one afterwards. */
function findSurplus(active: readonly Reservation[], keyspace: number): Reservation | undefined {
  const count = (id: number): number => active.filter((one) => one.keyspace === id).length;
  const youngest = active.toSorted((a, b) => count(a.keyspace) - count(b.keyspace))[active.length - 1];
  return count(youngest.keyspace) > count(keyspace) + 1 ? youngest : undefined;
}

function sharesKeys({ keys }: Reservation, { reads, intervals }: UsedKeys): boolean {
  return (
    keys.findBlocker({ ...NO_KEYS, writes: reads }) !== undefined ||
    intervals.some((interval) => keys.holderIn(interval) !== undefined)
  );
}

function isInTheWay(reservation: Reservation, { keys, beganAt, endsAtMs }: ReservedWrite): boolean {
  if (beganAt <= reservation.beganAt || endsAtMs < reservation.endsAtMs + SPARE_MS) return false;
  const holder =
    'start' in keys
      ? reservation.keys.holderIn(keys)
      : reservation.keys.findBlocker({ ...NO_KEYS, writes: keys });
  return holder !== undefined;
}
