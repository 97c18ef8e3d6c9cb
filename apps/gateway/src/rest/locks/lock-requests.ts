import type { CoordinationExchange } from '../coordination/coordination-exchange.ts';
import type { Waits } from '../coordination/waits.ts';
import { acquireSchema, campaignSchema, observeSchema, releaseSchema, renewSchema } from './lock-schema.ts';

/** Executes the requests for locks, or those for elections, which are locks with names of their own. */
export class LockRequests {
  readonly #waits: Waits;
  readonly #isElection: boolean;

  constructor(waits: Waits, kind: 'locks' | 'elections') {
    this.#waits = waits;
    this.#isElection = kind === 'elections';
  }

  async inspect(exchange: CoordinationExchange): Promise<string> {
    const request = {
      ...exchange.target(),
      ...exchange.query(observeSchema),
      isElection: this.#isElection,
    };
    const state = await this.#waits.run(exchange, request.waitMs, (options) =>
      exchange.coordination.inspectLock(request, options),
    );
    exchange.context.spendReads(state.holders.length + state.waiting);
    return exchange.respond(state);
  }

  async act(exchange: CoordinationExchange): Promise<string> {
    const isElection = this.#isElection;
    const action = isElection
      ? exchange.action('campaign', 'renew', 'resign')
      : exchange.action('acquire', 'renew', 'release');
    const lock = { ...exchange.target(), isElection };
    switch (action) {
      case 'acquire':
      case 'campaign': {
        const request = {
          ...lock,
          ...(isElection ? exchange.body(campaignSchema) : exchange.body(acquireSchema)),
        };
        return exchange.respond(
          await this.#waits.run(exchange, request.waitMs, (options) =>
            exchange.coordination.acquire(request, options),
          ),
        );
      }
      case 'renew':
        return exchange.respond(
          await exchange.coordination.renewLock(
            { ...lock, ...exchange.body(renewSchema) },
            exchange.options(),
          ),
        );
      case 'release':
      case 'resign':
        return exchange.respond(
          await exchange.coordination.release(
            { ...lock, ...exchange.body(releaseSchema) },
            exchange.writeOptions(),
          ),
        );
    }
  }
}
