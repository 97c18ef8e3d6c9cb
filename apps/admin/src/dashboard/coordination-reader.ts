import type { Caller } from '@holdfast/access';
import { companionName } from '@holdfast/catalog';
import type { DirectClient } from '@holdfast/client/direct';
import { listNames, type NamesRequest } from '@holdfast/coordination';
import type { KeyspaceId } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { LockFigures, NamedPage, QueueFigures } from './messages.ts';

/** Most names of one page. Each costs a further read. */
const NAMES_MAX = 50;
const LISTING_MS_MAX = 10_000;

export interface Selection extends Pick<NamesRequest, 'prefix' | 'after'> {
  readonly keyspace: string;
}

/** Lists the queues, locks and elections of a keyspace with their state, for callers that may read all of it. */
export class CoordinationReader {
  readonly #client: DirectClient;

  constructor(client: DirectClient) {
    this.#client = client;
  }

  /** @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`, `HF_FORBIDDEN` */
  queues(caller: Caller, selection: Selection): Promise<NamedPage<QueueFigures>> {
    return this.#list(caller, 'queues', selection, async (queue) => ({
      name: queue.name,
      ...(await this.#client.coordination.queueStats(queue, { tenant: caller.tenant })),
    }));
  }

  /** @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`, `HF_FORBIDDEN` */
  locks(caller: Caller, kind: 'locks' | 'elections', selection: Selection): Promise<NamedPage<LockFigures>> {
    const isElection = kind === 'elections';
    return this.#list(caller, kind, selection, async (lock) => ({
      name: lock.name,
      ...(await this.#client.coordination.inspectLock({ ...lock, isElection }, { tenant: caller.tenant })),
    }));
  }

  async #list<T>(
    caller: Caller,
    kind: NamesRequest['kind'],
    { keyspace: name, prefix, after }: Selection,
    inspect: (named: { readonly keyspace: string | KeyspaceId; readonly name: string }) => Promise<T>,
  ): Promise<NamedPage<T>> {
    // Before the lookup, so that the error does not tell whether the keyspace exists.
    caller.permitKeyspace('read', { name });
    const found = await this.#client.keyspaces.describe(name);
    if (found?.state !== 'active') throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
    // A grant can be for an earlier keyspace of this name.
    const keyspace = caller.permitKeyspace('read', { name, id: found.id });
    caller.noteAccess('read', name);
    const request = { companion: companionName(found), kind, prefix, after, limit: NAMES_MAX };
    const signal = AbortSignal.timeout(LISTING_MS_MAX);
    const { names, next } = await listNames(
      (scan) => this.#client.execute({ ...scan, tenant: caller.tenant }, signal),
      request,
    );
    return { items: await Promise.all(names.map((one) => inspect({ keyspace, name: one }))), next };
  }
}
