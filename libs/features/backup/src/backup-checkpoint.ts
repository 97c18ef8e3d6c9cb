import { fromHex, type KeyspaceId, type NodeId, type RangeId, toHex } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { Section } from './cluster/exported.ts';
import type { Position } from './cluster/exported-block.ts';
import type { Manifest, PartRecord } from './format/manifest.ts';
import type { Json } from './task.ts';

/** The progress of a backup. */
export interface BackupCheckpoint {
  readonly backup: Pick<
    Manifest,
    'id' | 'createdAtMs' | 'revision' | 'after' | 'base' | 'cluster' | 'identity' | 'marker'
  >;
  /** Proves the key of the parts that are written; undefined without encryption. */
  readonly seal?: string | undefined;
  readonly sections: SectionState[];
}

export interface SectionState {
  readonly section: Section;
  readonly parts: PartRecord[];
  /** Start of the next part; undefined = start of the section. */
  next: Position | undefined;
  isDone: boolean;
}

/** Raised with the format of manifests too, so that no backup has parts of two formats. */
const VERSION = 2;

interface SectionJson {
  readonly keyspace?: number;
  readonly range?: number;
  readonly generation?: number;
  readonly readAt?: number | undefined;
  readonly start?: string;
  readonly end?: string;
  readonly isLeaderless?: boolean;
  readonly replicas?: readonly NodeId[];
  readonly parts: readonly PartRecord[];
  readonly next?: { readonly key: string; readonly below: number };
  readonly isDone: boolean;
}

interface CheckpointJson {
  readonly version: number;
  readonly backup: BackupCheckpoint['backup'];
  readonly seal?: string;
  readonly sections: readonly SectionJson[];
}

/** Keys are hexadecimal. */
export function encodeCheckpoint({ backup, seal, sections }: BackupCheckpoint): Json {
  const json: CheckpointJson = {
    version: VERSION,
    backup,
    ...(seal !== undefined && { seal }),
    sections: sections.map(({ section, parts, next, isDone }) => ({
      ...('range' in section
        ? section
        : { ...section, start: toHex(section.start), end: toHex(section.end) }),
      parts,
      ...(next && { next: { key: toHex(next.key), below: next.below } }),
      isDone,
    })),
  };
  return JSON.parse(JSON.stringify(json)) as Json;
}

/** @throws HoldfastError for a checkpoint of another release */
export function decodeCheckpoint(checkpoint: Json): BackupCheckpoint {
  const json = checkpoint as unknown as CheckpointJson;
  if (json.version !== VERSION) {
    throw new HoldfastError('HF_UNSUPPORTED', { detail: 'the checkpoint was written by another release' });
  }
  return {
    backup: { ...json.backup, base: json.backup.base },
    seal: json.seal,
    sections: json.sections.map(
      ({
        keyspace,
        range,
        generation = 0,
        readAt,
        start = '',
        end = '',
        isLeaderless,
        replicas,
        parts,
        next,
        isDone,
      }) => ({
        section:
          range === undefined
            ? {
                keyspace: keyspace as KeyspaceId,
                start: fromHex(start),
                end: fromHex(end),
                isLeaderless,
                replicas,
              }
            : { range: range as RangeId, generation, readAt },
        parts: [...parts],
        next: next && { key: fromHex(next.key), below: next.below },
        isDone,
      }),
    ),
  };
}
