import type { Report } from '../../checkers/violation.ts';
import type { BulkObservation, Entry, Period, WriteObservation } from '../history.ts';
import { fields, matches, updated } from '../reference/statement.ts';
import { type Execution, execute, keysNamed, type Step } from '../reference/transaction.ts';
import { formatKey, keysIn } from '../schema.ts';
import { agrees, brief, violation } from './compare.ts';
import { CLOCK_ERROR_MS, type Expiry, mayHaveExpired, type Timeline, type Version } from './timeline.ts';
import { canonical } from '../canonical.ts';

type Write = Entry<WriteObservation>;
type Bulk = Entry<BulkObservation>;

/** Which request made which change. */
export interface Attribution {
  /** The revision of each write that changed something. */
  readonly revisions: ReadonlyMap<Write, number>;
  /** For each bulk mutation, the versions that it has certainly written, and those that it may have written. */
  readonly bulk: ReadonlyMap<Bulk, { readonly certain: Version[]; readonly possible: Version[] }>;
}

/** Whether the response says that the transaction executed a branch that writes. */
export function reportsWrite({ transaction, outcome }: Write): boolean {
  if (outcome.status !== 'decided') return false;
  const steps = outcome.failedCheck === undefined ? transaction.success : transaction.failure;
  return steps.some(({ op }) => op !== 'get');
}

/** Whether the model's execution of a transaction gives the response that the client got. */
export function predicts(execution: Execution | undefined, { outcome }: Write): boolean {
  if (outcome.status === 'not-integer') return execution === undefined;
  if (execution === undefined) return false;
  return (
    outcome.status !== 'decided' ||
    (outcome.failedCheck === execution.failedCheck &&
      outcome.results.every((result, i) => agrees(result, execution.results[i])))
  );
}

/**
 * Executes all writes in the model, in the order of their revisions. Every acknowledged write must have its predicted
 * response and effects, and every change must be the effect of a write or of an expiry. Completes the times of the versions.
 */
export function replay(timeline: Timeline, history: readonly Entry[], report: Report): Attribution {
  return new Replay(timeline, history, report).run();
}

class Replay {
  readonly #timeline: Timeline;
  readonly #report: Report;
  readonly #acknowledged = new Map<number, Write[]>();
  /** Writes whose revision no response names, by each key that they may write. */
  readonly #unplaced = new Map<string, Write[]>();
  readonly #writes: readonly Write[];
  readonly #revisions = new Map<Write, number>();
  readonly #bulk = new Map<Bulk, { certain: Version[]; possible: Version[] }>();
  readonly #updates = new Map<number, Bulk>();
  /** Range deletions and DELETE statements, by each key of their intervals. */
  readonly #deletions = new Map<string, Bulk[]>();

