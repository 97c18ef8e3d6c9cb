import type { Action } from '../api/action.ts';
import { type Resource, useResource } from '../api/resource.ts';

const POLL_MS = 1500;

/** A job in the response to `GET /v1/jobs`. */
export interface Job {
  readonly id: string;
  readonly kind: string;
  readonly target: string;
  readonly parameters: Readonly<Record<string, unknown>>;
  readonly state: 'waiting' | 'running' | 'done' | 'failed' | 'cancelled';
  readonly is_cancelled: boolean;
  readonly created_at: string;
  readonly owner: { readonly id: string; readonly tenant: string };
  readonly started_at?: string;
  readonly ended_at?: string;
  readonly progress?: { readonly done: number; readonly total?: number; readonly unit: string };
  /** Its other members depend on the kind. */
  readonly result?: { readonly rows?: unknown; readonly warnings?: readonly string[] } | null;
  readonly error?: { readonly code: string; readonly message: string };
}

export interface Schedule {
  readonly name: string;
  readonly kind: string;
  readonly parameters: Readonly<Record<string, unknown>>;
  readonly cron?: string;
  readonly time_zone?: string;
  readonly every_seconds?: number;
  readonly next_at: string;
  readonly last_at?: string;
  readonly owner: { readonly id: string };
  readonly failure?: string;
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

/** The latest jobs that the caller may see, the newest first. */
export function useJobs(): Resource<{ readonly jobs: readonly Job[] }> {
  return useResource('v1/jobs?limit=50', { pollMs: POLL_MS });
}

export function useSchedules(): Resource<{ readonly schedules: readonly Schedule[] }> {
  return useResource('v1/schedules', { pollMs: 4 * POLL_MS });
}

export function startJob(kind: string, parameters: unknown = {}): Action {
  return { method: 'POST', path: 'v1/jobs', body: { kind, parameters } };
}

export function isOpen({ state }: Job): boolean {
  return state === 'waiting' || state === 'running';
}
