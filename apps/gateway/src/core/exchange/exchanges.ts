import type { Accounts, Auditor, Authenticator, Caller } from '@holdfast/access';
import { TransientSet } from '@holdfast/io';
import { type Credential, toHoldfastError } from '@holdfast/http';
import type { HoldfastError } from '@holdfast/wire';
import type { ResponseWriter } from './response-writer.ts';
import { RequestContext } from './request-context.ts';
import { HeldBytes } from './held-bytes.ts';
import type { LongWork } from './long-work.ts';
import type { Services } from '../caller/services.ts';

/** Interval of the checks of long exchanges, in milliseconds. */
export const EXCHANGES_TICK_MS = 1000;

/** Whether a request asks for a grant, or renews or ends one: see `Budget`. */
export type RequestKind = 'grant' | 'other' | { readonly upkeep: number };

export interface ExchangesParts {
  readonly authenticator: Authenticator;
  /** Undefined = no limits and no accounting. */
  readonly accounts: Accounts | undefined;
  readonly longWork: LongWork;
  readonly services: Services;
  readonly auditor?: Auditor | undefined;
}

/**
 * The exchanges of a gateway in progress. A long response ends when its token expires or is revoked. While the store
 * cannot confirm the token, the response continues.
 */
export class Exchanges {
  readonly #authenticator: Authenticator;
  readonly #accounts: Accounts | undefined;
  readonly #longWork: LongWork;
  readonly #auditor: Auditor | undefined;
  readonly #services: Services;
  readonly #memory = new HeldBytes();
  readonly #open = new TransientSet<RequestContext>();

  constructor({ authenticator, accounts, longWork, auditor, services }: ExchangesParts) {
    this.#services = services;
    this.#auditor = auditor;
    this.#authenticator = authenticator;
    this.#accounts = accounts;
    this.#longWork = longWork;
  }

  /** Begins the exchange of an authenticated request. It lasts until {@link end}. */
  begin(caller: Caller, responseWriter: ResponseWriter): RequestContext {
    this.#longWork.arrived(caller.tenant);
    const auditor = this.#auditor;
    const exchange = new RequestContext(responseWriter, {
      caller: auditor?.observesData === true ? observe(auditor, caller, responseWriter) : caller,
      auditor,
      accounts: this.#accounts,
      memory: this.#memory,
      services: this.#services,
    });
    this.#open.add(exchange);
    return exchange;
  }

  /**
   * Counts the request of an exchange. The response gets the rest of the budget as `RateLimit` and `RateLimit-Policy`
   * (draft-ietf-httpapi-ratelimit-headers-10).
   *
   * @throws HoldfastError HF_QUOTA_EXCEEDED beyond the limits of the caller.
   */
  admit({ caller, responseWriter }: RequestContext, kind: RequestKind = 'other'): void {
    if (this.#accounts === undefined) return;
    caller.countIn(this.#accounts);
    const { budget, usage } = caller;
    if (budget === undefined) return;
    const nowMs = this.#accounts.monotonicMs();
    try {
      if (typeof kind === 'object') budget.admitUpkeep(nowMs, kind.upkeep);
      else if (kind === 'grant') budget.admitGrant(nowMs);
      else budget.admit(nowMs);
    } catch (error) {
      if (usage !== undefined) usage.limited++;
      throw error;
    } finally {
      if (budget.policy !== '') responseWriter.showLimits(budget.policy, budget.state(nowMs));
    }
  }

  end(exchange: RequestContext): void {
    if (this.#open.delete(exchange)) exchange.settle();
  }

  /** Call this every {@link EXCHANGES_TICK_MS}. */
  tick(): void {
    const refusals = new Map<Credential | undefined, Promise<HoldfastError | undefined>>();
    for (const exchange of this.#open) {
      const { isOver, authorization } = exchange.responseWriter;
      if (isOver) {
        // The connection has ended, for which there is no other event.
        this.end(exchange);
        continue;
      }
      if (!exchange.tick()) continue;
      let refusal = refusals.get(authorization);
      if (refusal === undefined) refusals.set(authorization, (refusal = this.#findRefusal(authorization)));
      void refusal.then((error) => {
        if (error === undefined) return;
        // The refusal of a response that has not begun is recorded with its problem document.
        if (exchange.responseWriter.hasBegun) exchange.noteRefusal(error);
        exchange.end(error);
      });
    }
  }

  async #findRefusal(authorization: Credential | undefined): Promise<HoldfastError | undefined> {
    try {
      await this.#authenticator.authenticate(authorization);
    } catch (thrown) {
      const error = toHoldfastError(thrown);
      if (error.code === 'HF_UNAUTHENTICATED') return error;
    }
    return undefined;
  }
}

/** A function of its own, so that `begin` allocates no closure while no keyspace is audited. */
function observe(auditor: Auditor, caller: Caller, responseWriter: ResponseWriter): Caller {
  return auditor.observe(caller, () => responseWriter.describe());
}
