import type { BulkObservation, Entry, WriteObservation } from '../history.ts';
import { matches } from '../reference/statement.ts';
import { execute, keysNamed, keysUsed } from '../reference/transaction.ts';
import { formatKey, keysIn, type RowKey } from '../schema.ts';
import { brief, violation } from './compare.ts';
import { type Attribution, predicts, reportsWrite } from './replay.ts';
import { mayHaveExpired, type Timeline } from './timeline.ts';

type Write = Entry<WriteObservation>;

/**
 * Checks what the replay leaves open: the responses of transactions that wrote nothing, and that the order of revisions
 * agrees with real time, which strict serializability requires.
 *
 * @throws Violation
 */
export function checkWrite(timeline: Timeline, write: Write, { revisions }: Attribution): void {
  const { transaction, outcome, startMs } = write;
  if (outcome.status === 'unknown' || outcome.status === 'not-unique') return;
  const keys =
    outcome.status === 'decided' ? keysUsed(transaction, outcome.failedCheck) : keysNamed(transaction);
  const written = revisions.get(write);
  const named = outcome.status === 'decided' ? outcome.revision : undefined;
  const seen = written === undefined ? named : written - 1;
  if (seen !== undefined) {
    // A statement does not ask the ranges that cannot have its rows, so their revisions can be ahead of this one.
    const checks = transaction.checks.filter((check) => !('select' in check));
    const asked = checks.length < transaction.checks.length ? keysNamed({ ...transaction, checks }) : keys;
    const floor = timeline.floor(asked, startMs);
    if (seen < floor) {
      throw violation('real-time', 'A transaction precedes a write that was committed before it began.', {
        write,
        floor,
      });
    }
    checkCausality(timeline, write, asked, seen);
  }
  if (reportsWrite(write)) return;
  for (const at of seen === undefined ? timeline.revisionsDuring(keys, write) : [seen]) {
    for (const snapshot of timeline.snapshots(keysNamed(transaction), at, write)) {
      if (predicts(execute(snapshot, transaction, at), write)) return;
    }
  }
  const at = seen ?? timeline.floor(keys, startMs);
  throw violation('wrong-transaction', 'No state gives the response of a transaction that wrote nothing.', {
    request: write,
    stored: keys.map((key) => brief(timeline.at(key, at))),
  });
}

/** A transaction must not see a write and miss another one that was committed before the first began. */
function checkCausality(timeline: Timeline, write: Write, keys: readonly RowKey[], revision: number): void {
  for (const key of keys) {
    const missed = timeline.after(key, revision);
    const seen = keys
      .map((other) => timeline.at(other, revision))
      .find(
        (version) =>
          version !== undefined && missed !== undefined && version.notBeforeMs > missed.committedByMs,
      );
    if (seen !== undefined) {
      const evidence = { request: write, seen: brief(seen), missed: brief(missed) };
      throw violation('real-time', 'A transaction sees a write, but not an earlier one.', evidence);
    }
  }
}

/**
 * Checks that an UPDATE, a DELETE or a range deletion changed no row twice, left out none, and counted correctly.
 *
 * @throws Violation
 */
export function checkBulk(timeline: Timeline, request: Entry<BulkObservation>, { bulk }: Attribution): void {
  const { mutation, changedMin, changedMax, startMs, endMs } = request;
  const { certain = [], possible = [] } = bulk.get(request) ?? {};
  for (const [name, versions] of Map.groupBy(certain, formatKey)) {
    if (versions.length > 1) {
      throw violation('changed-twice', `One request changed ${name} more than once.`, {
        request,
        versions: versions.map(brief),
      });
    }
  }
  if (certain.length > changedMax || possible.length < changedMin) {
    const changed = { atLeast: certain.length, atMost: possible.length };
    throw violation('changed-count', 'The number of changed rows is wrong.', { request, changed });
  }
  if (!request.isComplete) return;
  for (const key of keysIn(mutation)) {
    const version = timeline.committedBefore(key, startMs);
    if (version?.value === undefined || !matches(mutation.where, key.key, version.value)) continue;
    const next = timeline.after(key, version.revision);
    if (mayHaveExpired(version, endMs) || (next !== undefined && next.notBeforeMs <= endMs)) continue;
    throw violation('row-left-out', 'A row that matched throughout was not changed.', {
      request,
      row: brief(version),
    });
  }
}
