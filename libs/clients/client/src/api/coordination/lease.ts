import type { LeaseInfo } from '@holdfast/coordination';
import type { CallOptions } from '@holdfast/transport';
import { hasCode, HoldfastError } from '@holdfast/wire';
import { LEASE } from '../arguments/generated/signatures.ts';
import { checkMethods } from '../arguments/signature.ts';
import { KeepAlive } from './keep-alive.ts';
import { type Session, type Signal } from './session.ts';

/**
 * A lease that renews itself. Keys that are written with `{ lease }` disappear at one revision when it ends: when it is revoked, or
 * one time to live after its last renewal.
 *
 * ```ts
 * await using lease = await db.lease({ ttlMs: 10_000 });
 * await services.set('api/10.0.0.7', { port: 8080 }, { lease });
 * ```
 */
export class Lease implements AsyncDisposable {
  static {
    checkMethods(this.prototype, LEASE);
  }

  readonly id: number;
  readonly ttlMs: number;
  readonly #session: Session;
  readonly #keepAlive: KeepAlive;

  /** @internal */
  constructor(session: Session, id: number, ttlMs: number, sentMs: number) {
    this.id = id;
    this.ttlMs = ttlMs;
    this.#session = session;
    this.#keepAlive = new KeepAlive(session, {
      of: { kind: 'lease', id },
      ttlMs,
      endsAtMs: sentMs + ttlMs,
      code: 'HF_LEASE_NOT_FOUND',
      renew: (options) => session.coordination.renewLease(id, options),
    });
  }

  /**
   * Aborted before the lease can expire, even if the cluster is unreachable; it is not renewed after that. If someone else revokes
   * the lease, the next renewal notices it.
   */
  get signal(): Signal {
    return this.#keepAlive.signal;
  }

  /** Its keys and locks. @throws HoldfastError `HF_LEASE_NOT_FOUND` */
  inspect(options: CallOptions = {}): Promise<LeaseInfo> {
    return this.#session.coordination.inspectLease(this.id, options);
  }

  /** Deletes its keys and releases its locks. It is not renewed any more, so it also ends if this call fails. */
  async revoke(options: CallOptions = {}): Promise<void> {
    this.#keepAlive.stop(new HoldfastError('HF_LEASE_NOT_FOUND', { detail: 'the lease was revoked' }));
    try {
      await this.#session.coordination.revokeLease(this.id, options);
    } catch (error) {
      if (!hasCode(error, 'HF_LEASE_NOT_FOUND')) throw error;
    }
  }

  /** Like {@link revoke}, but does not fail. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.revoke().catch(() => undefined);
  }
}

export async function grantLease(session: Session, ttlMs: number, options: CallOptions): Promise<Lease> {
  const sentMs = session.clock.monotonicMs();
  const { id } = await session.coordination.grantLease(ttlMs, options);
  return new Lease(session, id, ttlMs, sentMs);
}
