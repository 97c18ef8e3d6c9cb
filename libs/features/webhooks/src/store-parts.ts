import type { CallOptions } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import type { Clock, Random } from '@holdfast/io';

/** What a `WebhookStore` needs from its process. */
export interface WebhookStoreParts {
  readonly records: RecordStore;
  readonly keyspaces: Pick<DirectClient['keyspaceAdmin'], 'describe' | 'openCompanion'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly wrappingKeys: SecretWrapper;
}

interface StoredRecord {
  readonly key: string;
  readonly json: unknown;
  readonly revision: number;
}

/** The JSON records of the system keyspace, as `SystemRecords` of `@holdfast/access` provides them. Failures are `HoldfastError`s. */
export interface RecordStore {
  /** A strong read. */
  get(key: string, deadlineMs?: number): Promise<StoredRecord | undefined>;
  /** An eventual read. */
  peek(key: string): Promise<StoredRecord | undefined>;
  list(
    prefix: string,
    after: string | undefined,
    limit: number,
    options: CallOptions,
  ): Promise<readonly StoredRecord[]>;
  /** A transaction, in which a step without `json` deletes its record. @returns its revision, or undefined if a check has failed */
  change(
    change: {
      readonly checks: readonly { readonly key: string; readonly expect: number | 'absent' }[];
      readonly steps: readonly { readonly key: string; readonly json?: unknown }[];
    },
    deadlineMs?: number,
  ): Promise<number | undefined>;
}

/** Encrypts stored secrets and binds each to its `context`, as `WrappingKeys` of `@holdfast/access` does. */
export interface SecretWrapper {
  wrap(secret: string, context: string): string;
  /** Returns undefined if the key is missing. */
  unwrap(wrapped: string, context: string): string | undefined;
  /** Returns the secret under the active key, or `wrapped` itself if it is current or unreadable. */
  rewrap(wrapped: string, context: string): string;
}
