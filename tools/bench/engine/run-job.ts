import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Job, JobResult } from './job.ts';

const CHILD = join(import.meta.dirname, 'child.ts');

/** Runs a program to its end. @throws with its standard error output when it fails. */
export const run = (program: string, args: readonly string[]): Promise<{ stdout: string; stderr: string }> =>
  promisify(execFile)(program, args, { maxBuffer: Number.POSITIVE_INFINITY });

/** One measurement in a process of its own, so that no heap, cache or compiled code outlives it. */
export async function runJob(job: Job, nodeOptions: readonly string[] = []): Promise<JobResult> {
  const { stdout } = await run(process.execPath, [
    '--conditions=holdfast-source',
    '--no-warnings',
    ...nodeOptions,
    CHILD,
    JSON.stringify(job),
  ]);
  return JSON.parse(stdout.trim().split('\n').at(-1) ?? '') as JobResult;
}
