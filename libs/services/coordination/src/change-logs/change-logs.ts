import { concatBytes, copyBytes, utf8 } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import type { RequestOptions } from '../coordination.ts';
import { followFeed } from '../feeds/feed-source.ts';
import { deleteHold, type FeedCheckpoint, type FollowedChanges, putHold } from '../feeds/feed.ts';
import { findStart } from '../feeds/feeds.ts';
import { FEED_LAG_MS_DEFAULT, FEEDS_PER_CLUSTER_MAX, FEEDS_PER_KEYSPACE_MAX } from '../limits.ts';
import type { ProducerKind, ProducerRecord } from '../producers/producer-rows.ts';
import type { ProducerSource } from '../producers/producer-run.ts';
import { type Audit, Producers } from '../producers/producers.ts';
import type { Call } from '../rows/call.ts';
import type { Directory } from '../rows/directory.ts';
import { endOfPrefix } from '../rows/keys.ts';
import { type ChangeLogEntry, decodeEntry, LogDestination, POSITION_DIGITS, toLogRows } from './log-rows.ts';

const LOG_KIND: ProducerKind = {
  name: 'log',
  noun: 'stream',
  perKeyspaceMax: FEEDS_PER_KEYSPACE_MAX,
  perClusterMax: FEEDS_PER_CLUSTER_MAX,
};
const ALL_CHANGES: FollowedChanges = { prefix: '', maxLagMs: FEED_LAG_MS_DEFAULT };

/** Runs the producers that append the changes of a keyspace to a change log. */
export const LOG_SOURCE: ProducerSource<FollowedChanges, FeedCheckpoint> = {
  kind: LOG_KIND.name,
  isContinuous: true,
  run: (run) =>
    followFeed(
      run,
      new LogDestination(
        toLogRows(run.id.companion, run.id.name),
        run.record.checkpoint.events,
        run.record.definition.endRevision,
      ),
    ),
};

/** Identifies a change log by the name of its keyspace and its own. */
export interface ChangeLogName {
  readonly keyspace: string;
  readonly name: string;
}

/** The state and the checkpoint of a change log. */
export interface ChangeLogInfo extends Pick<FeedCheckpoint, 'startRevision' | 'revision' | 'events'> {
  readonly name: string;
  /** `ending`: it still lacks changes from before its end. `failed`: it lacks later changes, for the reason in `failure`. */
  readonly state: 'running' | 'ending' | 'ended' | 'failed';
  readonly failure: string | undefined;
}

/** A request for at most `limit` consecutive entries. */
export interface ChangeLogRead extends ChangeLogName {
  /** The first position; empty: the oldest one. */
  readonly from: string;
  readonly limit: number;
  /** The limit for the size of the page. The last entry can exceed it. */
  readonly bytesMax: number;
}

/** Consecutive entries of a change log, from one snapshot. */
export interface ChangeLogPage {
  readonly entries: readonly ChangeLogEntry[];
  /** The log had no further entry. */
  readonly isComplete: boolean;
}

type Run = <R>(keyspace: string, options: RequestOptions, request: (call: Call) => Promise<R>) => Promise<R>;

/** Feeds of whole keyspaces whose events go to a log instead of a queue. Every method can be repeated, and checks no rights. */
export class ChangeLogs {
  readonly #directory: Directory;
  readonly #producers: Producers<FollowedChanges, FeedCheckpoint>;
  readonly #run: Run;

