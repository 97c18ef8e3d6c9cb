import type { Caller } from '@holdfast/access';
import { EMPTY_BYTES } from '@holdfast/io';
import type { Subject, Verdict } from './verdict.ts';

/** Most subjects that one finding names. */
const SUBJECTS_MAX = 5;
const ALL_KEYS = { start: EMPTY_BYTES, end: EMPTY_BYTES };

/** The verdict with the first subjects that the caller may see. */
export function toVisibleVerdict(verdict: Verdict, caller: Pick<Caller, 'mayCluster' | 'mayRead'>): Verdict {
  const isVisible = ({ type, keyspace }: Subject): boolean =>
    keyspace === undefined
      ? type === 'node' || caller.mayCluster('admin')
      : caller.mayRead(keyspace, ALL_KEYS);
  const findings = verdict.findings.map((finding) => ({
    ...finding,
    subjects: (finding.subjects ?? []).filter(isVisible).slice(0, SUBJECTS_MAX),
  }));
  return { ...verdict, findings };
}
