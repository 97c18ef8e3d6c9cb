import { type OpResult, readInterval } from '@holdfast/transport';
import { copyBytes, EMPTY_BYTES, utf8 } from '@holdfast/io';
import { hasCode, OpKind } from '@holdfast/wire';
import { readColumn, type StatementAccess } from './statement-rows.ts';

/** The extent of the keys that one transaction of a statement covers. */
export interface Batch {
  readonly first: Uint8Array | undefined;
  /** The first key after the batch; undefined at the end of the keyspace. */
  readonly end: Uint8Array | undefined;
  readonly keys: number;
}

/**
 * Divides the keys that the caller can read. A scan needs the right for its whole interval. A query leaves out the rows of others, but
 * cannot return keys that are not UTF-8, so it is the second choice. Such keys are in the batches all the same.
 */
export class BatchFinder {
  readonly #run: StatementAccess;
  #canScan = true;

  constructor(run: StatementAccess) {
    this.#run = run;
  }

  count(keyspace: string): Promise<number> {
    return this.#scanOrQuery(
      () => this.#countByScan(keyspace),
      async () => {
        const request = { text: `SELECT COUNT(*) AS n FROM "${keyspace}"`, parameters: [] };
        let count = 0;
        for await (const n of readColumn(this.#run, request, 'n')) count += Number(n);
        return count;
      },
    );
  }

  /** The interval from `start` that has so many keys at present. */
  async find(keyspace: string, start: Uint8Array, keys: number): Promise<Batch> {
    const found = await this.#scanOrQuery(
      () => this.#scan(keyspace, start, keys + 1),
      () => this.#query(keyspace, start, keys + 1),
    );
    return { first: found.at(0), end: found.at(keys), keys: Math.min(keys, found.length) };
  }

  async #scanOrQuery<R>(scan: () => Promise<R>, query: () => Promise<R>): Promise<R> {
    try {
      if (this.#canScan) return await scan();
    } catch (error) {
      if (!hasCode(error, 'HF_FORBIDDEN')) throw error;
      this.#canScan = false;
    }
    return query();
  }

  async #countByScan(keyspace: string): Promise<number> {
    let count = 0;
    for (let key: Uint8Array | undefined = EMPTY_BYTES; key !== undefined;) {
      this.#run.checkStop();
      const page: OpResult = await this.#run.client.execute({
        kind: OpKind.scan,
        keyspace,
        key,
        countOnly: true,
      });
      count += page.count;
      key = page.resumeKey && copyBytes(page.resumeKey);
    }
    return count;
  }

  async #scan(keyspace: string, start: Uint8Array, limit: number): Promise<readonly Uint8Array[]> {
    const found: Uint8Array[] = [];
    await readInterval(
      { start, end: EMPTY_BYTES, limit },
      (page) => this.#run.client.execute({ ...page, keyspace, keysOnly: true }),
      ({ key }) => found.push(copyBytes(key)),
    );
    return found;
  }

  async #query(keyspace: string, start: Uint8Array, limit: number): Promise<readonly Uint8Array[]> {
    // The bare name is refused if the schema declares such a field.
    const column = `"${keyspace}"._key`;
    const request = {
      text: `SELECT ${column} FROM "${keyspace}" WHERE ${column} IS NOT NULL ORDER BY ${column} LIMIT ${limit}`,
      parameters: [],
      transaction: { writes: [], readCommitted: true, interval: { start, end: EMPTY_BYTES } },
    };
    const found: Uint8Array[] = [];
    for await (const key of readColumn(this.#run, request, '_key')) found.push(utf8(String(key)));
    return found;
  }
}
