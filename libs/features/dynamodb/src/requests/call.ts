import { hash } from 'node:crypto';
import {
  type Clock,
  fullJitterMs,
  type Random,
  randomHex,
  sleep,
  type KeyspaceId,
  keySuccessor,
} from '@holdfast/io';
import type { ConflictLoop, Ending, History } from '@holdfast/transactions';
import type { Operation, OpResult } from '@holdfast/transport';
import { FINGERPRINT_BYTES, HoldfastError, OpKind } from '@holdfast/wire';
import { notFound } from '../errors.ts';
import type { TableCache } from '../tables/table-cache.ts';
import { type Table, toKeyspaceName } from '../tables/table.ts';
import type { Cluster, NamedKeyspace, Rights } from './cluster.ts';

/**
 * The SDKs give up after four failed attempts within half a second, but wait at least 30 seconds for one response. So a request waits
 * this long for a leader or for earlier writes of its items, in milliseconds.
 */
const DEADLINE_MS = 20_000;
const TIME_SLICE_MS = 4;
const RETRY = { base: 10, cap: 500 };

/** What all requests of a process share. */
export interface Environment {
  readonly cluster: Cluster;
  readonly tables: TableCache;
  readonly conflicts: ConflictLoop;
  readonly clock: Clock;
  readonly random: Random;
}

/** What the transport knows about a request besides its body. */
export interface RequestOptions {
  readonly rights: Rights;
  /** The region of the signature. It appears in ARNs, and has no other effect. */
  readonly region: string;
  /** The host and port to which the client has sent the request. Default: `DescribeEndpoints` lists none. */
  readonly host?: string | undefined;
  /** An identifier that all attempts of one SDK call share, and no other request. Without it, a retry is not recognized. */
  readonly invocation?: string | undefined;
}

/** The name under which the outcome of a write is recorded. */
export interface Identity {
  readonly name: string;
  readonly fingerprint: Uint8Array;
  /** A record that is older, in milliseconds, belongs to another request. Absent: the name is used for one call only. */
  readonly windowMs?: number;
}

/** The fingerprint of a write whose name already depends on the request. */
const ANY_REQUEST = new Uint8Array(FINGERPRINT_BYTES);

/** The operations of one request. They share its rights and its deadline. */
export class Call {
  readonly cluster: Cluster;
  readonly clock: Clock;
  readonly random: Random;
  readonly rights: Rights;
  readonly region: string;
  readonly host: string | undefined;
  /** The cache is not used, because it may have misled an earlier execution of the request. */
  needsCurrentTables = false;
  hasUsedCache = false;
  /** A write has been sent, whose refusal is final. */
  hasWritten = false;
  readonly #tables: TableCache;
  readonly #opened = new Map<string, Promise<Table | undefined>>();
  readonly #endsAtMs: number;
  readonly #conflicts: ConflictLoop;
  #invocation: string | undefined;

  constructor(
    { cluster, tables, conflicts, clock, random }: Environment,
    { rights, region, host, invocation }: RequestOptions,
  ) {
    [this.cluster, this.clock, this.random, this.rights, this.region] = [
      cluster,
      clock,
      random,
      rights,
      region,
    ];
    this.host = host;
    this.#tables = tables;
    this.#conflicts = conflicts;
    this.#invocation = invocation;
    this.#endsAtMs = clock.monotonicMs() + DEADLINE_MS;
  }

