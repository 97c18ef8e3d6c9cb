import { JOBS_KEYSPACE } from '@holdfast/catalog';
import { assert } from '@holdfast/io';
import { checkVersion, CONFLICT } from '@holdfast/transactions';
import type { Named, RequestedStep } from '@holdfast/transport';
import type { ListQueuesRequest } from '../coordination.ts';
import { checkInteger, checkName, MESSAGE_BYTES_MAX, MESSAGES_MAX } from '../limits.ts';
import type { Call } from '../rows/call.ts';
import type { Directory } from '../rows/directory.ts';
import { Draft } from '../rows/draft.ts';
import { countProducer, register, unregister } from './producer-counts.ts';
import {
  type DefinitionRow,
  type ProducerId,
  type ProducerKind,
  type ProducerReading,
  type ProducerRecord,
  readProducer,
  toEntry,
  toKindRows,
  toOwnerEntry,
  toOwnerInfo,
  toRecord,
  toRows,
} from './producer-rows.ts';

/** A suffix that is above the last character of every name. */
const AFTER_NAMES = '\u{10ffff}'.repeat(64);

/** Makes the step that adds an event to the audit log, in the name of the current caller. */
export type Audit = (event: {
  readonly action: string;
  readonly resource: string;
  readonly keyspace: string | undefined;
  readonly details: Readonly<Record<string, unknown>>;
}) => RequestedStep;

interface AuditedKind<Definition> extends ProducerKind {
  /** The details of its audit records. They must not contain keys or values, as a prefix, a condition or a body can. */
  readonly describe: (definition: Definition) => object;
}

/** What a request makes of a producer. */
export interface ProducerChange<Definition, Checkpoint> {
  readonly definition: Definition;
  /**
   * Required for a new producer. It also ends a failure. Without it the progress stays, and the request does not conflict with a
   * runner that advances it.
   */
  readonly checkpoint?: Checkpoint | undefined;
  /** The verb of the action in the audit log. Default: `set`. */
  readonly verb?: string;
}

/** One page of the producers of one kind in a keyspace. */
export interface ProducerPage<Definition, Checkpoint> {
  /** The producers, in the order of the UTF-8 bytes of their names. */
  readonly records: readonly ProducerRecord<Definition, Checkpoint>[];
  /** The `after` of the next page; undefined on the last one. */
  readonly next: string | undefined;
  /** The time of the read, in milliseconds since 1970. */
  readonly nowMs: number;
}

/** The requests for the producers of one kind. Definitions and checkpoints are stored as JSON. */
export class Producers<Definition, Checkpoint> {
  readonly #kind: AuditedKind<Definition>;
  readonly #directory: Directory;
  readonly #audit: Audit | undefined;

  constructor(kind: AuditedKind<Definition>, directory: Directory, audit: Audit | undefined) {
    this.#kind = kind;
    this.#audit = audit;
    this.#directory = directory;
  }

