/** A change feed is a producer that turns the changes of a keyspace into messages (ADR 0125). */
import { RETENTION_HOLD_PREFIX, type RetentionHoldRecord, SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import { encodeUtf8, type KeyspaceId, decodeUtf8 } from '@holdfast/io';
import {
  encodeFieldCondition,
  type KeyspaceSchema,
  compileWithSchema,
  toConditionError,
} from '@holdfast/query';
import { badRequest } from '@holdfast/wire';
import { findExpression } from '@holdfast/expression';
import {
  ATTEMPTS_MAX,
  BACKOFF_MS_MAX,
  checkInteger,
  checkName,
  FEED_BACKLOG_DEFAULT,
  FEED_BACKLOG_MAX,
  FEED_LAG_MS_DEFAULT,
  FEED_LAG_MS_MAX,
  FEED_LAG_MS_MIN,
  FEED_PREFIX_BYTES_MAX,
  FEEDS_PER_CLUSTER_MAX,
  FEEDS_PER_KEYSPACE_MAX,
} from '../limits.ts';
import type { ProducerId, ProducerKind } from '../producers/producer-rows.ts';
import type { Draft } from '../rows/draft.ts';
import type { Place } from '../rows/keys.ts';
import type { FeedDefinition, FeedInfo, FeedRequest, FeedSelection } from './feed-types.ts';

/** The name and the limits of feeds as producers. */
export const FEED_KIND: ProducerKind = {
  name: 'feed',
  perKeyspaceMax: FEEDS_PER_KEYSPACE_MAX,
  perClusterMax: FEEDS_PER_CLUSTER_MAX,
};

/** A running feed moves its hold so often, in milliseconds. Each time, every node reads all holds. */
export const HOLD_MOVE_MS = 60_000;

/** The definition of a feed, as its row has it. */
export interface StoredFeed extends FeedDefinition {
  /** Its condition as it was compiled when the feed was created, so that neither a schema nor a release changes its meaning. */
  readonly program?: string | undefined;
}

/** What a run needs to know of a feed or a change log. */
export interface FollowedChanges extends Pick<StoredFeed, 'prefix' | 'program' | 'maxLagMs'> {
  readonly omitUnchanged?: boolean;
  /** It ends when it has all changes up to this revision. Default: never. */
  readonly endRevision?: number | undefined;
}

/** The position of a feed, which is committed together with the events before it. */
export interface FeedCheckpoint extends Pick<FeedInfo, 'startRevision' | 'revision' | 'events'> {
  /** A restore gives the keyspace another id. */
  readonly keyspaceId: number;
  /** While it enqueues the existing rows: the next key, in hexadecimal digits. */
  readonly copyFrom?: string | undefined;
  /** Within a transaction, which has the revision after `revision`: the last key that is done, in hexadecimal digits. */
  readonly lastKey?: string | undefined;
  readonly isBlocked?: true | undefined;
}

/** Fills in the defaults. @throws HoldfastError `HF_BAD_REQUEST` */
export function toDefinition(request: FeedRequest): FeedDefinition {
  const { queue, prefix = '', where, includeExisting = false, maxAttempts, backoffMs } = request;
  const {
    maxBacklog = FEED_BACKLOG_DEFAULT,
    maxLagMs = FEED_LAG_MS_DEFAULT,
    omitUnchanged = false,
  } = request;
  checkName('the queue', queue);
  if ((encodeUtf8(prefix)?.length ?? Number.POSITIVE_INFINITY) > FEED_PREFIX_BYTES_MAX)
    throw badRequest(`the prefix must have at most ${FEED_PREFIX_BYTES_MAX} bytes of UTF-8`);
  checkInteger('the backlog', maxBacklog, 1, FEED_BACKLOG_MAX);
  checkInteger('the lag', maxLagMs, FEED_LAG_MS_MIN, FEED_LAG_MS_MAX);
  checkInteger('the number of attempts', maxAttempts ?? 1, 1, ATTEMPTS_MAX);
  checkInteger('the back-off', backoffMs ?? 0, 0, BACKOFF_MS_MAX);

  return {
    queue,
    prefix,
    where,
    includeExisting,
    omitUnchanged,
    maxBacklog,
    maxLagMs,
    maxAttempts,
    backoffMs,
  };
}

/**
 * Compiles the condition of a feed.
 *
 * @returns {@link StoredFeed.program}
 * @throws HoldfastError `HF_BAD_REQUEST`, `HF_QUERY_INVALID`, `HF_QUERY_TOO_LARGE`
 */
export function compileWhere(text: string, keyspace: string, schema: KeyspaceSchema): string | undefined {
  const condition = { text, parameters: [] };
  encodeFieldCondition(condition, keyspace);
  try {
    const { expression, program } = compileWithSchema(condition, keyspace, schema);
    if (
      findExpression(expression, (part) => part.kind === 'column' && part.name === '_expires_at') !==
      undefined
    )
      throw badRequest('the condition of a feed cannot use the expiry or the lease of a key');
    return decodeUtf8(program);
  } catch (error) {
    throw toConditionError(error);
  }
}

/** Whether two feeds send the same changes to the same queue. Conditions are compared as text. */
export function isSameSelection(a: FeedSelection, b: FeedSelection): boolean {
  const describe = ({ queue, prefix, where, includeExisting }: FeedSelection): string =>
    JSON.stringify([queue, prefix, where, includeExisting]);
  return describe(a) === describe(b);
}

/** Makes the nodes keep the changes after the checkpoint. The hold expires, so it ends even if nothing runs the feed. */
export function putHold(
  draft: Draft,
  id: ProducerId,
  checkpoint: FeedCheckpoint,
  { prefix, maxLagMs }: FollowedChanges,
): Draft {
  const { revision, keyspaceId: keyspace } = checkpoint;
  const hold: RetentionHoldRecord = {
    revision,
    keyspace,
    feedPrefix: prefix,
    ttlMs: maxLagMs + 2 * HOLD_MOVE_MS,
  };
  return draft.put(toHold(id), hold);
}

/** Lets the nodes discard the history that {@link putHold} has retained. */
export function deleteHold(draft: Draft, id: ProducerId): Draft {
  return draft.delete(toHold(id));
}

function toHold({ companion, kind, name }: ProducerId): Place<KeyspaceId> {
  return {
    keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId,
    key: `${RETENTION_HOLD_PREFIX}${kind}/${companion}/${name}`,
  };
}
