import { JOBS_KEYSPACE, type Owner } from '@holdfast/catalog';
import type { Random } from '@holdfast/io';
import type { AbortSignalLike, Transport } from '@holdfast/transport';
import type { ReceivedMessage } from '../coordination.ts';
import { ATTEMPTS_MAX, MESSAGES_MAX } from '../limits.ts';
import type { Audit } from '../producers/producers.ts';
import { Queues } from '../queues/queues.ts';
import { Call } from '../rows/call.ts';
import { Directory, type InternalKeyspaces } from '../rows/directory.ts';
import type { ScheduleDefinition, ScheduleInfo } from './schedule-types.ts';
import { Schedules } from './schedules.ts';

const QUEUE = { keyspace: JOBS_KEYSPACE, name: 'jobs' };

/** The keyspace of jobs is its own companion. */
class JobDirectory extends Directory {
  override async companion(): Promise<string> {
    return JOBS_KEYSPACE;
  }
}

/**
 * The schedules of the admin app's jobs, and the queue with their occurrences (ADR 0146). They are ordinary ones in an internal
 * keyspace, which no method of `Coordination` can name. The first schedule creates it. No method checks rights.
 */
export class JobSchedules {
  readonly #transport: Transport;
  readonly #keyspaces: InternalKeyspaces;
  readonly #audit: Audit | undefined;
  readonly #queues: Queues;

  constructor(transport: Transport, keyspaces: InternalKeyspaces, random: Random, audit: Audit | undefined) {
    this.#transport = transport;
    this.#keyspaces = keyspaces;
    this.#audit = audit;
    this.#queues = new Queues(transport, new JobDirectory(keyspaces), random);
  }

  /** @param schedule its body is an object with the `kind` of the jobs */
  async put(
    name: string,
    schedule: Pick<ScheduleDefinition, 'cron' | 'timeZone' | 'body'>,
    owner: Owner,
    ifVersion?: number,
  ): Promise<ScheduleInfo> {
    const keyspace = await this.#keyspaces.openInternal(JOBS_KEYSPACE, {});
    const request = { ...schedule, keyspace, name, queue: QUEUE.name, maxAttempts: ATTEMPTS_MAX };
    return this.#schedules().put(request, new Call(this.#transport, { owner, ifVersion }));
  }

  async get(name: string): Promise<ScheduleInfo | undefined> {
    return (await this.#exists()) ? this.#schedules().get({ ...QUEUE, name }, this.#call()) : undefined;
  }

  async delete(name: string): Promise<void> {
    if (await this.#exists()) await this.#schedules().delete({ ...QUEUE, name }, this.#call());
  }

  /** All schedules of jobs, in the order of their names. */
  async list(): Promise<readonly ScheduleInfo[]> {
    const all: ScheduleInfo[] = [];
    if (!(await this.#exists())) return all;
    let after: string | undefined;
    do {
      const page = await this.#schedules().list({ keyspace: JOBS_KEYSPACE, after }, this.#call());
      all.push(...page.schedules);
      after = page.next;
    } while (after !== undefined);
    return all;
  }

  /** Waits for occurrences. Returns undefined at once if the cluster has never had a schedule of jobs. */
  async receive(waitMs: number, signal: AbortSignalLike): Promise<readonly ReceivedMessage[] | undefined> {
    if (!(await this.#keyspaces.isActive(JOBS_KEYSPACE, { signal }))) return undefined;
    const request = { ...QUEUE, maxMessages: MESSAGES_MAX, waitMs };
    return this.#queues.receive(request, new Call(this.#transport, { signal }));
  }

  acknowledge({ receipt }: ReceivedMessage): Promise<void> {
    return this.#queues.acknowledge({ ...QUEUE, receipt }, this.#call(), {});
  }

  close(error: Error): void {
    this.#queues.close(error);
  }

  /** With a new directory, because a restore can remove the registry that an older one remembers. */
  #schedules(): Schedules {
    return new Schedules(new JobDirectory(this.#keyspaces), this.#audit, (body) => ({
      kind: (JSON.parse(body) as { readonly kind: string }).kind,
    }));
  }

  #exists(): Promise<boolean> {
    return this.#keyspaces.isActive(JOBS_KEYSPACE, {});
  }

  #call(): Call {
    return new Call(this.#transport, {});
  }
}
