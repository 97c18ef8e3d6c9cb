/**
 * A producer enqueues messages by itself, as a schedule does (ADR 0124). Its definition and its progress are two rows in the companion
 * of its keyspace. A third row, in the registry, tells runners that it exists.
 */
import { PRODUCERS_KEYSPACE } from '@holdfast/catalog';
import { HoldfastError } from '@holdfast/wire';
import type { Call } from '../rows/call.ts';
import type { Place } from '../rows/keys.ts';

/** What all producers of one kind have in common. */
export interface ProducerKind {
  /** A noun in lower-case ASCII letters, such as `schedule`. It is a part of keys, errors and the labels of metrics. */
  readonly name: string;
  readonly perKeyspaceMax: number;
  readonly perClusterMax: number;
}

export interface ProducerId {
  /** The name of the internal keyspace with its rows. */
  readonly companion: string;
  readonly kind: string;
  readonly name: string;
}

/** Only requests write this row. */
export interface DefinitionRow<Definition> {
  /** The name of the owner of the companion. */
  readonly keyspace: string;
  readonly definition: Definition;
}

/** Every transaction that writes this row checks its revision. */
export interface ProgressRow<Checkpoint> {
  readonly checkpoint: Checkpoint;
  /** Why it has stopped. It does not run again until a request gives it a new checkpoint. */
  readonly failure?: string | undefined;
}

export interface ProducerRecord<Definition, Checkpoint>
  extends DefinitionRow<Definition>, ProgressRow<Checkpoint> {
  readonly name: string;
  /** Of the last change of the definition. */
  readonly revision: number;
  /** Of the last change of the checkpoint or the failure. */
  readonly progressRevision: number;
}

/** A record, or its absence, at one revision. */
export interface ProducerReading<Definition, Checkpoint> {
  readonly record: ProducerRecord<Definition, Checkpoint> | undefined;
  /** Of the read. */
  readonly revision: number;
  /** The time of that revision, in milliseconds since 1970. */
  readonly nowMs: number;
}

/** The prefix of the entries of the registry. Each is written with its definition, and has no value of interest. */
export const REGISTRY: Place = { keyspace: PRODUCERS_KEYSPACE, key: 'p' };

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

export function toRows(id: ProducerId): Record<'both' | 'definition' | 'progress', Place> {
  const { keyspace, key } = toKindRows(id);
  const row = (rest: string): Place => ({ keyspace, key: `${key}${id.name}\0${rest}` });
  return { both: row(''), definition: row('d'), progress: row('p') };
}

/** The numbers of the producers of a kind. */
export function toCounters({ companion, kind }: ProducerId): Record<'keyspace' | 'cluster', Place> {
  return {
    keyspace: { keyspace: companion, key: `n${kind}` },
    cluster: { keyspace: PRODUCERS_KEYSPACE, key: `n${kind}` },
  };
}

export async function readProducer<Definition, Checkpoint>(
  id: ProducerId,
  call: Call,
): Promise<ProducerReading<Definition, Checkpoint>> {
  const { rows, revision, nowMs } = await call.scan<object>(toRows(id).both);
  return { record: rows.length === 0 ? undefined : toRecord(id.name, rows[0], rows[1]), revision, nowMs };
}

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

export function tooManyProducers(kind: string, where: string, max: number): HoldfastError {
  return new HoldfastError('HF_QUOTA_EXCEEDED', { detail: `a ${where} has at most ${max} ${kind}s` });
}
