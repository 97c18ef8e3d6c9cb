import { Condition, HoldfastError } from '@holdfast/wire';

/** The condition of a write, from its header fields. */
export interface WriteCondition {
  readonly condition: Condition;
  /** For `Condition.revisionEquals`; otherwise 0. */
  readonly revision: number;
}

const NO_CONDITION: WriteCondition = { condition: Condition.none, revision: 0 };
const EXISTS: WriteCondition = { condition: Condition.exists, revision: 0 };
const ABSENT: WriteCondition = { condition: Condition.absent, revision: 0 };

/** The entity tag of a value is its revision (RFC 9110, section 8.8.3), and `"0"` for a key without a value. */
export function entityTag(revision: number): string {
  return `"${revision}"`;
}

/**
 * Parses `If-Match: "<revision>"` or `*`, or `If-None-Match: *`. Revision 0 means "no value", as in responses.
 *
 * @throws HoldfastError HF_BAD_REQUEST for anything else, because a condition must never be ignored.
 */
export function writeCondition(ifMatch: string | undefined, ifNoneMatch: string | undefined): WriteCondition {
  if (ifMatch === undefined && ifNoneMatch === undefined) return NO_CONDITION;
  if (ifMatch !== undefined && ifNoneMatch !== undefined) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'If-Match and If-None-Match exclude each other' });
  }
  if (ifNoneMatch !== undefined) {
    if (ifNoneMatch.trim() === '*') return ABSENT;
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'If-None-Match of a write must be *' });
  }
  const tag = (ifMatch ?? '').trim();
  if (tag === '*') return EXISTS;
  const revision = parseRevision(tag);
  if (revision === undefined) {
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: 'If-Match must be * or one entity tag: "<revision>"',
    });
  }
  return { condition: Condition.revisionEquals, revision };
}

/** The version of a definition that `If-Match` names; 0: there must be none. @throws HoldfastError `HF_BAD_REQUEST` */
export function readIfVersion(headers: { readonly 'if-match'?: string | undefined }): number | undefined {
  const tag = headers['if-match'];
  const version = tag === undefined ? undefined : parseRevision(tag.trim());
  if (tag === undefined || version !== undefined) return version;
  throw new HoldfastError('HF_BAD_REQUEST', { detail: 'If-Match must be one number in quotes' });
}

/** True when a read's `If-None-Match` names this revision or is `*`. */
export function matchesEntityTag(ifNoneMatch: string, revision: number): boolean {
  if (ifNoneMatch.trim() === '*') return true;
  return ifNoneMatch.split(',').some((tag) => parseRevision(tag.trim()) === revision);
}

/**
 * An entity tag of this API, also in the form of proxies that compress responses: `W/"7"` (nginx, HAProxy), `"7-gzip"`
 * (Apache, Caddy). A revision identifies a value independently of its encoding.
 */
const TAG = /^(?:W\/)?"(0|[1-9]\d{0,15})(?:-{1,2}[a-z]{1,8})?"$/;

function parseRevision(tag: string): number | undefined {
  const digits = TAG.exec(tag)?.[1];
  const revision = Number(digits);
  return digits !== undefined && Number.isSafeInteger(revision) ? revision : undefined;
}
