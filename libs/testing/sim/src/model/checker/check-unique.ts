import type { Entry, WriteObservation } from '../history.ts';
import { conflict } from '../reference/unique.ts';
import { type Document, KEYSPACES, keysIn, type Value } from '../schema.ts';
import { brief, violation } from './compare.ts';
import { mayHaveExpired, type Timeline } from './timeline.ts';

const NO_FIELDS: Document = { id: 0, a: 0, b: '', tags: [], updates: 0, updatedBy: 0 };

/** Checks that no two rows conflict in a permanent unique index, at any revision. @throws Violation */
export function checkUniqueness(timeline: Timeline): void {
  for (const version of timeline.all) {
    const { keyspace, key, value, revision, committedByMs } = version;
    for (const index of KEYSPACES[keyspace].indexes) {
      if (!index.unique || !index.permanent || value === undefined) continue;
      for (const address of keysIn({ keyspace })) {
        const other = timeline.at(address, revision);
        if (address.key === key || other?.value === undefined || mayHaveExpired(other, committedByMs))
          continue;
        if (!conflict(index, value, other.value)) continue;
        throw violation('duplicate', `Two rows conflict in ${index.name}.`, {
          row: brief(version),
          other: brief(other),
        });
      }
    }
  }
}

/**
 * Checks that `HF_NOT_UNIQUE` was justified: a value of the request conflicts with another one of the same branch, or with
 * the named row at some time during the request, unless the request overwrites that row.
 *
 * @throws Violation
 */
export function checkNotUnique(timeline: Timeline, write: Entry<WriteObservation>): void {
  const { outcome, transaction } = write;
  if (outcome.status !== 'not-unique') return;
  const keyspace = 'users';
  const index = KEYSPACES[keyspace].indexes.find(({ name }) => name === outcome.index);
  const branches =
    transaction.checks.length === 0 ? [transaction.success] : [transaction.success, transaction.failure];
  for (const steps of branches) {
    const writes = steps.filter((step) => step.keyspace === keyspace && step.op !== 'get');
    const final = new Map<string, Value | undefined>();
    for (const step of writes) {
      if (step.op !== 'patch') final.set(step.key, step.op === 'put' ? step.value : undefined);
      // Of the unique fields, a patch changes only `mail`, and only where it is the whole request.
      else if (step.mail !== undefined) final.set(step.key, { ...NO_FIELDS, mail: step.mail });
    }
    for (const other of keysIn({ keyspace })) {
      if (index === undefined || (outcome.key ?? other.key) !== other.key) continue;
      const values = final.has(other.key)
        ? [final.get(other.key)]
        : Array.from(timeline.revisionsDuring([other], write), (at) => timeline.at(other, at)?.value);
      for (const [key, value] of final) {
        if (key === other.key || value === undefined) continue;
        if (values.some((taken) => taken !== undefined && conflict(index, value, taken))) return;
      }
    }
  }
  throw violation('false-conflict', 'HF_NOT_UNIQUE refused a write that conflicts with no row.', {
    request: write,
  });
}
