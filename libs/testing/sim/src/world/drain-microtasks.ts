import { setFlagsFromString } from 'node:v8';
import { runInThisContext } from 'node:vm';

/**
 * Runs all queued promise callbacks, including those they queue. Called between two events of the simulation, because
 * production code awaits its disk: virtual time must not advance while code runs.
 *
 * V8's own checkpoint takes nanoseconds, but works only outside of a promise callback and where the engine exposes it.
 * A turn of the host's event loop (`setImmediate`) has the same effect in about a microsecond. Both leave an empty
 * queue, so runs are identical. Only this file uses the host's loop.
 */
export type Drain = () => void;

let known: Drain | undefined;

/** V8's checkpoint, or undefined when it is not available. */
export function engineDrain(): Drain | undefined {
  // Flags belong to the process, so another thread may have changed them in between. The next call then succeeds.
  return (known ??= makeEngineDrain());
}

function makeEngineDrain(): Drain | undefined {
  try {
    setFlagsFromString('--allow-natives-syntax');
    const checkpoint = runInThisContext('() => %PerformMicrotaskCheckpoint()') as Drain;
    // Functions are compiled at their first call, so this must happen while the syntax is allowed.
    checkpoint();
    setFlagsFromString('--no-allow-natives-syntax');
    return checkpoint;
  } catch {
    return undefined;
  }
}

/** Calls `task` in a new turn of the host's event loop, after everything that is queued now. */
export function hop(task: () => void): void {
  setImmediate(task);
}
