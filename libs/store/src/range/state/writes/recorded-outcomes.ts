import { assert, BytesMap, type RangeId } from '@holdfast/io';
import { IDEMPOTENCY_BRIEF_WINDOW_MS, readTransactionAnswer, type SequencedKey } from '@holdfast/wire';
import { SESSIONS_VERSION } from '../../../base/format-version.ts';
import { encodeRecordKey, encodeSessionKey } from '../../../base/tree-keys.ts';
import { MutationKind } from '../../../log/commands/command.ts';
import type { AppliedMark } from '../applied-mark.ts';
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
  readonly #hasSessions: boolean;
  /** Version 1 gives the writes of sessions records of their own. Such a write can be repeated after the upgrade. */
  readonly #mayHaveOldRecords: boolean;
  readonly #open = new BytesMap<OpenSession>();

  /** @param mark that of the command */
  constructor(range: RangeId, mark: AppliedMark, closed: ClosedKeyspaces, overlay: CommandOverlay) {
    this.#range = range;
    this.#nowMs = mark.timeMs;
    this.#closed = closed;
    this.#overlay = overlay;
    this.#hasSessions = mark.commandVersion >= SESSIONS_VERSION;
    this.#mayHaveOldRecords =
      mark.upgradedAtMs !== undefined && mark.timeMs < mark.upgradedAtMs + IDEMPOTENCY_BRIEF_WINDOW_MS;
  }

  /** Returns a promise only when the disk must be read. */
  find(request: Request): Found | Promise<Found> {
    const { sequenced } = request;
    if (sequenced === undefined || !this.#hasSessions) return this.#findRecord(request);
    const open = this.#open.get(sequenced.session);
    if (open !== undefined) return this.#findInSession(open, request, sequenced);
    const id = sequenced.session;
    const load = ({ value }: LiveVersion): Found | Promise<Found> => {
      const loaded = { id, session: new ClientSession().include(value, this.#nowMs), revision: 0 };
      this.#open.set(id, loaded);
      return this.#findInSession(loaded, request, sequenced);
    };
    const live = this.#overlay.live(encodeSessionKey(this.#range, id), this.#nowMs);
    return live instanceof Promise ? live.then(load) : load(live);
  }

  /** Records the outcome of a request that {@link find} has found to be new. */
  add(unit: AtomicMutation, idempotencyKey: IdempotencyKey, outcome: MutationOutcome, rows: RowWriter): void {
    const { sequenced } = idempotencyKey;
    if (sequenced === undefined || !this.#hasSessions)
      return rows.record(unit, idempotencyKey, outcome, this.#overlay);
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

  #findInSession({ session }: OpenSession, request: Request, key: SequencedKey): Found | Promise<Found> {
    return session.find(key) ?? (this.#mayHaveOldRecords ? this.#findRecord(request) : undefined);
  }

  #findRecord({ key, fingerprint, sequenced }: Request): Found | Promise<Found> {
    const read = ({ value }: LiveVersion): Found => {
      if (value === undefined || !isValidRecord(value, this.#nowMs, this.#closed)) return undefined;
      const isAnyRequest = sequenced !== undefined && this.#hasSessions;
      return replay(value, isAnyRequest ? undefined : fingerprint) ?? refused('key-reused', 0);
    };
    const live = this.#overlay.live(encodeRecordKey(this.#range, key), this.#nowMs);
    return live instanceof Promise ? live.then(read) : read(live);
  }
}
