import {
  bindIndexes,
  bindSchemas,
  bindStatements,
  type Caller,
  CallerKeyspaces,
  type CallerWork,
  PER_OPERATION,
} from '@holdfast/access';
import { companionName } from '@holdfast/catalog';
import {
  type Client,
  type Indexes,
  type OpResult,
  type RequestedCheck,
  type ScanOperation,
  type Schemas,
  type StatementRunner,
} from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { listNames, type NamesRequest } from '@holdfast/coordination';
import { compareBytes, EMPTY_BYTES, keyspaceId, utf8 } from '@holdfast/io';
import { Checkpoint } from '@holdfast/transactions';
import { HoldfastError, keyspaceNotFound, OpKind } from '@holdfast/wire';
import type { Listed, NamedPage, QueueRates } from '../console/messages.ts';
import { listCoordinatedKeyspaces } from '../console/queue-monitor.ts';

const SYSTEM_KEYSPACE = keyspaceId(0);
/** A checkpoint outlasts its last batch by 90 days, and the record of a job its end by 30. */
const CHECKPOINT_TTL_MS = 90 * 86_400_000;
/** Most names of one page. Each costs a further read. */
const NAMES_MAX = 50;
/** Most keyspaces that one page searches. */
const KEYSPACES_MAX = 100;
const LISTING_MS_MAX = 10_000;
const ALL_KEYS = { start: EMPTY_BYTES, end: EMPTY_BYTES };

interface Selection extends Pick<NamesRequest, 'prefix' | 'after'> {
  readonly kind: NamesRequest['kind'] | 'feeds';
  readonly limit?: number;
}

/** What only administrators of the cluster can use. None of it returns values. */
export interface Maintenance extends Pick<DirectClient, 'replicas'> {
  readonly cluster: Pick<DirectClient['cluster'], 'members'>;
  readonly keyspaceAdmin: Pick<DirectClient['keyspaceAdmin'], 'listAll'>;
  readonly keyspaces: Pick<DirectClient['keyspaces'], 'deleted' | 'purge'>;
  readonly indexes: Pick<DirectClient['indexes'], 'settle'>;
}

/**
 * The cluster as the caller of a request or the owner of a job may use it, and the only way from a route or a job to data (ADR 0145).
 * Like the `CallerClient` of a gateway, whose parts it shares, it checks the grants, reports accesses to the audit log, and charges
 * the work to the caller. The errors are those of {@link Caller}.
 */
export class CallerHandle {
  readonly caller: Caller;
  readonly #client: DirectClient;
  readonly #work: CallerWork;

  constructor(client: DirectClient, work: CallerWork) {
    this.caller = work.caller;
    this.#client = client;
    this.#work = work;
  }

