import { setTimeout as sleep } from 'node:timers/promises';
import type { RequestContext } from '../../core/exchange/request-context.ts';

/** How often a waiting request looks whether its caller has left, in milliseconds. */
const CHECK_MS = 100;

/**
 * Waits until the debts of the caller are paid. A request that waits gives up its slot of the admission queue.
 *
 * @throws HoldfastError when the exchange has ended.
 */
export async function awaitBudget(exchange: RequestContext): Promise<void> {
  exchange.throwIfEnded();
  for (let { debtMs } = exchange; debtMs > 0; { debtMs } = exchange) {
    exchange.releaseSlot?.();
    await sleep(Math.min(debtMs, CHECK_MS));
    exchange.throwIfEnded();
  }
}
