import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import type { ClientStore } from '../store/client-store.ts';
import { UsageError } from '../usage-error.ts';
import type { ExportTail } from './export-tail.ts';
import { checkSameKeyspace } from './same-keyspace.ts';

/** Records in `<file>.export` which rows an unfinished export reads, so that `--resume` cannot append others. */
export class ExportSource {
  readonly #file: string;
  readonly #path: string;
  readonly #keyspace: string;
  readonly #keyspaceId: number | undefined;
  readonly #prefix: string;

  constructor(file: string, keyspace: string, keyspaceId: number | undefined, prefix = '') {
    this.#keyspaceId = keyspaceId;
    this.#file = file;
    this.#path = `${file}.export`;
    this.#keyspace = keyspace;
    this.#prefix = prefix;
  }

  /**
   * Checks that the file is an export of these rows. Without a record, as after a copy of the file, its last key must be one of them.
   * @throws UsageError
   */
  async check({ key }: ExportTail, store: ClientStore): Promise<void> {
    if (existsSync(this.#path)) {
      const { keyspaceId, ...rows } = JSON.parse(readFileSync(this.#path, 'utf8')) as {
        readonly keyspaceId?: number;
      };
      const recorded = JSON.stringify(rows);
      if (recorded !== this.#record()) throw new UsageError(`the interrupted export was of ${recorded}`);
      checkSameKeyspace(keyspaceId, this.#keyspaceId);
      return;
    }
    if (statSync(this.#file).size === 0) return;
    const prefix = Buffer.from(this.#prefix);
    if (key?.subarray(0, prefix.length).equals(prefix) === true) {
      const rows = store.scan(this.#keyspace, { start: key, end: Buffer.concat([key, Buffer.of(0)]) });
      for await (const row of rows) if (row.key.equals(key)) return;
    }
    throw new UsageError(`${this.#file} does not end with a row of ${this.#record()}: export to a new file`);
  }

  write(): void {
    writeFileSync(this.#path, this.#record(this.#keyspaceId));
  }

  remove(): void {
    rmSync(this.#path, { force: true });
  }

  #record(keyspaceId?: number): string {
    return JSON.stringify({ keyspace: this.#keyspace, prefix: this.#prefix, keyspaceId });
  }
}