  async get(named: Named, call: Call): Promise<ProducerReading<Definition, Checkpoint>> {
    return readProducer(await this.#find(named, call), call);
  }

  /**
   * Creates or changes a producer, which then belongs to `call.options.owner`. After it
   * has returned, no transaction of an earlier definition can commit.
   *
   * @param decide is called again after a conflict. It returns undefined to keep the definition, and can add further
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
    const { owner, ifVersion } = call.options;
    return call.compareAndSet(async () => {
      const reading = await readProducer<Definition, Checkpoint>(id, call);
      const old = reading.record;
      checkVersion(`the ${this.#kind.name}`, ifVersion, old?.revision);
      const draft = new Draft().check(rows.definition, old?.revision ?? false);
      const change = await decide(reading, draft);
      if (
        change === undefined &&
        old !== undefined &&
        old.owner?.id === owner?.id &&
        old.pauseReason === undefined
      )
        return { record: old, isCreated: false };
      const { definition = old?.definition, checkpoint } = change ?? {};
      assert(definition !== undefined && (old ?? checkpoint) !== undefined, 'a new producer is complete');
      await this.#directory.openProducers(call);
      await countProducer(draft, { kind: this.#kind, id, owner }, old, call);
      const row = { keyspace, definition, owner, pauseReason: undefined };
      register(draft, id, row);
      if (old?.owner !== undefined && old.owner.id !== owner?.id) draft.delete(toOwnerEntry(id, old.owner));
      this.#record(draft, change?.verb ?? 'set', id.name, row);
      if (checkpoint !== undefined)
        draft.check(rows.progress, old?.progressRevision ?? false).put(rows.progress, { checkpoint });
      const { succeeded, revision } = await call.commit(draft);
      if (!succeeded) return CONFLICT;
      const progress =
        checkpoint === undefined ? {} : { checkpoint, failure: undefined, progressRevision: revision };
      const record = { ...old, ...progress, ...row, name: id.name, revision };
      return { record: record as ProducerRecord<Definition, Checkpoint>, isCreated: old === undefined };
    });
  }

  /**
   * Deletes a producer. After it has returned, the producer enqueues nothing more. Its messages stay in their queues.
   *
   * @param prepare adds further checks and steps, and is called again after a conflict
   * @returns whether it existed
   */
  async delete(
    named: Named,
    call: Call,
    prepare?: (draft: Draft, id: ProducerId, definition: Definition) => unknown,
  ): Promise<boolean> {
    const id = await this.#find(named, call);
    const { definition, progress } = toRows(id);
    return call.compareAndSet(async () => {
      const old = await call.read<DefinitionRow<Definition>>(definition);
      if (old === undefined) return false;
      const draft = new Draft().check(definition, old.revision).delete(definition).delete(progress);
      await prepare?.(draft, id, old.value.definition);
      this.#record(draft, 'delete', id.name, old.value);
      return (await call.commit(unregister(draft, id, old.value.owner))).succeeded || CONFLICT;
    });
  }

  /**
   * Changes the checkpoint of a producer, and keeps its definition, its owner and its failure.
   *
   * @param verb of the action in the audit log
   * @param decide is called again after a conflict. It returns undefined to change nothing, and can add steps to the draft.
   * @returns undefined if there is no such producer
   */
  async updateCheckpoint(
    named: Named,
    verb: string,
    decide: (
      record: ProducerRecord<Definition, Checkpoint>,
      nowMs: number,
      draft: Draft,
    ) => Checkpoint | undefined | Promise<Checkpoint>,
    call: Call,
  ): Promise<ProducerRecord<Definition, Checkpoint> | undefined> {
    const id = await this.#find(named, call);
    const rows = toRows(id);
    return call.compareAndSet(async () => {
      const { record, nowMs } = await readProducer<Definition, Checkpoint>(id, call);
      if (record === undefined) return undefined;
      const draft = new Draft()
        .check(rows.definition, record.revision)
        .check(rows.progress, record.progressRevision);
      const checkpoint = await decide(record, nowMs, draft);
      if (checkpoint === undefined) return record;
      draft
        .put(rows.progress, { checkpoint, failure: record.failure })
        .put(toEntry(id), record.owner ?? null);
      this.#record(draft, verb, id.name, record);
      const { succeeded, revision } = await call.commit(draft);
      return succeeded ? { ...record, checkpoint, progressRevision: revision } : CONFLICT;
    });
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

  /** @param verb of the action in the audit log */
  #record(
    draft: Draft,
    verb: string,
    name: string,
    { keyspace, definition, owner }: DefinitionRow<Definition>,
  ): void {
    const step = this.#audit?.({
      action: `${this.#kind.noun ?? this.#kind.name}.${verb}`,
      resource: name,
      keyspace: keyspace === JOBS_KEYSPACE ? undefined : keyspace,
      details: { owner: toOwnerInfo(owner), ...this.#kind.describe(definition) },
    });
    if (step !== undefined) draft.success.push(step);
  }
}
