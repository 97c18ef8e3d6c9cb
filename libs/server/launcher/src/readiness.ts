import { UnrecoverableError } from './deadline.ts';

const ANSWER_MS_MAX = 2000;

/** A node runs, but cannot apply the log of a range. Waiting does not help, unless a healthy replica replaces its own. */
export class StoppedRangesError extends UnrecoverableError {}

/** Asks a process for `/readyz`. @throws StoppedRangesError; Error with the reason why it is not ready yet */
export async function requireReady(name: string, url: string): Promise<true> {
  const response = await fetch(`${url}/readyz`, { signal: AbortSignal.timeout(ANSWER_MS_MAX) });
  // A data node gives a `reason`, and a gateway a problem document.
  const body = (await response.json()) as { reason?: string; detail?: string; stopped?: readonly number[] };
  if (response.ok) return true;
  const reason = body.reason ?? body.detail ?? `status ${response.status}`;
  throw body.stopped?.length ? new StoppedRangesError(`${name}: ${reason}`) : new Error(reason);
}
