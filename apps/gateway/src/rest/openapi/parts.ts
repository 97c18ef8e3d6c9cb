import { count, header, type Json, oneOf, parameter, problem, text } from '@holdfast/http/openapi';
import { HTTP_DEADLINE_MS_MAX } from '../../core/request-options.ts';

/** The errors of every protected route. */
export const PROBLEMS: Json = {
  400: problem('The request is malformed.'),
  401: problem('The token is missing or invalid.'),
  403: problem('The token does not grant this.'),
  404: problem('No such keyspace or lease, or no value under the key.'),
  429: problem('Overloaded, or a limit is exceeded; retry after `Retry-After`.'),
  500: problem('An internal error, or damaged data; the server log has the details.'),
  501: problem('The cluster does not support this.'),
  503: problem('No quorum, no response in time, or unavailable; see `outcome`.'),
};
export const WRITE_PROBLEMS: Json = {
  ...PROBLEMS,
  409: problem('Conflict with a concurrent change.'),
  413: problem('The key, the value or the body is too large.'),
  415: problem('The media type of the body is not supported.'),
  422: problem('The idempotency key was used for another request, or the value is not an integer.'),
  507: problem('The disk is full; reads still work.'),
};
export const CONDITION_PROBLEM: Json = {
  412: problem(
    'The condition was not met: `revision` is the current revision, 0 when the key is absent. Or a lock is not held, or a receipt is stale.',
  ),
};
export const READ_PROBLEMS: Json = {
  ...PROBLEMS,
  410: problem('The revision asked for is older than the retention window.'),
  413: problem('The key is too large.'),
};

export const DEADLINE = parameter('header', 'Holdfast-Deadline-Ms', 'Longest wait for an answer.', {
  ...count(HTTP_DEADLINE_MS_MAX),
  default: 5000,
});
export const KEYSPACE = parameter('path', 'keyspace', 'Name of the keyspace; `default` exists.', text);
const DURATION = {
  type: 'string',
  pattern: '^[1-9][0-9]{0,12}(ms|s|m|h|d)?$',
};
const duration = (name: string, place: 'query' | 'header', description: string): Json =>
  parameter(place, name, `${description} Whole seconds, or with a unit: ms, s, m, h, d.`, DURATION);

/** The header fields that name a request, so that it is applied once. */
export const IDEMPOTENCY: readonly Json[] = [
  parameter(
    'header',
    'Idempotency-Key',
    'Names this write, 1 to 255 bytes: sent again, it is not applied again, and the first answer is given once more. While disks are full, a transaction that only reads is not recorded, and reads again.',
    { ...text, minLength: 1, maxLength: 255 },
  ),
  duration(
    'Holdfast-Idempotency-Window',
    'header',
    'How long the key must be remembered, a day by default. `5m` is right for a key that a client makes for the tries of one call, and takes less room.',
  ),
  parameter(
    'header',
    'Holdfast-Repeated-Since',
    'For a retry after an unknown outcome: a revision from before the first attempt, or 0. If the keyspace has been replaced since then, by a restore or by a new one of its name, the retry fails with `HF_KEYSPACE_NOT_FOUND` instead of being applied a second time. An increment in a leaderless keyspace fails with the outcome `unknown`.',
    { ...count(Number.MAX_SAFE_INTEGER), minimum: 0 },
  ),
];

/** The header fields of a change whose route uses `runOnce`. */
export const RECORDED_CALL: readonly Json[] = [
  parameter(
    'header',
    'Idempotency-Key',
    'Names this change, 1 to 255 bytes. A request with the same key gets the same result or error, and changes nothing, except after a retryable error with the outcome `not_applied`.',
    { ...text, minLength: 1, maxLength: 255 },
  ),
  IDEMPOTENCY[1],
];

export const VALUE_ENCODING = parameter(
  'header',
  'Holdfast-Value-Encoding',
  'Return every value inside a JSON document as `base64`, byte for byte. Otherwise, line breaks in JSON values are replaced by spaces.',
  oneOf('base64'),
);

const READ_LEVELS =
  'Read level: `strong` (the default), `bounded` or `eventual`; in a leaderless keyspace `one`, `quorum` or `all` of its replicas, by default that of the keyspace.';

/** The parameters that order the attempts of a write, in leaderless keyspaces. */
export const WRITE_WINDOW: readonly Json[] = [
  parameter(
    'header',
    'Holdfast-Before-Revision',
    'In a leaderless keyspace: the write fails with `HF_WRITE_EXPIRED` unless it gets a revision below this one, rounded down to a multiple of 2^21. Revisions grow by 4,096 per millisecond.',
    count(Number.MAX_SAFE_INTEGER),
  ),
  parameter(
    'header',
    'Holdfast-After-Revision',
    'In a leaderless keyspace: the `Holdfast-Before-Revision` of an earlier attempt of this write whose outcome is unknown. This attempt waits until that one has expired, and supersedes it.',
    count(Number.MAX_SAFE_INTEGER),
  ),
];

/** The parameters for the level of writes, in leaderless keyspaces. */
export const WRITE_LEVEL: readonly Json[] = [
  parameter(
    'query',
    'consistency',
    'In a leaderless keyspace: how many replicas must have the write on disk. Default: the level of the keyspace.',
    oneOf('one', 'quorum', 'all'),
  ),
  parameter(
    'header',
    'Holdfast-Min-Revision',
    'In a leaderless keyspace: a revision that the writer has seen. The new one is above it, so that own writes keep their order at any replica.',
    { ...count(Number.MAX_SAFE_INTEGER), minimum: 0 },
  ),
  ...WRITE_WINDOW,
];

/** The parameters for the consistency of reads. */
export const READ_LEVEL: readonly Json[] = [
  parameter('query', 'consistency', READ_LEVELS, {
    ...oneOf('strong', 'bounded', 'eventual', 'one', 'quorum', 'all'),
  }),
  duration('max_staleness', 'query', 'With `bounded`, and only then: how old the answer may be.'),
  parameter('query', 'revision', 'Read as it was at this revision.', count(Number.MAX_SAFE_INTEGER)),
  // Without `format: date-time`, for which some generated clients send their own notation.
  parameter(
    'query',
    'at',
    'Read the state at this time (RFC 3339, with a zone), by the clock of the cluster. Not together with `revision`.',
    { type: 'string' },
  ),
  parameter(
    'header',
    'Holdfast-Min-Revision',
    'With a weaker level: answer from no state below this revision, for example that of an own write.',
    { ...count(Number.MAX_SAFE_INTEGER), minimum: 0 },
  ),
];

export const LEVEL_HEADER: Json = {
  'Holdfast-Consistency': header(
    'Level asked for, level served, how old the answer may be (ms), and what the replica that answered is in its range: `requested=eventual, served=eventual, staleness-ms=unknown, role=follower`. In a leaderless keyspace: `requested=one, served=one`.',
  ),
};
export const REVISION_HEADERS: Json = {
  ETag: header('The revision as an entity tag.'),
  'Holdfast-Revision': header('The revision.', 'integer'),
};
export const REPLAYED_HEADER: Json = {
  'Idempotent-Replayed': header('`true` when this is the first answer to the idempotency key, given again.'),
};
