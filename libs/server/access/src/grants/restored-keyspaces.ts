import { keyspaceRecordKey } from '@holdfast/catalog';
import { type Clock, keyspaceId, LruMap, sleep } from '@holdfast/io';
import { z } from 'zod';
import type { TokenSource } from '../authenticator.ts';
import { Caller } from './caller.ts';
import type { Grant } from './principal.ts';
import type { SystemRecords } from '../cluster/system-records.ts';

/** After this time the record of a keyspace is read again in the background, in milliseconds. */
const REFRESH_AFTER_MS = 1000;
/** After this time a request waits for it. */
const FRESH_MS = 3000;
const LOOKUP_MS_MAX = 1000;
/** While a restore switches a keyspace, its record is read at this interval, in milliseconds. */
const SWITCH_POLL_MS = 50;
/** Most cached names. */
const KNOWN_MAX = 10_000;

const recordSchema = z.object({
  id: z.int().positive(),
  origin: z.int().positive().optional(),
  successor: z.string().optional(),
});
const text = new TextDecoder();

interface Entry {
  /** Undefined while no keyspace has the name. `origin` is absent unless a restore has replaced it. */
  ids: z.output<typeof recordSchema> | undefined;
  /** Monotonic. */
  readAtMs: number;
  reading: Promise<void> | undefined;
}

/**
 * Keeps grants valid when a restore replaces their keyspace. A grant is bound to the id of a keyspace, and a restore gives the
 * name another id. Ids only grow, so every id that the name has had since the `origin` of its record is of the same keyspace.
 * A grant for an earlier id has ended. It is removed, so that it does not bind the other grants of its caller to that id.
 */
export class RestoredKeyspaces {
  readonly #records: Pick<SystemRecords, 'get'>;
  readonly #clock: Clock;
  readonly #known = new LruMap<string, Entry>(KNOWN_MAX);
  /** The caller with current ids, which keeps its budget between requests. */
  readonly #rebound = new WeakMap<Caller, Caller>();

  constructor(records: Pick<SystemRecords, 'get'>, clock: Clock) {
    this.#records = records;
    this.#clock = clock;
  }

  /** A source of the same callers, whose grants have the current ids. */
  following(source: TokenSource): TokenSource {
    const follow = (caller: Caller | undefined): Caller | undefined | Promise<Caller> =>
      caller && this.follow(caller);
    return {
      find(token, digest) {
        const found = source.find(token, digest);
        return found instanceof Promise ? found.then(follow) : follow(found);
      },
    };
  }

  /** The same caller, whose grants have the current ids. */
  follow(caller: Caller): Caller | Promise<Caller> {
    let awaited: Promise<void>[] | undefined;
    for (const grant of caller.principal.grants) {
      const reading = grant.keyspaceId === undefined ? undefined : this.#refresh(grant.keyspace);
      if (reading !== undefined) (awaited ??= []).push(reading);
    }
    return awaited === undefined
      ? this.#rebind(caller)
      : Promise.all(awaited).then(() => this.#rebind(caller));
  }

  /**
   * For a caller whose keyspace was not found: waits while restores switch those of its grants.
   *
   * @returns its grants with the ids of the successors; undefined if it has none that a restore has replaced
   */
  async awaitSuccessors(
    { principal: { grants } }: Caller,
    waitMs: number,
  ): Promise<readonly Grant[] | undefined> {
    const untilMs = this.#clock.monotonicMs() + waitMs;
    for (const name of new Set(
      grants.flatMap((grant) => (grant.keyspaceId === undefined ? [] : grant.keyspace)),
    )) {
      const entry = this.#findEntry(name);
      // That read can be from before the switch.
      await entry.reading;
      for (;;) {
        await (entry.reading ??= this.#read(name, entry));
        if (entry.ids?.successor === undefined || this.#clock.monotonicMs() >= untilMs) break;
        await sleep(this.#clock, SWITCH_POLL_MS);
      }
    }
    const current = grants.map((grant) => this.#current(grant) ?? grant);
    return current.some((grant, i) => grant !== grants[i]) ? current : undefined;
  }

  #rebind(original: Caller): Caller {
    const { principal } = original;
    if (principal.grants.every((grant) => this.#current(grant) === grant)) return original;
    const grants = principal.grants.flatMap((grant) => this.#current(grant) ?? []);
    const known = this.#rebound.get(original);
    const knownGrants = known?.principal.grants ?? [];
    const isSame = (grant: Grant, i: number): boolean => grant.keyspaceId === knownGrants[i].keyspaceId;
    if (known !== undefined && grants.length === knownGrants.length && grants.every(isSame)) return known;
    const rebound = new Caller({ ...principal, grants });
    this.#rebound.set(original, rebound);
    return rebound;
  }

  /** Undefined: the grant has ended. */
  #current(grant: Grant): Grant | undefined {
    const bound = grant.keyspaceId;
    const ids = bound === undefined ? undefined : this.#known.get(grant.keyspace)?.ids;
    if (bound === undefined || ids === undefined || bound >= ids.id) return grant;
    if (bound < (ids.origin ?? ids.id)) return undefined;
    return { ...grant, keyspaceId: keyspaceId(ids.id), firstKeyspaceId: grant.firstKeyspaceId ?? bound };
  }

  /** Returns a promise when the caller must wait for the record. */
  #refresh(name: string): Promise<void> | undefined {
    const entry = this.#findEntry(name);
    const ageMs = this.#clock.monotonicMs() - entry.readAtMs;
    if (ageMs < REFRESH_AFTER_MS) return undefined;
    entry.reading ??= this.#read(name, entry);
    return ageMs < FRESH_MS ? undefined : entry.reading;
  }

  #findEntry(name: string): Entry {
    let entry = this.#known.get(name);
    if (entry === undefined) {
      entry = { ids: undefined, readAtMs: Number.NEGATIVE_INFINITY, reading: undefined };
      this.#known.set(name, entry);
    }
    return entry;
  }

  /** Never rejects. An outdated id is safe, because it reaches no other keyspace. */
  async #read(name: string, entry: Entry): Promise<void> {
    const [read] = await Promise.allSettled([
      this.#records.get(text.decode(keyspaceRecordKey(name)), LOOKUP_MS_MAX),
    ]);
    if (read.status === 'fulfilled') entry.ids = recordSchema.safeParse(read.value?.json).data;
    entry.readAtMs = this.#clock.monotonicMs();
    entry.reading = undefined;
  }
}
