import { type KeyspaceId, toHex, utf8, EMPTY_BYTES, keyText } from '@holdfast/io';
import type { Named } from '@holdfast/transport';
import { HoldfastError, OpKind, wallMsOfRevision, Consistency } from '@holdfast/wire';
import { type FieldTypes, type SchemaCatalog, isRetyped } from '@holdfast/query';
import { SYSTEM_KEYSPACE_ID, schemaRecordKey, schemaUsersKey } from '@holdfast/catalog';
import type { ListQueuesRequest } from '../coordination.ts';
import { readUptime, type Uptime, uptimeSince } from '../holds/uptime.ts';
import { refuseOwnerKey } from '../producers/owner-key.ts';
import { type ProducerRecord, toOwnerInfo } from '../producers/producer-rows.ts';
import { type Audit, Producers } from '../producers/producers.ts';
import { claimQueue, releaseQueue } from '../queues/feed-claim.ts';
import { QueueKeys } from '../queues/queue-keys.ts';
import type { Call } from '../rows/call.ts';
import type { Directory } from '../rows/directory.ts';
import type { Draft } from '../rows/draft.ts';
import { ChangeBuffer, toInterval } from './change-buffer.ts';
import {
  deleteHold,
  FEED_KIND,
  type FeedCheckpoint,
  isSameSelection,
  putHold,
  toDefinition,
  type StoredFeed,
  compileWhere,
} from './feed.ts';
import type {
  FeedDefinition,
  FeedFailure,
  FeedInfo,
  FeedPage,
  FeedRequest,
  FeedRestart,
} from './feed-types.ts';

/** The requests for change feeds. */
export class Feeds {
  readonly #directory: Directory;
  readonly #producers: Producers<StoredFeed, FeedCheckpoint>;

  readonly #schemas: SchemaCatalog;

  constructor(directory: Directory, schemas: SchemaCatalog, audit: Audit | undefined) {
    this.#schemas = schemas;
    this.#directory = directory;
    this.#producers = new Producers({ ...FEED_KIND, describe }, directory, audit);
  }

  async put(request: FeedRequest, call: Call): Promise<FeedInfo> {
    const { keyspace, name } = request;
    const definition = toDefinition(request);
    refuseOwnerKey(request);
    const [existing, uptime] = await Promise.all([this.#producers.get(request, call), readUptime(call)]);

    const id = { companion: await this.#directory.companion(keyspace, call), kind: FEED_KIND.name, name };
    const start =
      existing.record === undefined ? await this.#findStart(keyspace, definition, call) : undefined;
    let nowMs = 0;
    const { record } = await this.#producers.put(
      request,
      async (reading, draft) => {
        nowMs = reading.nowMs;
        const old = reading.record;
        if (old === undefined) {
          if (start === undefined)
            throw new HoldfastError('HF_CONFLICT', {
              detail: `the feed ${name} was deleted during the request`,
            });
          putHold(draft, id, start, definition);
          const program = await this.#compile(request, start.keyspaceId, draft, call);
          await claimQueue(draft, new QueueKeys(id.companion, definition.queue), definition.prefix, call);
          if (definition.includeExisting) draft.requireQuota();
          return { definition: { ...definition, program }, checkpoint: start };
        }
        if (!isSameSelection(old.definition, definition))
          throw conflict(
            `the feed ${name} has another queue, prefix, condition or beginning: delete it first`,
          );
        const changed = { ...definition, program: old.definition.program };
        if (JSON.stringify(old.definition) === JSON.stringify(changed)) return undefined;
        // A blocked feed commits nothing, so it would not apply a new limit of lag to its hold.
        if (old.failure === undefined) putHold(draft, id, old.checkpoint, definition);
        return { definition: changed };
      },
      call,
    );
    return toInfo(record, uptime, nowMs);
  }

  async restart(request: FeedRestart, call: Call): Promise<FeedInfo> {
    const { keyspace, name } = request;
    refuseOwnerKey(request);
    const id = { companion: await this.#directory.companion(keyspace, call), kind: FEED_KIND.name, name };
    const { record } = await this.#producers.put(
      request,
      async ({ record: old }, draft) => {
        if (old === undefined)
          throw new HoldfastError('HF_FEED_NOT_FOUND', { detail: `there is no feed ${name}` });
        if (old.failure === undefined && old.pauseReason !== undefined && request.includeExisting !== true)
          return { definition: old.definition, verb: 'restart' };
        if (old.failure === undefined)
          throw conflict(`the feed ${name} has not failed, and a restart would skip its next changes`);
        const { prefix, where } = old.definition;
        const { includeExisting = old.definition.includeExisting } = request;
        const checkpoint = await this.#findStart(keyspace, { prefix, includeExisting }, call);
        // A restore can have replaced the schema.
        const program = await this.#compile({ keyspace, where }, checkpoint.keyspaceId, draft, call);
        putHold(draft, id, checkpoint, old.definition);
        if (includeExisting) draft.requireQuota();
        return { definition: { ...old.definition, program }, checkpoint, verb: 'restart' };
      },
      call,
    );
    return toInfo(record, [], wallMsOfRevision(record.revision));
  }

  async get(named: Named, call: Call): Promise<FeedInfo | undefined> {
    const [{ record, nowMs }, uptime] = await Promise.all([
      this.#producers.get(named, call),
      readUptime(call),
    ]);
    return record && toInfo(record, uptime, nowMs);
  }

  delete(named: Named, call: Call): Promise<boolean> {
    return this.#producers.delete(named, call, (draft, id, { queue, prefix }) =>
      releaseQueue(deleteHold(draft, id), new QueueKeys(id.companion, queue), prefix, call),
    );
  }

  async list(request: ListQueuesRequest, call: Call): Promise<FeedPage> {
    const [{ records, next, nowMs }, uptime] = await Promise.all([
      this.#producers.list(request, call),
      readUptime(call),
    ]);
    return { feeds: records.map((record) => toInfo(record, uptime, nowMs)), next };
  }

  /** The names of the feeds whose conditions would mean something else with these types. */
  async listRetyped(keyspace: string, types: FieldTypes, call: Call): Promise<readonly string[]> {
    const { records } = await this.#producers.list({ keyspace, limit: FEED_KIND.perKeyspaceMax }, call);
    return records
      .filter(
        ({ definition: { where: text, program } }) =>
          text !== undefined &&
          program !== undefined &&
          isRetyped(utf8(program), { text, parameters: [] }, keyspace, types),
      )
      .map(({ name }) => name);
  }

  /** Compiles the condition of a new feed, whose transaction then requires that the schema is unchanged: see {@link schemaUsersKey}. */
  async #compile(
    { keyspace: named, where }: Pick<FeedRequest, 'keyspace' | 'where'>,
    keyspaceId: number,
    draft: Draft,
    call: Call,
  ): Promise<string | undefined> {
    if (where === undefined) return undefined;
    const keyspace = await this.#directory.name(named, call);
    const request = { keyspace, key: EMPTY_BYTES, consistency: Consistency.strong, isLatest: true };
    const schema = await this.#schemas.get({ ...request, deadlineMs: call.remaining.deadlineMs });
    if (schema.revision === undefined || schema.keyspaceId !== keyspaceId)
      throw new HoldfastError('HF_UNAVAILABLE', {
        detail: 'the schema of the keyspace cannot be read',
        outcome: 'not_applied',
      });
    const [record, users] = [schemaRecordKey, schemaUsersKey].map((toKey) => ({
      keyspace: SYSTEM_KEYSPACE_ID as KeyspaceId,
      key: keyText(toKey(keyspaceId)),
    }));
    draft.check(record, schema.revision).put(users, null);
    return compileWhere(where, keyspace, schema);
  }

