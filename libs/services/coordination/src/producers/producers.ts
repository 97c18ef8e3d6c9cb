import { assert } from '@holdfast/io';
import { encodeFieldCondition } from '@holdfast/query';
import type { Named } from '@holdfast/transport';
import type { ListQueuesRequest } from '../coordination.ts';
import { checkInteger, checkName, MESSAGE_BYTES_MAX, MESSAGES_MAX } from '../limits.ts';
import type { Call } from '../rows/call.ts';
import type { Directory } from '../rows/directory.ts';
import { Draft } from '../rows/draft.ts';
import {
  type ProducerId,
  type ProducerKind,
  type ProducerReading,
  type ProducerRecord,
  readProducer,
  toCounters,
  toEntry,
  toKindRows,
  tooManyProducers,
  toRecord,
  toRows,
} from './producer-rows.ts';

/** Above the last character of every name. */
const AFTER_NAMES = '\u{10ffff}'.repeat(64);

/** What a request makes of a producer. */
export interface ProducerChange<Definition, Checkpoint> {
  readonly definition: Definition;
  /**
   * Required for a new producer. It also ends a failure. Without it the progress stays, and the request does not conflict with a
   * runner that advances it.
   */
  readonly checkpoint?: Checkpoint | undefined;
}

export interface ProducerPage<Definition, Checkpoint> {
  /** In the order of the UTF-8 bytes of their names. */
  readonly records: readonly ProducerRecord<Definition, Checkpoint>[];
  /** The `after` of the next page; undefined on the last one. */
  readonly next: string | undefined;
  /** The time of the read, in milliseconds since 1970. */
  readonly nowMs: number;
}

/** The requests for the producers of one kind. Definitions and checkpoints are stored as JSON. */
export class Producers<Definition, Checkpoint> {
  readonly #kind: ProducerKind;
  readonly #directory: Directory;

  constructor(kind: ProducerKind, directory: Directory) {
    this.#kind = kind;
    this.#directory = directory;
  }

  async get(named: Named, call: Call): Promise<ProducerReading<Definition, Checkpoint>> {
    return readProducer(await this.#find(named, call), call);
  }

  /**
   * Creates or changes a producer. After it has returned, no transaction of an earlier definition can commit.
   *
   * @param decide is called again after a conflict. It returns undefined to leave an existing producer as it is, and can add further
   *   checks and steps to the draft.
   * @throws HoldfastError `HF_QUOTA_EXCEEDED`
   */
  async put(
    named: Named,
    decide: (
      reading: ProducerReading<Definition, Checkpoint>,
      draft: Draft,
    ) =>
      | ProducerChange<Definition, Checkpoint>
      | undefined
      | Promise<ProducerChange<Definition, Checkpoint> | undefined>,
    call: Call,
  ): Promise<{ readonly record: ProducerRecord<Definition, Checkpoint>; readonly isCreated: boolean }> {
    const id = await this.#find(named, call);
    const keyspace = await this.#directory.name(named.keyspace, call);
    const rows = toRows(id);
    for (;;) {
      const reading = await readProducer<Definition, Checkpoint>(id, call);
      const old = reading.record;
      const draft = new Draft().check(rows.definition, old?.revision ?? false);
      const { definition, checkpoint } = (await decide(reading, draft)) ?? {};
      if (definition === undefined && old !== undefined) return { record: old, isCreated: false };
      assert(definition !== undefined && (old ?? checkpoint) !== undefined, 'a new producer is complete');
      await this.#directory.openProducers(call);
      if (old === undefined) await this.#count(id, draft, call);
      draft.put(rows.definition, { keyspace, definition }).put(toEntry(id), null);
      if (checkpoint !== undefined)
        draft.check(rows.progress, old?.progressRevision ?? false).put(rows.progress, { checkpoint });
      const { succeeded, revision } = await call.commit(draft);
      if (!succeeded) continue;
      const progress =
        checkpoint === undefined ? {} : { checkpoint, failure: undefined, progressRevision: revision };
      const record = { ...old, ...progress, name: id.name, keyspace, definition, revision };
      return { record: record as ProducerRecord<Definition, Checkpoint>, isCreated: old === undefined };
    }
  }

  /**
   * After it has returned, the producer enqueues nothing more. Its messages stay in their queues.
   *
   * @param draft further checks and steps
   * @returns whether it existed
   */
  async delete(named: Named, call: Call, draft = new Draft()): Promise<boolean> {
    const id = await this.#find(named, call);
    const [{ definition, progress }, { keyspace, cluster }] = [toRows(id), toCounters(id)];
    // Without a producer, the registry need not exist.
    if ((await call.read(progress)) === undefined) return false;
    draft.check(definition, true).delete(definition).delete(progress).delete(toEntry(id));
    return (await call.commit(draft.increment(keyspace, -1).increment(cluster, -1))).succeeded;
  }

  /** A page is one snapshot. It is shorter than the limit if the definitions are large. */
  async list(request: ListQueuesRequest, call: Call): Promise<ProducerPage<Definition, Checkpoint>> {
    const { prefix = '', after, limit = MESSAGES_MAX } = request;
    checkInteger('the limit', limit, 1, MESSAGES_MAX);
    if (prefix !== '') checkName('the prefix', prefix);
    if (after !== undefined) checkName('the last name', after);
    const companion = await this.#directory.companion(request.keyspace, call);
    const { key } = toKindRows({ companion, kind: this.#kind.name });
    const { rows, isComplete, nowMs } = await call.scan<object>(
      { keyspace: companion, key: key + prefix },
      {
        after: after?.startsWith(prefix) === true ? `${key}${after}\u0001` : undefined,
        before: key + prefix + AFTER_NAMES,
        rowsMax: 2 * limit + 1,
        bytesMax: 8 * MESSAGE_BYTES_MAX,
      },
    );
    const records: ProducerRecord<Definition, Checkpoint>[] = [];
    for (let i = 0; i + 1 < rows.length; i += 2)
      records.push(toRecord(rows[i].key.slice(key.length, -2), rows[i], rows[i + 1]));
    const isLast = isComplete && rows.length % 2 === 0;
    return { records, next: isLast ? undefined : records.at(-1)?.name, nowMs };
  }

  async #find({ keyspace, name }: Named, call: Call): Promise<ProducerId> {
    checkName('the name', name);
    return { companion: await this.#directory.companion(keyspace, call), kind: this.#kind.name, name };
  }

  async #count(id: ProducerId, draft: Draft, call: Call): Promise<void> {
    const counters = toCounters(id);
    const limits = { keyspace: this.#kind.perKeyspaceMax, cluster: this.#kind.perClusterMax };
    await Promise.all(
      (['keyspace', 'cluster'] as const).map(async (where) => {
        const count = (await call.read<number>(counters[where]))?.value;
        if ((count ?? 0) >= limits[where]) throw tooManyProducers(id.kind, where, limits[where]);
        // Unlike a check of its revision, this fails for concurrent requests only at the limit.
        const isBelow = encodeFieldCondition(
          { text: `_value < ${limits[where]}`, parameters: [] },
          'counters',
        );
        draft.check(counters[where], count !== undefined && isBelow);
      }),
    );
    draft.increment(counters.keyspace, 1).increment(counters.cluster, 1);
  }
}