  constructor(timeline: Timeline, history: readonly Entry[], report: Report) {
    this.#report = report;
    this.#timeline = timeline;
    this.#writes = history.filter((entry) => entry.type === 'write');
    for (const write of this.#writes) {
      const { outcome, transaction } = write;
      if (outcome.status !== 'unknown' && !reportsWrite(write)) continue;
      const revision = outcome.status === 'decided' ? outcome.revision : undefined;
      if (revision !== undefined) append(this.#acknowledged, revision, write);
      else {
        const written = [...transaction.success, ...transaction.failure].filter(({ op }) => op !== 'get');
        for (const name of new Set(written.map(formatKey))) append(this.#unplaced, name, write);
      }
    }
    for (const bulk of history.filter((entry) => entry.type === 'bulk')) {
      this.#bulk.set(bulk, { certain: [], possible: [] });
      if (bulk.mutation.update !== undefined) this.#updates.set(bulk.mutation.update.id, bulk);
      else for (const key of keysIn(bulk.mutation)) append(this.#deletions, formatKey(key), bulk);
    }
  }

  run(): Attribution {
    const changes = Map.groupBy(this.#timeline.all, ({ revision }) => revision);
    const revisions = new Set([...changes.keys(), ...this.#acknowledged.keys()]);
    // The leaders of two ranges can assign the same revision to unrelated writes.
    for (const revision of [...revisions].sort((x, y) => x - y)) {
      for (const write of this.#acknowledged.get(revision) ?? []) this.#applyAcknowledged(write, revision);
      const versions = changes.get(revision) ?? [];
      // Puts first: they identify their request, which may also account for deletions.
      for (const version of versions) if (version.value !== undefined) this.#explainPut(version);
      for (const version of versions) if (version.value === undefined) this.#explainDeletion(version);
      for (const version of versions) {
        version.notBeforeMs = Math.max(version.notBeforeMs, version.previous?.notBeforeMs ?? 0);
      }
    }
    const lost = this.#writes.find((write) => reportsWrite(write) && !this.#revisions.has(write));
    if (lost !== undefined)
      this.#report(
        violation('write', 'No change is the predicted effect of an acknowledged write.', { request: lost }),
      );
    return { revisions: this.#revisions, bulk: this.#bulk };
  }

  #applyAcknowledged(write: Write, revision: number): void {
    const executions = this.#executeAt(write, revision, write.endMs);
    if (executions.length > 0) return this.#apply(write, revision, executions);
    const keys = keysNamed(write.transaction);
    const [before] = this.#timeline.snapshots(keys, revision - 1, write);
    const evidence = {
      request: write,
      predicted: execute(before, write.transaction, revision) ?? 'HF_VALUE_NOT_INTEGER',
      stored: keys.map((key) => brief(this.#timeline.at(key, revision))),
    };
    this.#report(
      violation('write', 'The response or the effects of a write differ from the model.', evidence),
    );
  }

  /**
   * The executions of a write at a revision that give the response of the client and the changes of the log. There can be
   * several if a step keeps the expiry of a row that may just have expired: neither of the two shows the new expiry.
   *
   * @param written a key that it must write. Whether a row has expired can decide which branch of an unanswered write runs
   */
  #executeAt(write: Write, revision: number, endMs: number, written?: Version): readonly Execution[] {
    const { success, failure } = write.transaction;
    const executions: Execution[] = [];
    const view = { startMs: write.startMs, endMs };
    for (const before of this.#timeline.snapshots(keysNamed(write.transaction), revision - 1, view)) {
      const execution = execute(before, write.transaction, revision);
      if (execution === undefined || !predicts(execution, write)) continue;
      const isWritten = (key: Version): boolean =>
        execution.effects.some((effect) => formatKey(effect) === formatKey(key));
      if (written !== undefined && !isWritten(written)) continue;
      const isStored = execution.effects.every(({ row, ...key }) => {
        const stored = this.#timeline.at(key, revision);
        if (row === undefined) return stored?.value === undefined;
        const { value, contentType } = row;
        return stored?.isExplained === false && agrees({ revision, value, contentType }, stored);
      });
      if (!isStored) continue;
      executions.push(execution);
      if (![...success, ...failure].some(mayKeepExpiry)) break;
    }
    return executions;
  }

  #apply(write: Write, revision: number, executions: readonly Execution[]): void {
    this.#revisions.set(write, revision);
    const effects = executions.flatMap((execution) => execution.effects);
    for (const key of executions[0].effects) {
      const version = this.#timeline.exactly(key, revision);
      if (version === undefined) continue;
      version.isExplained = true;
      version.notBeforeMs = write.startMs;
      if (write.outcome.status === 'decided') this.#timeline.observed(key, revision, write.endMs);
      const possible = effects
        .filter((effect) => formatKey(effect) === formatKey(key))
        .map(({ row, ttlMs }) => {
          if (ttlMs !== undefined) return widened(write.startMs + ttlMs, version.committedByMs + ttlMs);
          return row?.expires === true ? version.previous?.expiry : undefined;
        });
      version.expiry = possible.reduce(joinExpiries);
    }
  }

  /** The writes without a known revision that can have made this change. */
  *#unplacedWriters(version: Version): Generator<readonly [Write, readonly Execution[]]> {
    const { revision, committedByMs } = version;
    for (const write of this.#unplaced.get(formatKey(version)) ?? []) {
      if (this.#revisions.has(write) || write.startMs > committedByMs) continue;
      const executions = this.#executeAt(write, revision, committedByMs, version);
      if (executions.length > 0) yield [write, executions];
    }
  }

  #explainPut(version: Version): void {
    if (version.isExplained) return;
    const update = this.#updates.get(fields(version.value ?? 0).updatedBy ?? 0);
    if (update !== undefined) return this.#explainUpdate(version, update);
    const [writer] = this.#unplacedWriters(version);
    if (writer === undefined) return this.#reportUnexplained(version);
    this.#apply(writer[0], version.revision, writer[1]);
  }

  #explainUpdate(version: Version, bulk: Bulk): void {
    const { previous, key, value, contentType } = version;
    const { where, update } = bulk.mutation;
    const isPredicted =
      update !== undefined &&
      typeof previous?.value === 'object' &&
      matches(where, key, previous.value) &&
      canonical([value, contentType]) === canonical([updated(previous.value, update), previous.contentType]);
    if (!isPredicted) {
      const evidence = { request: bulk, before: brief(previous), after: brief(version) };
      return this.#report(
        violation('statement', 'An UPDATE changed a row in another way than the model.', evidence),
      );
    }
    version.isExplained = true;
    version.notBeforeMs = bulk.startMs;
    if (!bulk.isUnknown) this.#timeline.observed(version, version.revision, bulk.endMs);
    // The remaining time to live is sent as a duration, so it grows by the time that the write takes.
    const { expiry } = previous;
    version.expiry = expiry && {
      ...expiry,
      ...widened(expiry.startMs, expiry.endMs + version.committedByMs - bulk.startMs),
    };
    this.#bulk.get(bulk)?.certain.push(version);
    this.#bulk.get(bulk)?.possible.push(version);
  }

  /** A deletion carries no value that identifies its request, so it can have several explanations. */
  #explainDeletion(version: Version): void {
    const { previous, key, committedByMs } = version;
    if (version.isExplained || previous?.value === undefined) return;
    const { value } = previous;
    const bulks = (this.#deletions.get(formatKey(version)) ?? []).filter(
      ({ mutation, startMs, endMs, isUnknown }) =>
        startMs <= committedByMs &&
        (isUnknown || previous.notBeforeMs <= endMs) &&
        matches(mutation.where, key, value),
    );
    const startsMs = [
      ...bulks.map(({ startMs }) => startMs),
      ...Array.from(this.#unplacedWriters(version), ([write]) => write.startMs),
    ];
    const isExpiry = mayHaveExpired(previous, committedByMs);
    if (isExpiry) startsMs.push(previous.expiry?.startMs ?? 0);
    if (startsMs.length === 0) return this.#reportUnexplained(version);
    version.isExplained = true;
    version.notBeforeMs = Math.min(...startsMs);
    for (const bulk of bulks) this.#bulk.get(bulk)?.possible.push(version);
    if (startsMs.length === 1 && bulks.length === 1) {
      this.#bulk.get(bulks[0])?.certain.push(version);
      if (!bulks[0].isUnknown) this.#timeline.observed(version, version.revision, bulks[0].endMs);
    }
  }

  #reportUnexplained(version: Version): void {
    const value = canonical(version.value);
    const requests = this.#writes.filter(({ transaction: { success, failure } }) =>
      [...success, ...failure].some((step) => step.op === 'put' && canonical(step.value) === value),
    );
    const evidence = {
      change: brief(version),
      before: brief(version.previous),
      'requests with this value': requests,
    };
    this.#report(
      violation('unexplained-change', 'No request and no expiry accounts for a change.', evidence),
    );
  }
}

function mayKeepExpiry(step: Step): boolean {
  return step.op === 'put' ? step.keepTtl === true : step.op !== 'get' && step.op !== 'delete';
}

/** The expiry of a row that has one of these two. */
function joinExpiries(x: Expiry | undefined, y: Expiry | undefined): Expiry | undefined {
  if (x === undefined || y === undefined) {
    const one = x ?? y;
    return one && { startMs: one.startMs, endMs: Number.POSITIVE_INFINITY, isUncertain: true };
  }
  const isUncertain = x.isUncertain ?? y.isUncertain;
  return { startMs: Math.min(x.startMs, y.startMs), endMs: Math.max(x.endMs, y.endMs), isUncertain };
}

function widened(startMs: number, endMs: number): Period {
  return { startMs: startMs - CLOCK_ERROR_MS, endMs: endMs + CLOCK_ERROR_MS };
}

function append<K, V>(lists: Map<K, V[]>, key: K, item: V): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}