  /** The time that is left for the next operation. @throws HoldfastError `HF_DEADLINE_EXCEEDED` */
  get remaining(): { readonly deadlineMs: number } {
    const deadlineMs = Math.ceil(this.#endsAtMs - this.clock.monotonicMs());
    if (deadlineMs <= 0) throw new HoldfastError('HF_DEADLINE_EXCEEDED');
    return { deadlineMs };
  }

  /** Names a write of this request. @param part tells the writes of one request apart */
  identify(part = 0): Identity {
    this.#invocation ??= randomHex(this.random, 16);
    return { name: `call ${this.#invocation} ${part}`, fingerprint: ANY_REQUEST };
  }

  /** The idempotency key of a write. @param generation tells it from earlier writes with the same name */
  toKey({ name }: Identity, generation: number): Uint8Array {
    return Buffer.from(
      hash('sha256', `dynamodb\n${this.rights.tenant.name}\n${generation}\n${name}`, 'latin1'),
      'latin1',
    );
  }

  /** A table whose indexes can be a few seconds out of date. @throws DynamoDbError */
  async open(name: string): Promise<Table> {
    const keyspace = toKeyspaceName(name);
    let table = this.needsCurrentTables ? undefined : this.#tables.peek(keyspace);
    this.hasUsedCache ||= table !== undefined;
    if (table === undefined) {
      const reading = this.#opened.get(name) ?? this.find(name);
      this.#opened.set(name, reading);
      table = await reading;
    }
    if (table === undefined || !this.#isVisible(table.keyspace)) throw notFound();
    return table;
  }

  /** The current definition. @throws DynamoDbError */
  async read(name: string): Promise<Table> {
    const table = await this.find(name);
    if (table === undefined) throw notFound(`Table: ${name} not found`);
    return table;
  }

  /** The current definition; undefined if the table does not exist for the caller. */
  async find(name: string): Promise<Table | undefined> {
    const keyspace = toKeyspaceName(name);
    if (!this.#isVisible({ name: keyspace })) return undefined;
    const table = await this.retrying(() => this.#tables.read(keyspace, this.remaining.deadlineMs));
    return table !== undefined && this.#isVisible(table.keyspace) ? table : undefined;
  }

  #isVisible(keyspace: NamedKeyspace): boolean {
    if (this.rights.maySee(keyspace)) return true;
    this.rights.noteHidden(keyspace.name);
    return false;
  }

  /** The revision at which the range of a key would read now. Its time is that of the cluster. */
  async readRevision(keyspace: KeyspaceId, key: Uint8Array): Promise<number> {
    const scan = {
      kind: OpKind.scan,
      keyspace,
      key,
      endKey: keySuccessor(key),
      keysOnly: true,
      pinned: true,
    };
    return (await this.execute(scan)).revision;
  }

  /** @param operation permitted; a read, or a write with an idempotency key */
  execute(operation: Operation): Promise<OpResult> {
    const tenant = this.rights.tenant.id;
    this.hasWritten ||= operation.idempotencyKey !== undefined;
    return this.retrying(() =>
      this.cluster.execute({ ...operation, ...this.remaining, tenant, meter: this.rights.meter }),
    );
  }

  /**
   * The client limits its attempts, so that it does not add to an overload, and can give up before an election has ended. This
   * continues until the deadline, unless the cluster has asked for less load.
   *
   * @param step can be repeated safely
   */
  async retrying<T>(step: () => Promise<T>): Promise<T> {
    for (let attempt = 0; ; attempt++) {
      try {
        return await step();
      } catch (error) {
        if (!(error instanceof HoldfastError) || !error.retryable || isThrottling(error)) throw error;
        if (this.clock.monotonicMs() + RETRY.cap >= this.#endsAtMs) throw error;
        await sleep(this.clock, fullJitterMs(RETRY, attempt, this.random));
      }
    }
  }

  /** Like `Array.map`, but yields to the event loop between two elements when its time slice is used up. */
  async map<T, R>(list: readonly T[], convert: (element: T, position: number) => R): Promise<R[]> {
    const results: R[] = [];
    let sinceMs = this.clock.monotonicMs();
    for (const [position, element] of list.entries()) {
      results.push(convert(element, position));
      if (this.clock.monotonicMs() - sinceMs < TIME_SLICE_MS) continue;
      await sleep(this.clock, 0);
      sinceMs = this.clock.monotonicMs();
    }
    return results;
  }

  /** Repeats a compare-and-set until the deadline. See `ConflictLoop.run`. */
  resolveConflicts<R>(attempt: (history: History) => Promise<Ending<R>>): Promise<R> {
    return this.#conflicts.run({ getEndMs: () => this.#endsAtMs }, attempt);
  }
}

/** Whether the cluster has asked for less load. The SDK must then back off, so the gateway does not retry. */
export function isThrottling({ code }: HoldfastError): boolean {
  return code === 'HF_OVERLOADED' || code === 'HF_QUOTA_EXCEEDED';
}