  constructor(directory: Directory, run: Run, audit: Audit | undefined) {
    this.#directory = directory;
    this.#producers = new Producers(
      { ...LOG_KIND, describe: ({ endRevision }) => ({ enabled: endRevision === undefined }) },
      directory,
      audit,
    );
    this.#run = run;
  }

  /** Creates the log unless it exists. It has every write that begins after this has returned. */
  open(log: ChangeLogName, options: RequestOptions): Promise<void> {
    return this.#run(log.keyspace, options, async (call) => {
      const id = await this.#toId(log, call);
      const checkpoint = await findStart(log.keyspace, '', call);
      await this.#producers.put(
        log,
        ({ record }, draft) => {
          if (record !== undefined) return undefined;
          putHold(draft, id, checkpoint, ALL_CHANGES);
          return { definition: ALL_CHANGES, checkpoint };
        },
        call,
      );
    });
  }

  /** Stops a log. The log still gets the writes that have been acknowledged, and stays readable. */
  end(log: ChangeLogName, options: RequestOptions): Promise<void> {
    return this.#run(log.keyspace, options, async (call) => {
      const { record: known } = await this.#producers.get(log, call);
      if (known === undefined) return;
      const definition = { ...ALL_CHANGES, endRevision: await findRevision(log.keyspace, call) };
      await this.#producers.put(
        log,
        // One that has been deleted meanwhile comes back for a moment, and ends at once.
        ({ record }) =>
          record === undefined ? { definition, checkpoint: known.checkpoint } : { definition },
        call.restart({ ...call.remaining, owner: known.owner }),
      );
    });
  }

  /** Deletes a log, and returns whether it existed. Its entries expire by themselves. */
  delete(log: ChangeLogName, options: RequestOptions): Promise<boolean> {
    return this.#run(log.keyspace, options, async (call) => this.#producers.delete(log, call, deleteHold));
  }

  get(log: ChangeLogName, options: RequestOptions): Promise<ChangeLogInfo | undefined> {
    return this.#run(log.keyspace, options, async (call) => {
      const { record } = await this.#producers.get(log, call);
      return record && toInfo(record);
    });
  }

  list(keyspace: string, options: RequestOptions): Promise<readonly ChangeLogInfo[]> {
    return this.#run(keyspace, options, async (call) =>
      (await this.#producers.list({ keyspace }, call)).records.map(toInfo),
    );
  }

  /** A revision that is not below that of any acknowledged write of the keyspace. Later writes get a higher one. */
  findRevision(keyspace: string, options: RequestOptions): Promise<number> {
    return this.#run(keyspace, options, (call) => findRevision(keyspace, call));
  }

  read(request: ChangeLogRead, options: RequestOptions): Promise<ChangeLogPage> {
    return this.#run(request.keyspace, options, async (call) =>
      readEntries(await this.#directory.companion(request.keyspace, call), request, call),
    );
  }

  async #toId({ keyspace, name }: ChangeLogName, call: Call) {
    return { companion: await this.#directory.companion(keyspace, call), kind: LOG_KIND.name, name };
  }
}

async function findRevision(keyspace: string, call: Call): Promise<number> {
  return (await findStart(keyspace, '', call)).revision;
}

function toInfo({
  name,
  definition,
  checkpoint,
  failure,
}: ProducerRecord<FollowedChanges, FeedCheckpoint>): ChangeLogInfo {
  const activity = definition.endRevision === undefined ? 'running' : 'ending';
  const state = failure === undefined ? activity : failure === 'ended' ? failure : 'failed';
  return {
    name,
    state,
    failure,
    startRevision: checkpoint.startRevision,
    revision: checkpoint.revision,
    events: checkpoint.events,
  };
}

async function readEntries(
  companion: string,
  { name, from, limit, bytesMax }: ChangeLogRead,
  call: Call,
): Promise<ChangeLogPage> {
  const { keyspace, key: prefix } = toLogRows(companion, name);
  const endKey = utf8(endOfPrefix(prefix));
  const entries: ChangeLogEntry[] = [];
  let parts: Uint8Array[] = [];
  let bytes = 0;
  let revision: number | undefined;
  for (let key: Uint8Array | undefined = utf8(prefix + from); key !== undefined;) {
    // One snapshot: a transaction that commits between two pages could otherwise be seen in part, with a gap before it.
    const snapshot = revision === undefined ? { pinned: true } : { revision };
    const page = await call.execute({
      kind: OpKind.scan,
      keyspace,
      key,
      endKey,
      limit: limit + 2,
      limitBytes: bytesMax,
      ...snapshot,
    });
    revision ??= page.revision;
    for (const row = page.rows(); row.next();) {
      const text = (row.keyText() ?? '').slice(prefix.length);
      const [part, last] = text.slice(POSITION_DIGITS);
      parts = part === '0' ? [row.value] : [...parts, row.value];
      if (part !== last || parts.length !== Number(last) + 1) continue;
      const whole = concatBytes(parts);
      entries.push(decodeEntry(text.slice(0, POSITION_DIGITS), whole));
      bytes += whole.length;
      if (entries.length === limit || bytes >= bytesMax) return { entries, isComplete: false };
    }
    key = page.resumeKey && copyBytes(page.resumeKey);
  }
  return { entries, isComplete: true };
}
