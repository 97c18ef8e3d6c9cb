import { computed, effect, signal } from '@preact/signals';
import { request } from '../api/request.ts';

const POLL_MS = 2000;
const JOBS_SHOWN = 50;

/** A job in the response to `GET /v1/jobs`. */
export interface Job {
  readonly id: string;
  readonly kind: string;
  readonly target: string;
  readonly state: 'waiting' | 'running' | 'done' | 'failed' | 'cancelled';
  readonly is_cancelled: boolean;
  readonly created_at: string;
  readonly started_at?: string;
  readonly ended_at?: string;
  readonly progress?: { readonly done: number; readonly total?: number; readonly unit: string };
  readonly error?: { readonly code: string; readonly message: string };
}

export interface Backup {
  readonly id: string;
  readonly created_at: string;
  /** For an increment: the backup that it is based on. */
  readonly base?: string;
  readonly rows: number;
  readonly bytes: number;
  readonly stored_bytes: number;
  readonly encrypted: boolean;
}

/** The last backup that was restored successfully. */
export interface ProvenBackup {
  readonly backup: string;
  readonly proven_at: string;
  readonly bytes: number;
  readonly restore_seconds: number;
}

export interface Schedule {
  readonly name: string;
  readonly kind: string;
  readonly cron?: string;
  readonly every_seconds?: number;
  readonly next_at: string;
}

export interface ParametersSchema {
  readonly properties?: Readonly<Record<string, { readonly type?: string }>>;
  readonly required?: readonly string[];
}

export interface JobKind {
  readonly name: string;
  readonly description: string;
  /** JSON Schema. */
  readonly parameters: ParametersSchema;
}

export const jobs = signal<readonly Job[]>([]);
export const schedules = signal<readonly Schedule[]>([]);
export const kinds = signal<readonly JobKind[]>([]);
export const backups = signal<readonly Backup[]>([]);
/** Manifests that cannot be read, and why. */
export const damagedBackups = signal<readonly string[]>([]);
export const lastProven = signal<ProvenBackup | undefined>(undefined);
/** The reason for missing data. */
export const jobsProblem = signal('');
export const backupsProblem = signal('');
const refreshes = signal(0);

async function read<T>(path: string): Promise<T> {
  return (await (await request(path)).json()) as T;
}

async function readJobs(): Promise<void> {
  const [list, plans] = await Promise.all([
    read<{ jobs: readonly Job[] }>(`v1/jobs?limit=${JOBS_SHOWN}`),
    read<{ schedules: readonly Schedule[] }>('v1/schedules'),
  ]);
  jobs.value = list.jobs;
  schedules.value = plans.schedules;
}

async function readBackups(): Promise<void> {
  const response = await read<{
    backups: readonly Backup[];
    damaged?: readonly string[];
    last_proven?: ProvenBackup;
  }>('v1/backups');
  backups.value = response.backups;
  damagedBackups.value = response.damaged ?? [];
  lastProven.value = response.last_proven;
}

function describeError(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The list of backups can be slow, so it is loaded only when a job may have created one. */
const finished = computed(() =>
  jobs.value
    .filter(({ kind, state }) => kind.startsWith('backup') && state === 'done')
    .map(({ id }) => id)
    .join(),
);

/** Updates all data above until the returned function is called. */
export function followJobs(): () => void {
  read<{ kinds: readonly JobKind[] }>('v1/job-kinds')
    .then((response) => (kinds.value = response.kinds))
    .catch(() => undefined);
  const timer = setInterval(() => refreshes.value++, POLL_MS);
  const stopJobs = effect(() => {
    void refreshes.value;
    readJobs().then(
      () => (jobsProblem.value = ''),
      (error: unknown) => (jobsProblem.value = describeError(error)),
    );
  });
  const stopBackups = effect(() => {
    void finished.value;
    readBackups().then(
      () => (backupsProblem.value = ''),
      (error: unknown) => (backupsProblem.value = describeError(error)),
    );
  });
  return () => {
    clearInterval(timer);
    stopJobs();
    stopBackups();
  };
}

/** Starts a job, or an action on one. @returns the error message; empty on success */
export async function send(path: string, body?: object): Promise<string> {
  try {
    const content =
      body === undefined
        ? {}
        : { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    await request(path, { method: 'POST', ...content });
    return '';
  } catch (error) {
    return describeError(error);
  } finally {
    refreshes.value++;
  }
}
