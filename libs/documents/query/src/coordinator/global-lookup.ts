import { isAmong } from '@holdfast/expression';
import { joinSpans } from '@holdfast/index';
import {
  copyBytes,
  type KeyInterval,
  type KeyspaceId,
  keyText,
  type Revision,
  keySuccessor,
} from '@holdfast/io';
import { asIs, type CallOptions, execute, readInterval, type Transport } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { chooseGlobalPath, GLOBAL_ROWS_MAX, type GlobalIndex, type GlobalPath } from '../plan/global-path.ts';
import type { SelectPlan } from '../plan/select-plan.ts';
import { type ReadAt, spanOfResult } from './select-page.ts';

/** With fewer ranges, asking all of them takes no more requests than asking an index and then a row. */
const RANGES_MIN = 3;
/** Most bytes of the keys that an index has found. Each request to a range has all of them. */
const KEYS_BYTES_MAX = 64 * 1024;

/** The complete global and unique indexes of keyspaces. */
export interface GlobalIndexes {
  /** The list can be old, so it proves nothing. */
  list(keyspace: KeyspaceId, options: CallOptions): Promise<readonly GlobalIndex[]>;
  /** Whether an index can still be trusted, after it has been read. */
  confirm(keyspace: KeyspaceId, index: GlobalIndex, options: CallOptions): Promise<boolean>;
  /** The next list is a current one. */
  forget(keyspace: KeyspaceId): void;
}

/** The only rows that can match a condition at a revision. */
export interface Candidates {
  readonly index: GlobalIndex;
  readonly keyspaceId: KeyspaceId;
  readonly revision: Revision;
  /** One span for each row, in order. */
  readonly keys: readonly KeyInterval[];
}

/** A statement on one keyspace, with strong consistency. */
export interface LookedUpStatement {
  readonly keyspace: string | KeyspaceId;
  readonly plan: SelectPlan;
  /** Only rows with these keys exist for the caller; undefined = all. */
  readonly keys: readonly KeyInterval[] | undefined;
  readonly readAt: ReadAt;
}

/**
 * Finds the rows of a statement in a global or unique index, so that only their ranges have to be asked (ADR 0119).
 *
 * The other ranges need not know of the read: a write that gives a row one of the values also writes the index, and so gets a later
 * revision.
 */
export class GlobalLookup {
  readonly #transport: Transport;
  readonly #indexes: GlobalIndexes;

  constructor(transport: Transport, indexes: GlobalIndexes) {
    this.#transport = transport;
    this.#indexes = indexes;
  }

  /**
   * Returns undefined when every range has to be asked: there is no index for the condition, it has too many rows, or it cannot be
   * read within half of the remaining time.
   *
   * @param revision 0 = the latest one
   * @param isExplained the plan must consider an index that has just been completed
   */
  async find(
    statement: LookedUpStatement,
    revision: number,
    isExplained: boolean,
  ): Promise<Candidates | undefined> {
    const { keyspace, plan, keys, readAt } = statement;
    if (plan.where === undefined) return undefined;
    const { start, end } = spanOfResult(plan, keys);
    const parts = this.#transport.parts(keyspace, start, end, RANGES_MIN);
    if (parts?.length !== RANGES_MIN) return undefined;
    const [{ keyspaceId }] = parts;
    const { clock } = this.#transport;
    const { deadlineMs = this.#transport.deadlineMs, keyspaceId: expected = 0 } = readAt(revision);
    if (expected !== 0 && expected !== keyspaceId) return undefined;
    const endsAtMs = clock.monotonicMs() + deadlineMs / 2;
    const call = (): CallOptions => ({ deadlineMs: Math.max(1, Math.floor(endsAtMs - clock.monotonicMs())) });
    if (isExplained) this.#indexes.forget(keyspaceId);
    try {
      const indexes = await this.#indexes.list(keyspaceId, call());
      const complete = indexes.filter(({ completeAt }) => revision === 0 || completeAt <= revision);
      const path = chooseGlobalPath(plan.where, keys, complete);
      const found = path && (await this.#read(path, keys, revision, (at) => ({ ...readAt(at), ...call() })));
      if (path === undefined || found === undefined || found.revision < path.index.completeAt)
        return undefined;
      if (!(await this.#indexes.confirm(keyspaceId, path.index, call()))) return undefined;
      return {
        index: path.index,
        keyspaceId,
        revision: found.revision,
        keys: joinSpans(found.keys.map((key) => ({ start: key, end: keySuccessor(key) }))),
      };
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      // The index is being dropped.
      if (error.code === 'HF_KEYSPACE_NOT_FOUND') this.#indexes.forget(keyspaceId);
      return undefined;
    }
  }

  /** The keys of the rows, each once; undefined if there are too many. The first page chooses the revision, unless it is given. */
  async #read(
    { index, spans }: GlobalPath,
    among: readonly KeyInterval[] | undefined,
    given: number,
    readAt: ReadAt,
  ): Promise<{ readonly revision: Revision; readonly keys: readonly Uint8Array[] } | undefined> {
    const keys = new Map<string, Uint8Array>();
    let revision = given as Revision;
    let entries = 0;
    let bytes = 0;
    const scan: Parameters<typeof readInterval>[1] = async (page) => {
      const operation = {
        ...page,
        ...readAt(revision),
        keyspace: index.claims as KeyspaceId,
        keyspaceId: 0,
        isOfIndex: true,
      };
      const result = await execute(this.#transport, operation, asIs, undefined);
      if (revision === 0) ({ revision } = result);
      return result;
    };
    const read = (span: KeyInterval): Promise<void> =>
      readInterval({ ...span, limit: GLOBAL_ROWS_MAX + 1 - entries }, scan, ({ value }) => {
        if (!isAmong(value, among)) return;
        bytes += value.length;
        if (++entries <= GLOBAL_ROWS_MAX) keys.set(keyText(value), copyBytes(value));
      });
    const [first, ...others] = spans;
    await read(first);
    await Promise.all(others.map(read));
    return entries > GLOBAL_ROWS_MAX || bytes > KEYS_BYTES_MAX
      ? undefined
      : { revision, keys: [...keys.values()] };
  }
}
