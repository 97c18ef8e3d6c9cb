import type { Report } from '../../checkers/violation.ts';
import type { Change, ChangeLog, Entry, WatchObservation } from '../history.ts';
import { formatKey, keysIn } from '../schema.ts';
import { violation } from './compare.ts';
import type { Timeline } from './timeline.ts';
import { canonical } from '../canonical.ts';

/**
 * Checks that a watch delivered every change of its interval once and in order, and none at or below a progress mark that
 * it had sent. It reports every violation, because one watch can last for the whole run.
 */
export function checkWatch(
  timeline: Timeline,
  log: ChangeLog,
  entry: Entry<WatchObservation>,
  report: Report,
): void {
  const { interval } = entry;
  const request = { ...entry, events: undefined };
  const events = entry.events.filter(({ revision }) => revision <= log[interval.keyspace].through);
  const [first] = events;
  if (first === undefined) return;
  const from = entry.from ?? (first.type === 'progress' ? first.revision : first.revision - 1);
  /** Every change up to this revision must have been delivered. */
  let complete = from;
  const delivered = new Set<string>();
  for (const event of events) {
    if (event.type === 'progress') {
      complete = Math.max(complete, event.revision);
      continue;
    }
    if (event.revision <= complete || delivered.has(identify(event))) {
      report(
        violation('watch-order', 'A watch delivered a change twice or out of order.', {
          request,
          event,
          complete,
        }),
      );
    }
    complete = Math.max(complete, event.revision - 1);
    delivered.add(identify(event));
    if (!isStored(timeline, event)) {
      report(
        violation('watch-phantom', 'A watch delivered a change that did not happen.', { request, event }),
      );
    }
  }
  for (const key of keysIn(interval)) {
    let version = timeline.after(key, from);
    for (
      ;
      version !== undefined && version.revision <= complete;
      version = timeline.after(key, version.revision)
    ) {
      if (delivered.has(identify(version))) continue;
      report(violation('watch-gap', 'A watch skipped a change.', { request, missing: identify(version) }));
    }
  }
}

function identify(change: Change): string {
  return `${formatKey(change)}@${change.revision}`;
}

function isStored(timeline: Timeline, { type, value, contentType, revision, ...key }: Change): boolean {
  const version = timeline.exactly(key, revision);
  if (type === 'put') {
    return (
      canonical([revision, value, contentType]) ===
      canonical([version?.revision, version?.value, version?.contentType])
    );
  }
  // The timeline has no deletions of keys without a value, so an event for one is a phantom.
  if (version === undefined || version.value !== undefined) return false;
  return type === 'delete' || version.previous?.expiry !== undefined;
}
