import { utf8 } from '@holdfast/io';
import { encodeFieldCondition } from '@holdfast/query';
import { CONFLICT } from '@holdfast/transactions';
import {
  HoldfastError,
  PatchFlag,
  SMALL_TRANSACTION_KEY_BYTES_MAX,
  SMALL_TRANSACTION_STEPS_MAX,
  wallMsOfRevision,
} from '@holdfast/wire';
import type { LeaseGrant, LeaseInfo, RevokeOptions, WriteOptions } from '../coordination.ts';
import {
  checkInteger,
  LEASE_KEY_BYTES_MAX,
  LEASE_KEYS_MAX,
  LEASE_TTL_MS_MAX,
  LEASE_TTL_MS_MIN,
} from '../limits.ts';
import { readLockPrefix } from '../locks/lock-queue.ts';
import type { Call, Row } from '../rows/call.ts';
import type { Directory } from '../rows/directory.ts';
import { Draft } from '../rows/draft.ts';
import {
  type AllAttachments,
  type Attached,
  findAttached,
  measure,
  readAttachments,
  type Shard,
  SHARDS,
  toShards,
} from './attachments.ts';
import { endLease } from './end-lease.ts';
import {
  ATTACHMENTS,
  type Attachments,
  leaseNotFound,
  type LeaseRecord,
  RECORDS,
  renewRecord,
  toRow,
} from './lease-rows.ts';

/** Concurrent writes can exceed the limits of a lease, but not these: its end must fit into one transaction. */
const ENTRIES_MAX = SMALL_TRANSACTION_STEPS_MAX - SHARDS - 10;
const BYTES_MAX = (LEASE_KEY_BYTES_MAX + SMALL_TRANSACTION_KEY_BYTES_MAX) / 2;

/** @throws HoldfastError `HF_BAD_REQUEST` */
export function checkTtl(ttlMs: number): void {
  checkInteger('the time to live of a lease', ttlMs, LEASE_TTL_MS_MIN, LEASE_TTL_MS_MAX);
}

/** The requests for leases. `LeaseReaper` ends those that are not renewed. */
export class Leases {
  readonly #directory: Directory;
  /** The prunings in progress, by lease. Many writes reach its limit at the same time, and one of them reads all its keys. */
  readonly #pruning = new Map<number, Promise<boolean>>();

  constructor(directory: Directory) {
    this.#directory = directory;
  }

  async grant(ttlMs: number, call: Call, options: WriteOptions): Promise<LeaseGrant> {
    checkTtl(ttlMs);
    await this.#directory.openLeases(call);
    const draft = new Draft()
      .append(RECORDS, { ttlMs } satisfies LeaseRecord)
      .append(ATTACHMENTS, { tenant: options.leaseTenant, count: 0, bytes: 0 } satisfies Attachments);
    return { id: (await call.commit(draft, options)).revision, ttlMs };
  }

  async renew(id: number, call: Call): Promise<LeaseGrant> {
    checkInteger('the id of a lease', id, 1);
    await this.#directory.openLeases(call);
    if (call.options.leaseTenant !== undefined) await this.read(id, call);
    const ttlMs = await renewRecord(call, toRow(RECORDS, id));
    if (ttlMs === undefined) throw leaseNotFound();
    return { id, ttlMs };
  }

