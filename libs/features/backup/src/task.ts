import type { AbortSignalLike } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import type { Clock, Random } from '@holdfast/io';
import type { BackupInfo } from './backup-info.ts';
import type { BackupCipher, BackupCodec } from './codec.ts';
import type { ObjectStore } from './objects/object-store.ts';

/** The environment of backups. On Node.js, it is created by `backupWorld` of `@holdfast/backup/node`. */
export interface BackupWorld {
  /** Connected to the nodes directly, because a gateway does not return rows in their storage format. */
  readonly client: DirectClient;
  readonly objects: ObjectStore;
  readonly clock: Clock;
  readonly random: Random;
  readonly codec: BackupCodec;
  /** For encrypted backups. */
  readonly cipher?: BackupCipher | undefined;
}

/** Plain JSON, which can be stored anywhere. */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [name: string]: Json };

/** The progress of a task. It only grows, and restarts in another phase. */
export interface Progress {
  readonly phase: 'reading' | 'checking' | 'writing' | 'comparing';
  readonly rows: number;
  /** Size of keys and values, uncompressed. */
  readonly bytes: number;
  /** Total of `bytes`; 0 = unknown. */
  readonly totalBytes: number;
}

/** The backup that a task reads. */
export interface ChosenBackup {
  readonly backup: BackupInfo;
  /** The revision whose state is read. */
  readonly revision: number;
}

/** The common options of long tasks. */
export interface TaskOptions {
  /** Aborts the task: it rejects with `HF_CANCELLED` and can be continued from its last checkpoint. */
  readonly signal?: AbortSignalLike | undefined;
  readonly onProgress?: ((progress: Progress) => void) | undefined;
  /** Receives a sentence about something that the operator should know, but that does not stop the task. */
  readonly onWarning?: ((warning: string) => void) | undefined;
  /**
   * Called and awaited whenever another process could continue the task from here. Store the checkpoint before it
   * resolves, so that it survives the process.
   */
  readonly onCheckpoint?: ((checkpoint: Json) => void | Promise<void>) | undefined;
  /** The last checkpoint of an interrupted task with the same other options. */
  readonly checkpoint?: Json | undefined;
}
