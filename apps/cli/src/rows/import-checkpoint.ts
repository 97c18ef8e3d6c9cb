import { hash, randomUUID } from 'node:crypto';
import { readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { IDEMPOTENCY_WINDOW_MS } from '@holdfast/client';
import type { Column } from '@holdfast/import';
import { quoteForShell } from '@holdfast/io';
import { UsageError } from '../usage-error.ts';
import type { ImportJournal } from './import-rows.ts';
import { checkSameKeyspace } from './same-keyspace.ts';

/** How long an import relies on its idempotency keys, in milliseconds. The last hour is left for the resumed run. */
const KEYS_TRUSTED_MS = IDEMPOTENCY_WINDOW_MS - 60 * 60 * 1000;

/** The members of {@link Checkpoint.reading} that are not named like their options. */
const OPTION_NAMES: Partial<Record<string, string>> = { isMongoDb: '--format mongodb', nullMarker: '--null' };

/** Where an import writes. */
interface ImportTarget {
  readonly keyspace: string;
  readonly keyspaceId: number | undefined;
  /** `ClientStore.keyScope`, and what else the idempotency keys of batches depend on. */
  readonly keyScope: string;
}

/** Rows that were sent, and whose outcomes are not recorded. */
interface Unconfirmed {
  /** The number of the last one. */
  readonly rows: number;
  /** When the first one was sent, in milliseconds since 1970. */
  readonly sinceMs: number;
}

/** The progress of an import. */
interface Checkpoint {
  /** The random part of the idempotency keys. */
  readonly id?: string;
  /** A digest of the id and the scope of the keys. */
  readonly scope: string;
  /** The beginning of generated keys. */
  readonly keyPrefix?: string | undefined;
  /** Rows are counted in the order of their keys, and not in that of the file. */
  readonly isSorted?: boolean;
  readonly unconfirmed?: Unconfirmed | undefined;
  readonly keyspace: string;
  readonly keyspaceId: number | undefined;
  /** Number of rows from the beginning of the file that are all written or reported. */
  readonly rows: number;
  /** Number of rows that were rejected so far. */
  readonly refused: number;
  /** Length of the file, to detect another one. */
  readonly bytes: number;
  readonly modifiedMs: number;
  /** The options that turn records into rows, as JSON. */
  readonly reading?: string;
}

/**
 * Stores the progress of an import in `<file>.import` beside the input. Each batch has an idempotency key, so a resumed import
 * can send the unconfirmed rows again, and the cluster applies only those that it has not seen.
 */
export class ImportCheckpoint implements ImportJournal {
  /** The beginning of generated keys. A resumed import has that of its first run. */
  keyPrefix: string | undefined;
  /** A resumed import has the order of its first run. */
  isSorted = false;
  readonly #path: string;
  readonly #head: Pick<Checkpoint, 'keyspace' | 'keyspaceId' | 'bytes' | 'modifiedMs' | 'reading'>;
  readonly #keyScope: string;
  #id: string = randomUUID();
  #hasKeys = true;
  #progress = { rows: 0, refused: 0 };
  /** One for each batch in progress, and one for an earlier run; the oldest is first. */
  #unconfirmed: Unconfirmed[] = [];
  /** The last row that an earlier run may have written, and that must not be written again; 0 = none. */
  #protectedRows = 0;

  constructor(file: string, { keyspace, keyspaceId, keyScope }: ImportTarget, reading: object = {}) {
    const { size, mtimeMs } = statSync(file);
    this.#path = `${file}.import`;
    this.#keyScope = keyScope;
    this.#head = { keyspace, keyspaceId, bytes: size, modifiedMs: mtimeMs, reading: JSON.stringify(reading) };
  }

  /**
   * Continues the recorded import, and returns the rows to skip.
   *
   * @param mayRewrite whether unconfirmed rows may be applied twice
   * @throws UsageError when there is no checkpoint, it is for another file or keyspace, or a row could be applied twice
   */
  resume(mayRewrite: boolean): Pick<Checkpoint, 'rows' | 'refused'> {
    const { id = this.#id, scope, rows, refused, unconfirmed, keyPrefix, isSorted = false } = this.#read();
    this.keyPrefix = keyPrefix;
    this.isSorted = isSorted;
    this.#id = id;
    this.#progress = { rows, refused };
    if (unconfirmed === undefined || mayRewrite) return this.#progress;
    this.#unconfirmed = [unconfirmed];
    this.#protectedRows = unconfirmed.rows;
    if (scope !== this.#digestScope())
      this.#refuseRewrite('they were sent with another token, kind of address or --rate');
    if (Date.now() - unconfirmed.sinceMs > KEYS_TRUSTED_MS)
      this.#refuseRewrite('their idempotency keys are too old');
    return this.#progress;
  }

  idempotencyKey(...rows: readonly number[]): string | undefined {
    return this.#hasKeys ? `import-${this.#id}-${rows.join('-')}` : undefined;
  }

  giveUpKeys(): void {
    this.#refuseRewrite('a leaderless keyspace has no idempotency keys');
    this.#hasKeys = false;
  }

  sending(rows: number): void {
    this.#unconfirmed.push({ rows, sinceMs: Date.now() });
    this.write();
  }

  writtenAtMost(rows: number): void {
    const last = Math.max(rows, this.#protectedRows);
    this.#unconfirmed = this.#unconfirmed
      .map((sent) => ({ ...sent, rows: Math.min(sent.rows, last) }))
      .filter((sent) => sent.rows > this.#progress.rows);
  }

  /** All rows up to this number are written or reported. The next {@link write} stores that. */
  settle(rows: number, refused: number): void {
    this.#progress = { rows, refused };
    this.#unconfirmed = this.#unconfirmed.filter((sent) => sent.rows > rows);
  }

  write(): void {
    const oldest = this.#unconfirmed.at(0);
    const checkpoint: Checkpoint = {
      ...this.#head,
      ...this.#progress,
      id: this.#id,
      keyPrefix: this.keyPrefix,
      isSorted: this.isSorted,
      scope: this.#digestScope(),
      unconfirmed: oldest && { ...oldest, rows: Math.max(...this.#unconfirmed.map(({ rows }) => rows)) },
    };
    writeFileSync(`${this.#path}.new`, JSON.stringify(checkpoint));
    renameSync(`${this.#path}.new`, this.#path);
  }

  remove(): void {
    rmSync(this.#path, { force: true });
  }

  /** The scope contains a token, which must not be stored. */
  #digestScope(): string {
    return hash('sha256', `${this.#id}\n${this.#keyScope}`, 'base64url');
  }

  /** @throws UsageError while rows of an earlier run are unconfirmed */
  #refuseRewrite(reason: string): void {
    const first = this.#progress.rows + 1;
    if (first > this.#protectedRows) return;
    throw new UsageError(
      `rows ${first} to ${this.#protectedRows} may have been written, and the cluster cannot tell, because ${reason}; ` +
        '--rewrite writes them again, over any changes that were made since',
    );
  }

  #read(): Checkpoint {
    let kept: Checkpoint;
    try {
      kept = JSON.parse(readFileSync(this.#path, 'utf8')) as Checkpoint;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      const reason = `${this.#path} does not exist, so the import has finished or has written nothing; run it without --resume`;
      throw new UsageError(`nothing to resume: ${code === 'ENOENT' ? reason : message}`);
    }
    const { keyspace, bytes, modifiedMs } = this.#head;
    if (kept.bytes !== bytes || kept.modifiedMs !== modifiedMs) {
      throw new UsageError(
        'the file has changed since the import was interrupted: begin anew, without --resume',
      );
    }
    if (kept.keyspace !== keyspace) throw new UsageError(`the interrupted import was into ${kept.keyspace}`);
    const [before, now] = [listOptions(kept.reading), listOptions(this.#head.reading)];
    const differences = [...new Set([...before.keys(), ...now.keys()])]
      .filter((name) => before.get(name) !== now.get(name))
      .map((name) => before.get(name) ?? `no ${name}`);
    if ((kept.reading ?? '{}') !== this.#head.reading) {
      const cause = differences.join(' and ') || 'another --type, --strings or schema';
      throw new UsageError(
        `the interrupted import had ${cause}: use its options, or begin anew without --resume`,
      );
    }
    checkSameKeyspace(kept.keyspaceId, this.#head.keyspaceId);
    return kept;
  }
}

/** The options of {@link Checkpoint.reading} as they are typed, by their names. */
function listOptions(reading = '{}'): ReadonlyMap<string, string> {
  const { columns = [], ...members } = JSON.parse(reading) as { readonly columns?: readonly Column[] };
  const options = new Map<string, string>();
  for (const [member, value] of Object.entries<true | number | string | readonly string[]>(members)) {
    const name = OPTION_NAMES[member] ?? `--${member.replace(/[A-Z]/, '-$&').toLowerCase()}`;
    const values = member === 'nullMarker' ? [value].flat() : [value];
    options.set(
      name,
      values.map((one) => (one === true ? name : `${name} ${quoteForShell(String(one))}`)).join(' '),
    );
  }
  for (const { name, type } of columns)
    options.set(`--type for ${JSON.stringify(name)}`, `--type ${quoteForShell(`${name}=${type}`)}`);
  return options;
}