  async inspect(id: number, call: Call): Promise<LeaseInfo> {
    const attached = describe(await findAttached(id, (await this.#readAll(id, call)).entries, call));
    const record = await call.read<LeaseRecord>(toRow(RECORDS, id));
    if (record === undefined) throw leaseNotFound();
    return { id, ttlMs: record.value.ttlMs, renewedAtMs: wallMsOfRevision(record.revision), ...attached };
  }

  async revoke(
    id: number,
    call: Call,
    permit: RevokeOptions['permit'],
  ): Promise<{ readonly revision: number }> {
    return call.compareAndSet(async () => {
      const attachments = await this.#readAll(id, call);
      const attached = await findAttached(id, attachments.entries, call);
      if (permit !== undefined) {
        const { keys, locks } = describe(attached);
        for (const { keyspace, key } of keys) permit(keyspace, key);
        for (const { keyspace, name } of locks) permit(keyspace, utf8(name));
      }
      const { succeeded, revision } = await endLease(id, attachments, attached, call);
      return succeeded ? { revision } : CONFLICT;
    });
  }

  /** @throws HoldfastError `HF_LEASE_NOT_FOUND` */
  async read(id: number, call: Call): Promise<Row<Attachments>> {
    const attachments = await this.#find(id, call);
    if (attachments === undefined) throw leaseNotFound();
    return attachments;
  }

  /**
   * Makes room for distinct entries, if necessary by dropping those that are no longer attached.
   *
   * @returns whether the lease has all of them already
   * @throws HoldfastError `HF_BATCH_TOO_LARGE`. A lease that has ended is left to the transaction, which may be a repetition.
   */
  async prepare(id: number, entries: readonly string[], call: Call): Promise<boolean> {
    for (let isPruned = false; ;) {
      const head = await this.#find(id, call);
      if (head === undefined) return false;
      const shards = await Promise.all(toShards(id, entries).map((shard) => call.read<Shard>(shard)));
      const added = measure(entries.filter((entry) => !shards.some((shard) => shard?.value[entry])));
      if (added.count === 0) return true;
      const { count, bytes } = head.value;
      if (count + added.count <= LEASE_KEYS_MAX && bytes + added.bytes <= LEASE_KEY_BYTES_MAX) return false;
      if (isPruned) throw leaseFull();
      const pruning =
        this.#pruning.get(id) ??
        prune(id, call.restart({ signal: undefined })).finally(() => this.#pruning.delete(id));
      this.#pruning.set(id, pruning);
      isPruned = await pruning;
    }
  }

  /**
   * Makes a transaction record distinct entries, and depend on the lease.
   *
   * @param areKnown the result of {@link prepare}. Such entries are not counted again
   */
  attach(draft: Draft, id: number, entries: readonly string[], areKnown: boolean): void {
    const head = toRow(ATTACHMENTS, id);
    const { count, bytes } = measure(areKnown ? [] : entries);
    const hasRoom = {
      text: '"count" <= $1 AND "bytes" <= $2',
      parameters: [String(ENTRIES_MAX - count), String(BYTES_MAX - bytes)],
    };
    draft
      .check(head, true, leaseNotFound)
      .check(head, encodeFieldCondition(hasRoom, head.keyspace), leaseFull)
      .patch(head, [
        { op: 'increment', path: '/count', value: count },
        { op: 'increment', path: '/bytes', value: bytes },
      ]);
    for (const shard of toShards(id, entries)) draft.patch(shard, shard.value, PatchFlag.creates);
  }

  async #readAll(id: number, call: Call): Promise<AllAttachments> {
    await this.read(id, call);
    const attachments = await readAttachments(id, call);
    if (attachments === undefined) throw leaseNotFound();
    return attachments;
  }

  /** @throws HoldfastError `HF_LEASE_NOT_FOUND` for the lease of another tenant */
  async #find(id: number, call: Call): Promise<Row<Attachments> | undefined> {
    checkInteger('the id of a lease', id, 1);
    await this.#directory.openLeases(call);
    const row = await call.read<Attachments>(toRow(ATTACHMENTS, id));
    const { leaseTenant } = call.options;
    if (row !== undefined && leaseTenant !== undefined && leaseTenant !== row.value.tenant) {
      // The cause is for the audit log. The caller does not see it.
      throw new HoldfastError('HF_LEASE_NOT_FOUND', { cause: new HoldfastError('HF_FORBIDDEN') });
    }
    return row;
  }
}

function describe(attached: readonly Attached[]): Pick<LeaseInfo, 'keys' | 'locks'> {
  return {
    keys: attached.flatMap((each) =>
      each.lock === undefined ? [{ keyspace: each.keyspace, key: each.key }] : [],
    ),
    locks: attached.flatMap(({ keyspace, lock }) =>
      lock === undefined ? [] : [{ keyspace, ...readLockPrefix(lock.key) }],
    ),
  };
}

/** Drops the entries that are no longer attached. Returns false after a conflict with an attachment. */
async function prune(id: number, call: Call): Promise<boolean> {
  const attachments = await readAttachments(id, call);
  if (attachments === undefined) return true;
  const { head, shards } = attachments;
  const entries = (await findAttached(id, attachments.entries, call)).map(({ entry }) => entry);
  if (entries.length === head.value.count && entries.length === attachments.entries.length) return true;
  const draft = new Draft().check(head, head.revision).put(head, { ...head.value, ...measure(entries) });
  for (const shard of shards) draft.delete(shard);
  for (const shard of toShards(id, entries)) draft.put(shard, shard.value);
  return (await call.commit(draft)).succeeded;
}

function leaseFull(): HoldfastError {
  const detail = `a lease has at most ${LEASE_KEYS_MAX} keys and locks, whose keys have at most ${LEASE_KEY_BYTES_MAX} bytes together`;
  return new HoldfastError('HF_BATCH_TOO_LARGE', { detail });
}
