import {
  Accounts,
  type AuditedWork,
  type Auditor,
  type Caller,
  CallerKeyspaces,
  describeRequest,
  getCaller,
  type Limits,
} from '@holdfast/access';
import type { DirectClient } from '@holdfast/client/direct';
import { type Clock, keyspaceId } from '@holdfast/io';
import { keyspaceNotFound } from '@holdfast/wire';
import type { FastifyRequest } from 'fastify';
import { CallerHandle } from './caller-handle.ts';

export interface CallerHandlesParts {
  readonly client: DirectClient;
  readonly accounts: Accounts;
  readonly clock: Clock;
  /** The limits for the jobs of a principal that has none of its own. */
  readonly jobLimits?: Limits;
  readonly auditor?: Auditor;
}

/** Creates the handles of requests and jobs. */
export class CallerHandles {
  readonly #parts: CallerHandlesParts;
  /** The jobs of a principal share a budget of their own, so that their debt does not keep it from watching or cancelling them. */
  readonly #jobAccounts: Pick<Accounts, 'getUsage' | 'getBudget' | 'monotonicMs'>;

  constructor(parts: CallerHandlesParts) {
    const budgets = new Accounts(parts.clock, parts.jobLimits);
    this.#parts = parts;
    this.#jobAccounts = {
      getUsage: (tenant) => parts.accounts.getUsage(tenant),
      monotonicMs: () => budgets.monotonicMs(),
      getBudget: (principal) => budgets.getBudget(principal),
    };
  }

  /** The present id of a keyspace that the caller can see. @throws HoldfastError `HF_KEYSPACE_NOT_FOUND` */
  async findKeyspaceId(caller: Caller, name: string): Promise<number> {
    const { id, state } = await new CallerKeyspaces(this.#parts, caller).describe(name);
    if (state !== 'active') throw keyspaceNotFound(name);
    return id;
  }

  forRequest(request: FastifyRequest): CallerHandle {
    return this.#open(getCaller(request), describeRequest(request), this.#parts.accounts);
  }

  /** @param keyspaceIds by their names, the keyspaces to which the job is bound */
  async forJob(
    owner: Caller,
    job: string,
    keyspaceIds: Readonly<Record<string, number>> = {},
  ): Promise<CallerHandle> {
    // A job can copy a keyspace in less time than a new audit setting takes to reach this process.
    await this.#parts.auditor?.readSettings();
    const ids = new Map(Object.entries(keyspaceIds).map(([name, id]) => [name, keyspaceId(id)]));
    return this.#open(owner.pinned(ids), { job }, this.#jobAccounts);
  }

  #open(
    given: Caller,
    work: AuditedWork,
    accounts: Pick<Accounts, 'getUsage' | 'getBudget' | 'monotonicMs'>,
  ): CallerHandle {
    const { client, clock, auditor } = this.#parts;
    const caller = auditor?.observe(given, () => work) ?? given;
    caller.countIn(accounts);
    return new CallerHandle(client, {
      caller,
      spendOperations(count) {
        // A job can outlast the day of its counters.
        caller.countIn(accounts);
        caller.budget?.spendOperations(clock.monotonicMs(), count);
      },
      noteRefusal: (error) => void auditor?.refused(work, caller, error),
    });
  }
}