  async #findStart(
    named: Named['keyspace'],
    definition: Pick<FeedDefinition, 'prefix' | 'includeExisting'>,
    call: Call,
  ): Promise<FeedCheckpoint> {
    const { prefix, includeExisting } = definition;
    // The id in a grant can be from before a restore.
    const start = await findStart(await this.#directory.name(named, call), prefix, call);
    return { ...start, copyFrom: includeExisting ? toHex(utf8(prefix)) : undefined };
  }
}

/** A checkpoint whose revision is above those of all acknowledged writes, and below those of all that begin afterwards. */
export async function findStart(keyspace: string, prefix: string, call: Call): Promise<FeedCheckpoint> {
  const { start, end } = toInterval(prefix);
  const { revision, keyspaceId = 0 } = await call.execute({
    kind: OpKind.scan,
    keyspace,
    key: start,
    endKey: end,
    limit: 1,
    keysOnly: true,
    pinned: true,
  });
  // Until a range has closed the revision, a leader with a slow clock can still assign a lower one.
  const changes = new ChangeBuffer(call.transport, keyspaceId as KeyspaceId, prefix, revision);
  try {
    while (changes.closed <= revision) await changes.wait(call.remaining.deadlineMs, call.options.signal);
  } finally {
    changes.close();
  }
  return { keyspaceId, startRevision: revision, revision, events: 0 };
}

function describe({ queue, prefix, where, includeExisting }: StoredFeed): object {
  return { queue, partial: prefix !== '' || where !== undefined, include_existing: includeExisting };
}

function conflict(detail: string): HoldfastError {
  return new HoldfastError('HF_CONFLICT', { detail, retryable: false });
}

function toInfo(record: ProducerRecord<StoredFeed, FeedCheckpoint>, uptime: Uptime, nowMs: number): FeedInfo {
  const { startRevision, revision, events, copyFrom, isBlocked } = record.checkpoint;
  const { program: _, ...definition } = record.definition;
  const failure = record.failure as FeedFailure | undefined;
  const revisionMs = wallMsOfRevision(revision);
  const { pauseReason } = record;
  const progress = copyFrom === undefined ? 'running' : 'copying';
  const activity = isBlocked === true ? 'blocked' : progress;
  return {
    name: record.name,
    version: record.revision,
    ...definition,
    owner: toOwnerInfo(record.owner),
    state: failure === undefined ? (pauseReason === undefined ? activity : 'paused') : 'failed',
    pauseReason,
    failure,
    startRevision,
    revision,
    // A failed feed has no hold, so the uptime since its revision is not recorded.
    lagMs: failure === undefined ? uptimeSince(uptime, revisionMs, nowMs) : Math.max(0, nowMs - revisionMs),
    events,
  };
}
