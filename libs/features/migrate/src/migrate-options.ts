import type { ApplyMigrationsOptions } from '@holdfast/client';
import type { Clock, Random } from '@holdfast/io';
import type { Migration } from './migration-files.ts';

/** The settings of a run, with its clock and its randomness. */
export interface MigrateOptions extends Omit<ApplyMigrationsOptions, 'keyspace'> {
  readonly keyspace: string;
  readonly clock: Clock;
  readonly random: Random;
  /** Awaited between two pieces of work, so that a caller stays within its rate limits. */
  readonly pace?: () => Promise<void>;
  /** Called for each migration that this call has completed itself, and not another run that it follows. */
  readonly onCompleted?: (migration: Migration) => void;
}
