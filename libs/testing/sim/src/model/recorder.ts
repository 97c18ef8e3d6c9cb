import type { Coverage } from '../checkers/violation.ts';
import type { Entry, Period } from './history.ts';

/** What can happen to the cluster while a request is in progress. */
export const EVENTS = [
  'split',
  'merge',
  'move',
  'leader change',
  'index build',
  'backup',
  'restore',
  'node joins',
  'node leaves',
  'kill',
  'partition',
  'pause',
  'disk fault',
] as const;

export type EventName = (typeof EVENTS)[number];

/** The name under which the coverage report counts an operation that was answered while an event was in progress. */
export function pairName(operation: string, event: EventName): string {
  return `${operation} during ${event}`;
}

/** Collects the history of a run, and the periods of the events that it overlaps. */
export class Recorder {
  readonly history: Entry[] = [];
  readonly coverage: Coverage;
  readonly #answered: (Period & { readonly operation: string })[] = [];
  readonly #events = new Map<EventName, Period[]>(EVENTS.map((event) => [event, []]));
  #answers = 0;

  constructor(coverage: Coverage) {
    this.coverage = coverage;
  }

  /** Requests with a response that the model checks. */
  get answers(): number {
    return this.#answers;
  }

  add(entry: Entry): void {
    this.history.push(entry);
    if (!isUnknown(entry)) this.answered(entry.operation, entry);
  }

  answered(operation: string, period: Period): void {
    this.#answers++;
    this.covered(operation, period);
  }

  /** Counts a request in the coverage, but not in {@link answers}, which decides the length of a run. */
  covered(operation: string, { startMs, endMs }: Period): void {
    this.#answered.push({ operation, startMs, endMs });
  }

  happened(event: EventName, period: Period): void {
    this.coverage.hit(`event: ${event}`);
    this.#events.get(event)?.push(period);
  }

  /** Counts each pair of an answered operation and a concurrent event in the coverage. Call it once, after the run. */
  countPairs(): void {
    for (const { operation, startMs, endMs } of this.#answered) {
      for (const [event, periods] of this.#events) {
        if (periods.some((period) => period.startMs <= endMs && startMs <= period.endMs)) {
          this.coverage.hit(pairName(operation, event));
        }
      }
    }
  }
}

export function isUnknown(entry: Entry): boolean {
  return entry.type === 'bulk'
    ? entry.isUnknown
    : entry.type === 'write' && entry.outcome.status === 'unknown';
}
