import { EMPTY_BYTES, type KeyInterval } from '@holdfast/io';
import {
  decodeExchange,
  decodeVerdict,
  encodeComparison,
  encodeExchange,
  LeaderlessKind,
  StoredRowsBuilder,
  StoredRowsReader,
} from '@holdfast/wire';
import type { LeaderlessKeyspace } from './keyspace-replicas.ts';
import type { KeyspaceVersions } from './keyspace-versions.ts';

/** Parts into which a differing interval is divided, and most intervals of one message. */
const FAN_OUT = 32;
/** Versions of one exchange. They have values only where values merge. */
const EXCHANGED_KEYS = 2048;
/** Bytes of versions in one message. The first one is always included. */
export const EXCHANGED_BYTES: number = 1024 * 1024;

const EVERYTHING: KeyInterval = { start: EMPTY_BYTES, end: EMPTY_BYTES };

/** Sends a request to the other replica. Undefined: it has not done what was requested. */
export type SendRequest = (kind: LeaderlessKind, content: Uint8Array) => Promise<Uint8Array | undefined>;

/**
 * Compares the versions of a keyspace with those of one other replica: the sum of everything, then of parts that differ,
 * down to the keys. Both replicas get what they lack.
 */
export class PairComparison {
  readonly #versions: KeyspaceVersions;
  readonly #upTo: number;
  readonly #places: number;
  readonly #sendRequest: SendRequest;
  /** Keys that differed. */
  differences = 0;
  /** Of these, those whose latest version is not above `upTo`. */
  settledDifferences = 0;

  /** @param upTo see {@link Comparison} */
  constructor(
    { versions, replication }: Pick<LeaderlessKeyspace, 'versions' | 'replication'>,
    upTo: number,
    send: SendRequest,
  ) {
    this.#versions = versions;
    this.#places = replication.placesGiven;
    this.#upTo = upTo;
    this.#sendRequest = send;
  }

  /** False when the other replica did not respond, or has removed other versions in the meantime. */
  async run(): Promise<boolean> {
    const versions = this.#versions;
    await versions.refresh();
    let waiting: readonly KeyInterval[] = [EVERYTHING];
    while (waiting.length > 0) {
      const next = waiting.slice(0, FAN_OUT);
      const sums = next.flatMap((interval) => {
        const sum = versions.digests.sumInterval(interval);
        return sum === undefined ? [] : [{ ...interval, sum }];
      });
      // Keys were removed meanwhile, and the intervals do not end at leaves any more.
      if (sums.length < next.length) return this.run();
      waiting = waiting.slice(FAN_OUT);
      const { horizon } = versions;
      const [upTo, places] = [this.#upTo, this.#places];
      const comparison = encodeComparison({ horizon, upTo, places, intervals: sums });
      const answer = await this.#sendRequest(LeaderlessKind.compare, comparison);
      if (answer === undefined) return false;
      const verdict = decodeVerdict(answer);
      if (verdict.horizon > horizon) {
        // The other replica has removed more: from now on, the same versions count here.
        await versions.raiseHorizon(verdict.horizon);
        return this.run();
      }
      for (const i of verdict.differing) {
        const interval = sums[i];
        if (interval === undefined) return false;
        const parts = versions.digests.divide(interval, FAN_OUT);
        if (parts.length > 1) waiting = [...waiting, ...parts];
        else if (!(await this.exchange(interval))) return false;
      }
    }
    return true;
  }

  /** Compares an interval key by key. False as in {@link run}. */
  async exchange({ start, end }: KeyInterval): Promise<boolean> {
    const versions = this.#versions;
    const { horizon } = versions;
    let from: Uint8Array | undefined = start;
    while (from !== undefined) {
      const known = new StoredRowsBuilder();
      let to = end;
      await versions.visit({ start: from, end }, (key, revision, stored) => {
        if (known.count === EXCHANGED_KEYS || known.byteLength >= EXCHANGED_BYTES) to = key.slice();
        else known.add(key, versions.merges ? stored() : undefined, revision);
        return to === end;
      });
      const request = encodeExchange({ horizon, start: from, end: to, rows: known.bytes });
      const answer = await this.#sendRequest(LeaderlessKind.exchange, request);
      if (answer === undefined) return false;
      const { end: reached, rows } = decodeExchange(answer);
      if (!(await this.#settleRows(rows, horizon))) return false;
      from = reached.length > 0 ? reached : to === end ? undefined : to;
    }
    return true;
  }

  /** Takes over the versions that are later at the other replica, and sends those that are later here. */
  async #settleRows(rows: Uint8Array, horizon: number): Promise<boolean> {
    const versions = this.#versions;
    const later = new StoredRowsBuilder();
    const wanted = new StoredRowsBuilder();
    const reader = new StoredRowsReader(rows);
    while (reader.next()) {
      const { key, revision, value, isValue } = reader;
      if (isValue) later.add(key, value, revision);
      // Of a counter, each replica can have a part that the other one lacks.
      const own = isValue && !versions.merges ? undefined : await versions.read(key);
      if (own !== undefined && own.revision > 0 && (versions.merges || own.revision > revision))
        wanted.add(key, own.stored, own.revision);
      this.differences++;
      if (Math.max(own?.revision ?? 0, revision) <= this.#upTo) this.settledDifferences++;
      if (wanted.byteLength >= EXCHANGED_BYTES && !(await this.#send(wanted, horizon))) return false;
    }
    if (later.count > 0 && !(await versions.repair(later.bytes, horizon))) return false;
    return wanted.count === 0 || this.#send(wanted, horizon);
  }

  async #send(wanted: StoredRowsBuilder, horizon: number): Promise<boolean> {
    const content = encodeExchange({ horizon, start: EMPTY_BYTES, end: EMPTY_BYTES, rows: wanted.bytes });
    wanted.reset();
    return (await this.#sendRequest(LeaderlessKind.repair, content)) !== undefined;
  }
}
