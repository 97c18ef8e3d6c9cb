import type { Ttl } from '@holdfast/client';
import {
  Consistency,
  DEADLINE_MS_DEFAULT,
  HoldfastError,
  isLeaderlessLevel,
  readRevisionAt,
  TTL_MS_MAX,
  type WriteWindow,
} from '@holdfast/wire';
import { z } from 'zod';

/** Longest deadline of a request, in milliseconds. */
export const HTTP_DEADLINE_MS_MAX = 60_000;
/** Greatest staleness of a bounded read, in milliseconds: one day. */
const STALENESS_MS_MAX = 24 * 60 * 60 * 1000;

const TIME = z.iso.datetime({ offset: true });

/** The names of the read levels in requests and responses. */
export const CONSISTENCY_NAMES = ['strong', 'bounded', 'eventual', 'one', 'quorum', 'all'] as const;
/** From the strongest to the weakest. */
const BY_STRENGTH: readonly Consistency[] = [
  Consistency.strong,
  Consistency.all,
  Consistency.quorum,
  Consistency.bounded,
  Consistency.eventual,
  Consistency.one,
];

/** The level of a response that combines two. */
export function weakerConsistency(a: Consistency, b: Consistency): Consistency {
  return BY_STRENGTH.indexOf(a) > BY_STRENGTH.indexOf(b) ? a : b;
}

type Multiple = string | readonly string[] | undefined;

/** The read options of a request. Query parameters and header fields have the same names. */
export interface ReadQuery {
  readonly consistency?: Multiple;
  readonly max_staleness?: Multiple;
  readonly revision?: Multiple;
  readonly at?: Multiple;
}

/** The consistency of a read as fields of an operation. */
export interface ReadLevel {
  /** Undefined: the default of the keyspace. */
  readonly consistency: Consistency | undefined;
  readonly maxStalenessMs: number;
  /** 0 = no minimum. */
  readonly minRevision: number;
  /** 0 = the latest state. */
  readonly revision: number;
}

const DEFAULT: ReadLevel = { consistency: undefined, maxStalenessMs: 0, minRevision: 0, revision: 0 };

/**
 * Parses `?consistency=`, `?max_staleness=`, `?revision=`, `?at=` and `Holdfast-Min-Revision`.
 *
 * @throws HoldfastError HF_BAD_REQUEST for an unknown level, which is never replaced by another one, and for a revision
 * below the minimum.
 */
export function readLevel(query: ReadQuery, floor: Multiple): ReadLevel {
  const { consistency, max_staleness: staleness, revision, at } = query;
  if (
    consistency === undefined &&
    staleness === undefined &&
    revision === undefined &&
    at === undefined &&
    floor === undefined
  ) {
    return DEFAULT;
  }
  if (revision !== undefined && at !== undefined)
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'revision and at exclude each other' });
  const level = parseConsistency(single(consistency, 'consistency'));
  const bound = single(staleness, 'max_staleness');
  if ((bound !== undefined) !== (level === Consistency.bounded)) {
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: 'consistency=bounded and max_staleness must be given together',
    });
  }
  const read = {
    consistency: level,
    maxStalenessMs: bound === undefined ? 0 : durationMs(bound, 'max_staleness', STALENESS_MS_MAX),
    minRevision: parseFloor(single(floor, 'Holdfast-Min-Revision')),
    revision:
      at === undefined ? parseRevision(single(revision, 'revision'), 'revision') : parseAt(single(at, 'at')),
  };
  if (read.revision !== 0 && read.revision < read.minRevision)
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'revision is below Holdfast-Min-Revision' });
  return read;
}

type Headers = Readonly<Record<string, Multiple>>;

/** The options of a write that only leaderless keyspaces use, as fields of an operation. */
export type WriteLevel = Pick<ReadLevel, 'consistency' | 'minRevision'> & WriteWindow;

/**
 * Parses `?consistency=`, `Holdfast-Min-Revision` and the {@link writeWindow} of a write.
 *
 * @throws HoldfastError HF_BAD_REQUEST.
 */
export function writeLevel({ consistency }: Pick<ReadQuery, 'consistency'>, headers: Headers): WriteLevel {
  const level = parseConsistency(single(consistency, 'consistency'));
  if (level !== undefined && !isLeaderlessLevel(level)) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'the consistency of a write is one, quorum or all' });
  }
  const minRevision = parseFloor(single(headers['holdfast-min-revision'], 'Holdfast-Min-Revision'));
  const { beforeRevision, afterRevision } = writeWindow(headers);
  return { consistency: level, minRevision, beforeRevision, afterRevision };
}

/** Parses `Holdfast-Before-Revision` and `Holdfast-After-Revision`. @throws HoldfastError HF_BAD_REQUEST. */
export function writeWindow(headers: Headers): WriteWindow {
  const [before, after] = ['Holdfast-Before-Revision', 'Holdfast-After-Revision'];
  return {
    beforeRevision: parseRevision(single(headers['holdfast-before-revision'], before), before),
    afterRevision: parseRevision(single(headers['holdfast-after-revision'], after), after),
  };
}

/** `Holdfast-Repeated-Since`; undefined without it. @throws HoldfastError HF_BAD_REQUEST. */
export function repeatedSince(headers: Headers): number | undefined {
  const name = 'Holdfast-Repeated-Since';
  const text = single(headers['holdfast-repeated-since'], name);
  if (text === undefined) return undefined;
  return text === '0' ? 0 : parseRevision(text, name);
}

