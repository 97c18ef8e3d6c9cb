import { assert, BytesMap, type RangeId } from '@holdfast/io';
import { readTransactionAnswer } from '@holdfast/wire';
import { encodeRecordKey, encodeSessionKey } from '../../../base/tree-keys.ts';
import { MutationKind } from '../../../log/commands/command.ts';
import type { ClosedKeyspaces } from '../closed-keyspaces.ts';
import type { AtomicMutation, IdempotencyKey } from './atomic-mutation.ts';
import { ClientSession } from './client-session.ts';
import type { CommandOverlay, LiveVersion } from './command-overlay.ts';
import { isValidRecord, replay } from './idempotency-record.ts';
import { type MutationOutcome, refused } from './outcome.ts';
import type { RowWriter } from './row-writer.ts';

/** The response to a request that must not be applied (again); undefined when the request is new. */
type Found = MutationOutcome | undefined;
type Request = Pick<IdempotencyKey, 'key' | 'fingerprint' | 'sequenced'>;

interface OpenSession {
  readonly id: Uint8Array;
  readonly session: ClientSession;
  /** Of its last write in the command; 0 while it is unchanged. */
  revision: number;
}

/**
 * The stored outcomes of a range, as one command sees them. A write of a client session is in the record of that session, which
 * the command writes once for all of them. Any other write with an idempotency key has a record of its own.
 */
export class RecordedOutcomes {
  readonly #range: RangeId;
  readonly #nowMs: number;
  readonly #closed: ClosedKeyspaces;
  readonly #overlay: CommandOverlay;
  readonly #open = new BytesMap<OpenSession>();

  /** @param nowMs the time of the command */
  constructor(range: RangeId, nowMs: number, closed: ClosedKeyspaces, overlay: CommandOverlay) {
    this.#range = range;
    this.#nowMs = nowMs;
    this.#closed = closed;
    this.#overlay = overlay;
  }

  /** Returns a promise only when the disk must be read. */
  find(request: Request): Found | Promise<Found> {
    const { sequenced } = request;
    if (sequenced === undefined) return this.#findRecord(request);
    const open = this.#open.get(sequenced.session);
    if (open !== undefined) return open.session.find(sequenced);
    const id = sequenced.session;
    const load = ({ value }: LiveVersion): Found => {
      const loaded = { id, session: new ClientSession().include(value, this.#nowMs), revision: 0 };
      this.#open.set(id, loaded);
      return loaded.session.find(sequenced);
    };
    const live = this.#overlay.live(encodeSessionKey(this.#range, id), this.#nowMs);
    return live instanceof Promise ? live.then(load) : load(live);
  }

  /** Records the outcome of a request that {@link find} has found to be new. */
  add(unit: AtomicMutation, idempotencyKey: IdempotencyKey, outcome: MutationOutcome, rows: RowWriter): void {
    const { sequenced } = idempotencyKey;
    if (sequenced === undefined) return rows.record(unit, idempotencyKey, outcome, this.#overlay);
    const open = this.#open.get(sequenced.session);
    assert(open !== undefined, 'a session is read before it is changed');
    // A transaction of a session has one step. Its response is built again from the revision and this flag.
    const hasStep = unit.kind === MutationKind.transaction && outcome.verdict === 'applied';
    const small = hasStep
      ? { ...outcome, existed: readTransactionAnswer(outcome.payload).results[0].found }
      : outcome;
    open.session.add(sequenced, small, idempotencyKey.recordExpiresAtMs);
    open.revision = unit.revision;
  }

  /** Writes the sessions that have changed: at the end of the command, and before an op that could remove one of their records. */
  flush(rows: RowWriter): void {
    if (this.#open.size === 0) return;
    for (const { id, session, revision } of this.#open.values()) {
      const record = revision === 0 ? undefined : session.encode();
      if (record !== undefined) rows.recordSession(id, record, revision, this.#overlay);
    }
    this.#open.clear();
  }

  #findRecord({ key, fingerprint }: Request): Found | Promise<Found> {
    const read = ({ value }: LiveVersion): Found => {
      if (value === undefined || !isValidRecord(value, this.#nowMs, this.#closed)) return undefined;
      return replay(value, fingerprint) ?? refused('key-reused', 0);
    };
    const live = this.#overlay.live(encodeRecordKey(this.#range, key), this.#nowMs);
    return live instanceof Promise ? live.then(read) : read(live);
  }
}
