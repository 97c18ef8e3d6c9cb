import { readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { UsageError } from '../usage-error.ts';
import { checkSameKeyspace } from './same-keyspace.ts';

/** The progress of an import. */
interface Checkpoint {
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

/** Stores the progress of an import in `<file>.import` beside the input. */
export class ImportCheckpoint {
  readonly #path: string;
  readonly #head: Omit<Checkpoint, 'rows' | 'refused'>;

  constructor(file: string, keyspace: string, keyspaceId: number | undefined, reading: object = {}) {
    const { size, mtimeMs } = statSync(file);
    this.#path = `${file}.import`;
    this.#head = { keyspace, keyspaceId, bytes: size, modifiedMs: mtimeMs, reading: JSON.stringify(reading) };
  }

  /** The rows to skip. @throws UsageError when there is no checkpoint, or it is for another file or keyspace. */
  read(): Pick<Checkpoint, 'rows' | 'refused'> {
    let kept: Checkpoint;
    try {
      kept = JSON.parse(readFileSync(this.#path, 'utf8')) as Checkpoint;
    } catch (error) {
      throw new UsageError(`nothing to resume: ${error instanceof Error ? error.message : String(error)}`);
    }
    const { keyspace, bytes, modifiedMs } = this.#head;
    if (kept.bytes !== bytes || kept.modifiedMs !== modifiedMs) {
      throw new UsageError(
        'the file has changed since the import was interrupted: begin anew, without --resume',
      );
    }
    if (kept.keyspace !== keyspace) throw new UsageError(`the interrupted import was into ${kept.keyspace}`);
    const { reading = '{}' } = kept;
    if (reading !== this.#head.reading)
      throw new UsageError(`the interrupted import had the options ${reading}`);
    checkSameKeyspace(kept.keyspaceId, this.#head.keyspaceId);
    return kept;
  }

  write(rows: number, refused: number): void {
    writeFileSync(`${this.#path}.new`, JSON.stringify({ ...this.#head, rows, refused } satisfies Checkpoint));
    renameSync(`${this.#path}.new`, this.#path);
  }

  remove(): void {
    rmSync(this.#path, { force: true });
  }
}
