import { Violation } from '../../checkers/violation.ts';
import type { Version } from './timeline.ts';
import { canonical } from '../canonical.ts';

const DETAIL_CHARACTERS_MAX = 2_500;

/** Whether every member that a response has is as predicted. */
export function agrees(actual: object, predicted: object | undefined): boolean {
  const members = new Map(Object.entries(predicted ?? {}));
  return Object.entries(actual).every(
    ([name, member]) => member === undefined || canonical(member) === canonical(members.get(name)),
  );
}

/** A violation with one line for each piece of evidence. */
export function violation(
  invariant: string,
  summary: string,
  evidence: Readonly<Record<string, unknown>>,
): Violation {
  const lines = Object.entries(evidence).map(
    ([name, value]) => `${name}: ${JSON.stringify(value)?.slice(0, DETAIL_CHARACTERS_MAX)}`,
  );
  return new Violation(invariant, [summary, ...lines].join('\n'));
}

/** A version without the chain of its predecessors, for a report. */
export function brief(version: Version | undefined): object | undefined {
  return version && { ...version, previous: undefined };
}
