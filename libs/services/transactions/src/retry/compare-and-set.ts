import type { CallOptions, Transport } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { ConflictLoop, type Ending } from './conflict-loop.ts';

/** The result of an attempt that has changed nothing, because what it had read was out of date. */
export const CONFLICT: unique symbol = Symbol('conflict');

/**
 * Repeats a read and a conditional write until no other write has come between them.
 *
 * @param options no attempt begins after their deadline, which counts from now
 * @throws HoldfastError `HF_CONFLICT` at the deadline, `HF_CANCELLED`; what `attempt` throws
 */
export function compareAndSet<R>(
  { clock, random, deadlineMs }: Pick<Transport, 'clock' | 'random' | 'deadlineMs'>,
  options: CallOptions,
  attempt: () => Promise<R | typeof CONFLICT>,
): Promise<R> {
  const endMs = clock.monotonicMs() + (options.deadlineMs ?? deadlineMs);
  const budget = { getEndMs: () => endMs, signal: options.signal };
  return new ConflictLoop(clock, random).run(budget, async (): Promise<Ending<R>> => {
    const result = await attempt();
    return result === CONFLICT ? { conflict: {} } : { result };
  });
}

/**
 * Checks the condition of a change, within its {@link compareAndSet}.
 *
 * @param wanted undefined: there is no condition; 0: the subject must not exist
 * @throws HoldfastError `HF_PRECONDITION_FAILED`
 */
export function checkVersion(subject: string, wanted: number | undefined, present = 0): void {
  if (wanted === undefined || wanted === present) return;
  throw new HoldfastError('HF_PRECONDITION_FAILED', { detail: `${subject} has changed since it was read` });
}
