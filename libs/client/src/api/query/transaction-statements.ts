import type { Clock, Revision } from '@holdfast/io';
import type { StatementRunner } from '@holdfast/query';
import type { RequestedStep } from '@holdfast/transport';
import type { Bounds } from '../interval.ts';
import type { StoredItem } from '../results.ts';
import type { Row as ScannedRow } from '../scan.ts';

/** See `createLocalRunner`. It is injected, so that a client can load the SQL engine on demand. */
export type CreateLocalRunner = (host: StatementHost) => StatementRunner;

/** What statements need of the attempt of a transaction. */
export interface StatementHost {
  readonly clock: Clock;
  readonly createRunner: CreateLocalRunner;
  /** The time for the next operation. @throws HoldfastError when the attempt has ended */
  deadlineMs(): number;
  /** That of the snapshot; undefined before the first read. */
  revision(): Promise<Revision> | undefined;
  /** The stored rows of a keyspace, without the own writes. The commit checks all that is read from them. */
  stored(keyspace: string): {
    get(key: Uint8Array): Promise<StoredItem<Uint8Array> | undefined>;
    scan(bounds: Bounds): AsyncIterable<ScannedRow<Uint8Array>>;
  };
  /** The pending writes. Each change of one replaces its object. */
  writes(): readonly RequestedStep[];
  write(step: RequestedStep): void;
}

/** Runs the statements of one attempt of a transaction in the client, one page at a time (ADR 0106). */
export class TransactionStatements {
  readonly #host: StatementHost;
  #last: Promise<unknown> = Promise.resolve();
  /** The number of pages that were requested and have not ended. */
  #pending = 0;
  /** The runners of writing statements that have not been started. */
  readonly #due = new Set<StatementRunner>();

  constructor(host: StatementHost) {
    this.#host = host;
  }

  /** Whether a statement is running, or one that writes has never been started. A commit would lack its writes. */
  get isUnfinished(): boolean {
    return this.#pending > 0 || this.#due.size > 0;
  }

  /** The transaction is unfinished until this runner has been used. */
  expect(runner: StatementRunner): void {
    this.#due.add(runner);
  }

  /** The runner for one query object. */
  createRunner(): StatementRunner {
    const local = this.#host.createRunner(this.#host);
    const runner: StatementRunner = {
      page: (request) => {
        this.#due.delete(runner);
        this.#pending++;
        const page = this.#last.then(() => local.page(request)).finally(() => this.#pending--);
        this.#last = page.catch(() => undefined);
        return page;
      },
    };
    return runner;
  }
}
