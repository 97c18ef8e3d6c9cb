import { Violation } from '../../checkers/violation.ts';
import type { ChangeLog, Entry } from '../history.ts';
import type { Row } from '../reference/versioned-map.ts';
import { checkRead } from './check-reads.ts';
import { checkNotUnique, checkUniqueness } from './check-unique.ts';
import { checkWatch } from './check-watch.ts';
import { checkBulk, checkWrite } from './check-writes.ts';
import { replay } from './replay.ts';
import { Timeline } from './timeline.ts';

/**
 * Compares a history with the reference model. Like etcd's robustness tests, it takes the order of the writes from the
 * store's own revisions instead of searching for a linearization, so its time grows linearly with the history.
 *
 * @returns the violations. Those of writes come first, because they can cause others.
 */
export function checkHistory(history: readonly Entry[], log: ChangeLog): readonly Violation[] {
  const violations: Violation[] = [];
  const report = (violation: Violation): void => void violations.push(violation);
  const collect = (check: () => void): void => {
    try {
      check();
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      report(error);
    }
  };
  const timeline = new Timeline(log);
  for (const entry of history) recordObservations(timeline, entry);
  const attribution = replay(timeline, history, report);
  collect(() => checkUniqueness(timeline));
  for (const entry of history) {
    collect(() => {
      if (entry.type === 'read') checkRead(timeline, entry);
      else if (entry.type === 'watch') checkWatch(timeline, log, entry, report);
      else if (entry.type === 'bulk') checkBulk(timeline, entry, attribution);
      else if (entry.outcome.status === 'not-unique') checkNotUnique(timeline, entry);
      else checkWrite(timeline, entry, attribution);
    });
  }
  return violations;
}

/** A version that a client has seen is committed, even if its writer never got a response. */
function recordObservations(timeline: Timeline, entry: Entry): void {
  if (entry.type === 'watch') {
    for (const event of entry.events) {
      if (event.type !== 'progress') timeline.observed(event, event.revision, event.atMs);
    }
  } else if (entry.type === 'read' && entry.read.kind === 'get' && entry.answer !== null) {
    timeline.observed(entry.read, (entry.answer as Row).revision, entry.endMs);
  }
}
