import { Slots } from '@holdfast/io';
import type { Caller, SystemRecord, SystemRecords } from '@holdfast/access';
import { HoldfastError } from '@holdfast/wire';
import { checkQuota, PRINCIPAL_SCHEDULES_MAX } from '../job-quota.ts';
import { newJob } from '../record/job-changes.ts';
import { newJobId } from '../record/job-record.ts';
import { creation } from '../record/job-steps.ts';
import { afterRun, type ScheduleRecord, scheduleRecordSchema } from './schedule-record.ts';

const PREFIX = 'job-schedule/';
/** Maximum number of schedules of a cluster. */
const SCHEDULES_MAX = 1000;

interface StoredSchedule {
  readonly schedule: ScheduleRecord;
  readonly revision: number;
}

/** The schedules of the cluster: records of the system keyspace. */
export class ScheduleStore {
  readonly #records: SystemRecords;
  /** One addition at a time, so that each check of the quota sees the earlier ones of this process. */
  readonly #additions = new Slots(1);

  constructor(records: SystemRecords) {
    this.#records = records;
  }

  /** Sorted by name. */
  async list(): Promise<StoredSchedule[]> {
    return (await this.#records.list(PREFIX, undefined, SCHEDULES_MAX)).map(stored);
  }

  async find(name: string): Promise<ScheduleRecord | undefined> {
    const record = await this.#records.get(PREFIX + name);
    return record === undefined ? undefined : stored(record).schedule;
  }

  /** Creates or replaces the schedule. @throws HoldfastError HF_QUOTA_EXCEEDED when there are too many */
  put(schedule: ScheduleRecord, caller: Caller): Promise<void> {
    return this.#additions.run(() => this.#put(schedule, caller));
  }

  async #put(schedule: ScheduleRecord, caller: Caller): Promise<void> {
    const others = (await this.list()).filter((other) => other.schedule.name !== schedule.name);
    const creators = others.map((other) => other.schedule.createdBy);
    checkQuota(caller, creators, {
      what: 'schedules',
      clusterMax: SCHEDULES_MAX,
      principalMax: PRINCIPAL_SCHEDULES_MAX,
    });
    await this.#records.put(PREFIX + schedule.name, schedule);
  }

  /** Deletes the schedule, but not its jobs. @throws HoldfastError HF_NOT_FOUND */
  async delete(name: string): Promise<void> {
    const record = await this.#records.get(PREFIX + name);
    if (record === undefined) throw new HoldfastError('HF_NOT_FOUND');
    if (!(await this.deleteUnchanged(name, record.revision))) throw new HoldfastError('HF_CONFLICT');
  }

  /** Deletes the schedule if it still has this revision. */
  async deleteUnchanged(name: string, revision: number): Promise<boolean> {
    const key = PREFIX + name;
    return (
      (await this.#records.change({ checks: [{ key, expect: revision }], steps: [{ key }] })) !== undefined
    );
  }

  /**
   * Creates the job of a due schedule and sets the next time, atomically, so that only one process does it.
   *
   * @param target the target of the job
   * @param isBusy the last job of the schedule still waits or runs, so none is created
   */
  async run(
    { schedule, revision }: StoredSchedule,
    target: string,
    isBusy: boolean,
    nowMs: number,
  ): Promise<void> {
    const { name, kind, parameters, createdBy } = schedule;
    const key = PREFIX + name;
    const job = newJob(
      {
        id: newJobId(nowMs),
        kind,
        parameters,
        target,
        owner: { id: createdBy, tenant: createdBy },
        schedule: name,
      },
      nowMs,
    );
    const made = isBusy ? { checks: [], steps: [] } : creation(job);
    await this.#records.change({
      checks: [{ key, expect: revision }, ...made.checks],
      steps: [{ key, json: afterRun(schedule, isBusy ? undefined : job.id, nowMs) }, ...made.steps],
    });
  }
}

function stored({ key, json, revision }: SystemRecord): StoredSchedule {
  const { success, data, error } = scheduleRecordSchema.safeParse(json);
  if (!success)
    throw new HoldfastError('HF_CORRUPTION', { detail: `${key} is not a schedule`, cause: error });
  return { schedule: data, revision };
}