function parseConsistency(value: string | undefined): Consistency | undefined {
  if (value === undefined) return undefined;
  const level = CONSISTENCY_NAMES.findIndex((name) => name === value);
  if (level < 0) {
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: `consistency must be ${CONSISTENCY_NAMES.join(', ')}`,
    });
  }
  return level as Consistency;
}

/** 0, the revision of an absent key, is no minimum. */
function parseFloor(text: string | undefined): number {
  return text === '0' ? 0 : parseRevision(text, 'Holdfast-Min-Revision');
}

/** The revision for a time in the format of RFC 3339. */
function parseAt(text: string | undefined): number {
  const time = TIME.safeParse(text);
  if (time.success) return readRevisionAt(Date.parse(time.data));
  throw new HoldfastError('HF_BAD_REQUEST', {
    detail: 'at must be a time with its zone, such as 2026-12-24T18:00:00Z; in a URL, + is written as %2B',
  });
}

function parseRevision(text: string | undefined, name: string): number {
  if (text === undefined) return 0;
  const revision = /^[1-9]\d{0,15}$/.test(text) ? Number(text) : 0;
  if (revision === 0 || !Number.isSafeInteger(revision)) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: `${name} must be a revision: an integer above 0` });
  }
  return revision;
}

/** `Holdfast-Deadline-Ms`. @throws HoldfastError HF_BAD_REQUEST. */
export function deadlineMs(header: string | undefined): number {
  if (header === undefined) return DEADLINE_MS_DEFAULT;
  const value = /^[1-9]\d{0,4}$/.test(header) ? Number(header) : 0;
  if (value < 1 || value > HTTP_DEADLINE_MS_MAX) {
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: `Holdfast-Deadline-Ms must be an integer from 1 to ${HTTP_DEADLINE_MS_MAX}`,
    });
  }
  return value;
}

/** What is left of the deadline of a request after its admission, in milliseconds. @throws HoldfastError HF_BAD_REQUEST. */
export function readDeadline({
  headers,
  queuedMs = 0,
}: {
  readonly headers: Headers;
  readonly queuedMs?: number;
}): number {
  return deadlineMs(single(headers['holdfast-deadline-ms'], 'Holdfast-Deadline-Ms')) - queuedMs;
}

const UNIT_MS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** `90` (seconds), `500ms`, `90s`, `15m`, `12h`, `7d`. @throws HoldfastError HF_BAD_REQUEST. */
export function durationMs(text: string, name: string, max: number): number {
  const [, digits, unit = 's'] = /^([1-9]\d{0,12})(ms|s|m|h|d)?$/.exec(text) ?? [];
  const value = Number(digits) * (UNIT_MS[unit] ?? Number.NaN);
  if (!(value <= max)) {
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: `${name} must be a duration such as 30, 500ms or 2h, from 1 to ${max} ms`,
    });
  }
  return value;
}

/** `?ttl=` or `Holdfast-TTL`, in milliseconds; undefined when the request has neither. @throws HoldfastError HF_BAD_REQUEST. */
export function ttlMs(query: Multiple, header: Multiple): Ttl | undefined {
  if (query === undefined && header === undefined) return undefined;
  if (query !== undefined && header !== undefined) {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'give either ttl or Holdfast-TTL' });
  }
  const text = single(query ?? header, 'ttl') ?? '';
  return text === 'never' ? text : durationMs(text, 'ttl', TTL_MS_MAX);
}

/** `Holdfast-Return-Existed`: `true`, or absent. @throws HoldfastError HF_BAD_REQUEST. */
export function returnsExisted(header: Multiple): boolean {
  return isTrue(header, 'Holdfast-Return-Existed');
}

/** `Holdfast-Value-Encoding`: `base64`, or absent. @throws HoldfastError HF_BAD_REQUEST. */
export function wantsBase64(headers: Headers): boolean {
  const value = single(headers['holdfast-value-encoding'], 'Holdfast-Value-Encoding');
  if (value === undefined || value === 'base64') return value !== undefined;
  throw new HoldfastError('HF_BAD_REQUEST', { detail: 'Holdfast-Value-Encoding must be base64' });
}

/** A header field that is `true` or absent. @throws HoldfastError HF_BAD_REQUEST. */
export function isTrue(header: Multiple, name: string): boolean {
  const value = single(header, name);
  if (value === undefined || value === 'true') return value !== undefined;
  throw new HoldfastError('HF_BAD_REQUEST', { detail: `${name} must be true` });
}

/** The value of one header field; undefined when absent. @throws HoldfastError HF_BAD_REQUEST when it is repeated. */
export function single(value: Multiple, name: string): string | undefined {
  if (value === undefined || typeof value === 'string') return value;
  throw new HoldfastError('HF_BAD_REQUEST', { detail: `${name} is given more than once` });
}

export function hasLeaseOrFence(headers: Headers): boolean {
  return (headers['holdfast-fence'] ?? headers['holdfast-lease']) !== undefined;
}

/** For requests whose inputs are not checked against the API document, or share a route with a write that has these fields. */
export function refuseCoordination(headers: Headers, what: string): void {
  if (hasLeaseOrFence(headers))
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: `${what} does not support Holdfast-Fence and Holdfast-Lease`,
    });
}
