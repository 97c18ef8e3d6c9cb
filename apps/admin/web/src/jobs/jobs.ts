import type { JobJson, ScheduleJson } from '../../../src/jobs/http/job-schema.ts';
import type { Action } from '../api/action.ts';
import { type Resource, useResource } from '../api/resource.ts';

const POLL_MS = 1500;

/** A job in the response to `GET /v1/jobs`. */
export interface Job extends Omit<JobJson, 'result'> {
  /** Its other members depend on the kind. */
  readonly result?: JobResult | null;
}

interface JobResult {
  readonly rows?: unknown;
  readonly warnings?: readonly string[];
  /** This and the following members are those of a restore. */
  readonly backup?: { readonly id?: string };
  readonly changes?: { readonly added: number; readonly replaced: number; readonly removed: number };
  /** Of a dry run: what would change besides rows, as sentences. */
  readonly effects?: readonly string[];
  /** What does not work until an operator acts: the first of `attention_count` items. */
  readonly attention?: readonly { readonly problem: string; readonly command: string }[];
  readonly attention_count?: number;
}

export type Schedule = ScheduleJson;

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
