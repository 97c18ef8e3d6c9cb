import type { Call } from '../rows/call.ts';
import { wait } from '../rows/wait.ts';

/**
 * Lets the requests of one process join a lock one after the other. If the lock and its leases are in different ranges, each join
 * holds up the next one for several round trips. A burst would then wait inside the nodes, where it delays releases and uses up the
 * deadlines and leases of its own requests.
 */
export class JoinTurns {
  /** By lock: the functions that wake the waiting requests, while one request has its turn. */
  readonly #waiting = new Map<string, Set<() => void>>();

  /**
   * Runs `join` after those of earlier requests, or after `waitMs` at the latest.
   *
   * @param join gets a whole deadline if it had to wait
   */
  async take<R>(lock: string, waitMs: number, call: Call, join: (call: Call) => Promise<R>): Promise<R> {
    const earlier = this.#waiting.get(lock);
    const waiting = earlier ?? new Set();
    this.#waiting.set(lock, waiting);
    const turn = { isOwn: earlier === undefined };
    try {
      if (turn.isOwn) return await join(call);
      await wait(call.transport.clock, waitMs, call.options.signal, (wake) => {
        const begin = (): void => {
          turn.isOwn = true;
          wake();
        };
        waiting.add(begin);
        return () => waiting.delete(begin);
      });
      return await join(call.restart());
    } finally {
      const [next] = waiting;
      if (turn.isOwn && waiting.size === 0) this.#waiting.delete(lock);
      else if (turn.isOwn) next();
    }
  }
}
