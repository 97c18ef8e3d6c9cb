/**
 * A producer enqueues messages by itself, as a schedule does (ADR 0146). Its definition and its progress are two rows in the companion
 * of its keyspace. A third row, in the registry, tells runners that it exists.
 */
import { type Owner, PRODUCERS_KEYSPACE } from '@holdfast/catalog';
import type { Call } from '../rows/call.ts';
import { hashName, type Place } from '../rows/keys.ts';
import type { OwnerInfo } from './owner-info.ts';

/** What all producers of one kind have in common. */
export interface ProducerKind {
  /** A noun in lower-case ASCII letters, such as `schedule`. It is a part of keys, errors and the labels of metrics. */
  readonly name: string;
  readonly perKeyspaceMax: number;
  readonly perClusterMax: number;
  /** What users call it, if not by its name. */
  readonly noun?: string;
}

/** Identifies a producer within the cluster. */
export interface ProducerId {
  /** The name of the internal keyspace with its rows. */
  readonly companion: string;
  readonly kind: string;
  readonly name: string;
}

/** The definition of a producer. Only requests and pauses write this row. */
export interface DefinitionRow<Definition> {
  /** The name of the keyspace that has the companion. */
  readonly keyspace: string;
  readonly definition: Definition;
  /** Who has put it last. Undefined: a client of the nodes. */
  readonly owner?: Owner | undefined;
  /** Why it waits for another owner. It keeps its checkpoint, and continues when it is put again. */
  readonly pauseReason?: string | undefined;
}

/** The progress of a producer. Every transaction that writes this row checks its revision. */
export interface ProgressRow<Checkpoint> {
  readonly checkpoint: Checkpoint;
  /** Why it has stopped. It does not run again until a request gives it a new checkpoint. */
  readonly failure?: string | undefined;
}

/** Both rows of a producer, with their revisions. */
export interface ProducerRecord<Definition, Checkpoint>
  extends DefinitionRow<Definition>, ProgressRow<Checkpoint> {
  readonly name: string;
  /** The revision of the last change of the definition. */
  readonly revision: number;
  /** The revision of the last change of the checkpoint or the failure. */
  readonly progressRevision: number;
}

/** A record, or its absence, at one revision. */
export interface ProducerReading<Definition, Checkpoint> {
  readonly record: ProducerRecord<Definition, Checkpoint> | undefined;
  /** The revision of the read. */
  readonly revision: number;
  /** The time of that revision, in milliseconds since 1970. */
  readonly nowMs: number;
}

/** The prefix of the entries of the registry. Each is written with its definition, and has its owner or `null`. */
export const REGISTRY: Place = { keyspace: PRODUCERS_KEYSPACE, key: 'p' };

/** The row of a producer in the registry. */
export function toEntry({ companion, kind, name }: ProducerId): Place {
  return { ...REGISTRY, key: `${REGISTRY.key}${companion}/${kind}/${name}` };
}

/** The inverse of {@link toEntry}. */
export function readEntry(key: string): ProducerId {
  const [companion, kind, ...name] = key.slice(REGISTRY.key.length).split('/');
  return { companion, kind, name: name.join('/') };
}

/** The prefix of the rows of all producers of one kind in a keyspace. */
export function toKindRows({ companion, kind }: Omit<ProducerId, 'name'>): Place {
  return { keyspace: companion, key: `p${kind}/` };
}

/** The two rows of a producer in its companion, and their common prefix. */
export function toRows(id: ProducerId): Record<'both' | 'definition' | 'progress', Place> {
  const { keyspace, key } = toKindRows(id);
  const row = (rest: string): Place => ({ keyspace, key: `${key}${id.name}\0${rest}` });
  return { both: row(''), definition: row('d'), progress: row('p') };
}

/** The value of an entry of the index by owner. */
export interface OwnedProducer extends ProducerId {
  readonly keyspace: string;
  /** The id of its owner. */
  readonly owner: string;
}

/** The prefix of the index of the registry by owner. */
export const OWNER_INDEX: Place = { keyspace: PRODUCERS_KEYSPACE, key: 'o' };

/** The prefix of the entries of one owner. Its id is hashed, because it can be long and have any characters. */
export function toOwnerPrefix(owner: string): Place {
  return { ...OWNER_INDEX, key: OWNER_INDEX.key + hashName(owner) };
}

/** The row of a producer in the index by owner. */
export function toOwnerEntry(id: ProducerId, owner: Owner): Place {
  return { ...OWNER_INDEX, key: toOwnerPrefix(owner.id).key + toEntry(id).key };
}

/** Reads both rows of a producer at one revision. */
export async function readProducer<Definition, Checkpoint>(
  id: ProducerId,
  call: Call,
): Promise<ProducerReading<Definition, Checkpoint>> {
  const { rows, revision, nowMs } = await call.scan<object>(toRows(id).both);
  return { record: rows.length === 0 ? undefined : toRecord(id.name, rows[0], rows[1]), revision, nowMs };
}

/** Joins the two rows of a producer. */
export function toRecord<Definition, Checkpoint>(
  name: string,
  definition: { readonly value: object; readonly revision: number },
  progress: { readonly value: object; readonly revision: number },
): ProducerRecord<Definition, Checkpoint> {
  return {
    ...(definition.value as DefinitionRow<Definition>),
    ...(progress.value as ProgressRow<Checkpoint>),
    name,
    revision: definition.revision,
    progressRevision: progress.revision,
  };
}

/** The part of an owner that responses and the audit log show. */
export function toOwnerInfo(owner: Owner | undefined): OwnerInfo | undefined {
  return owner && { id: owner.id, tenant: owner.tenant };
}