  get keyspaces(): Pick<CallerKeyspaces, 'describe'> {
    return new CallerKeyspaces({ client: this.#client }, this.caller);
  }

  get indexes(): Indexes {
    return bindIndexes(this.#client.indexes, this.caller);
  }

  get schemas(): Schemas {
    return bindSchemas({ client: this.#client }, this.caller);
  }

  get statements(): StatementRunner {
    const statements = bindStatements(this.#client.statements, this.#work, () => undefined);
    return {
      page: async (request) => {
        const page = await statements.page(request);
        this.#work.spendOperations(1 + page.rows.length / PER_OPERATION.returned);
        return page;
      },
    };
  }

  /** Does a step of the validations in progress, as gateways do by themselves. @returns whether work remains */
  async continueValidation(name: string, signal: AbortSignal): Promise<boolean> {
    this.caller.permitKeyspace('admin', { name });
    return this.#client.schemas.settle({ signal });
  }

  /** Charges stored rows that the nodes have read for the caller. */
  spendReads(count: number): void {
    this.#work.spendOperations(count / PER_OPERATION.read);
  }

  /** One page of a scan. */
  async execute(scan: ScanOperation): Promise<OpResult> {
    const result = await this.#client.execute(this.caller.permit({ ...scan }));
    this.#work.spendOperations(1);
    this.spendReads(result.reads ?? 0);
    return result;
  }

  /** A system record that a job writes in the same transactions as rows. Everything else in them needs the rights of the caller. */
  openCheckpoint<T>(job: string): Checkpoint<T> {
    const name = `job-checkpoint/${job}`;
    const isOwn = ({ keyspace, key }: Pick<RequestedCheck, 'keyspace' | 'key'>): boolean =>
      keyspace === SYSTEM_KEYSPACE && compareBytes(key, utf8(name)) === 0;
    const execute: Client['execute'] = async (operation) => {
      if (!isOwn(operation)) throw new HoldfastError('HF_FORBIDDEN');
      if (operation.kind !== OpKind.transaction) return this.#client.execute(operation);
      const { checks, success } = operation.transaction;
      const { transaction: rows } = this.caller.permit({
        kind: OpKind.transaction,
        keyspace: '',
        key: EMPTY_BYTES,
        transaction: {
          checks: checks.filter((check) => !isOwn(check)),
          success: success.filter((step) => !isOwn(step)),
          failure: [],
        },
      });
      const transaction = {
        checks: [...checks.filter(isOwn), ...rows.checks],
        success: [...success.filter(isOwn), ...rows.success],
        failure: [],
      };
      this.#work.spendOperations(rows.success.length);
      const result = await this.#client.execute({
        ...operation,
        transaction,
        tenant: this.caller.tenant,
        meter: this.caller,
      });
      if (result.succeeded)
        for (const { kind } of rows.success)
          this.caller.usage?.operation(kind === OpKind.delete ? kind : OpKind.put);
      return result;
    };
    return new Checkpoint({ execute }, SYSTEM_KEYSPACE, name, CHECKPOINT_TTL_MS);
  }

  /** The queues, locks, elections or feeds of a keyspace with their state, for callers that may read all of it. */
  async listCoordination(
    keyspaceName: string,
    { kind, limit = NAMES_MAX, ...selection }: Selection,
    findRates?: (keyspace: number, queue: string) => QueueRates | undefined,
  ): Promise<NamedPage<Listed>> {
    const { tenant } = this.caller;
    this.caller.permitInspection('read', keyspaceName);
    const found = await this.keyspaces.describe(keyspaceName);
    if (found.state !== 'active') throw keyspaceNotFound(keyspaceName);
    // A grant can be for an earlier keyspace of this name.
    const keyspace = this.caller.permitKeyspace('read', found);
    const { coordination } = this.#client;
    if (kind === 'feeds') {
      // All feeds of a keyspace fit into one page.
      const { feeds } = await coordination.listFeeds({ keyspace, ...selection }, { tenant });
      return { items: feeds.map((feed) => ({ ...feed, keyspace: keyspaceName })) };
    }
    const signal = AbortSignal.timeout(LISTING_MS_MAX);
    const { names, next } = await listNames((scan) => this.#client.execute({ ...scan, tenant }, signal), {
      ...selection,
      kind,
      companion: companionName(found),
      limit,
    });
    this.#work.spendOperations(names.length / PER_OPERATION.returned);
    const inspect = async (name: string): Promise<Listed> => ({
      keyspace: keyspaceName,
      name,
      ...(kind === 'queues' && findRates?.(found.id, name)),
      ...(await (kind === 'queues'
        ? coordination.queueStats({ keyspace, name }, { tenant })
        : coordination.inspectLock({ keyspace, name, isElection: kind === 'elections' }, { tenant }))),
    });
    return { items: await Promise.all(names.map(inspect)), next };
  }

  /** Likewise for all keyspaces that the caller may read. A position is the name of a keyspace, a slash, and the last name in it. */
  async listAllCoordination({ after = '', ...selection }: Selection): Promise<NamedPage<Listed>> {
    const [first = '', ...rest] = after.split('/');
    const names = (await listCoordinatedKeyspaces(this.#client))
      .filter((keyspace) => keyspace.name >= first && this.caller.mayRead(keyspace, ALL_KEYS))
      .map(({ name }) => name)
      .toSorted();
    const items: Listed[] = [];
    for (const [i, name] of names.entries()) {
      if (i === KEYSPACES_MAX || items.length >= NAMES_MAX) return { items, next: `${name}/` };
      const own = { after: (name === first && rest.join('/')) || undefined, limit: NAMES_MAX - items.length };
      const { items: more, next } = await this.listCoordination(name, { ...selection, ...own });
      items.push(...more);
      if (next !== undefined) return { items, next: `${name}/${next}` };
    }
    return { items };
  }

  /**
   * Checks and reports a read that does not consist of operations on keys, such as a backup.
   *
   * @param ids of its keyspaces. Default: all.
   */
  async permitBulkRead(ids?: readonly number[]): Promise<void> {
    this.caller.permitCluster('read');
    for (const { id, name } of await this.#client.keyspaces.list())
      if (ids?.includes(id) !== false) this.caller.noteAccess('read', name);
  }

  asAdministrator(): Maintenance {
    this.caller.permitCluster('admin');
    const { replicas, cluster, keyspaceAdmin, keyspaces, indexes } = this.#client;
    return { replicas, cluster, keyspaceAdmin, keyspaces, indexes };
  }
}
