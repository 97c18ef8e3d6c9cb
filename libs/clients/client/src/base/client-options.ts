import type { AuditOrigin } from '@holdfast/audit';
import type { Address, Clock, Kernels, Network, Random } from '@holdfast/io';
import type { OperationTrace } from '@holdfast/transport';
import type { Traceparent } from './caller-trace.ts';
import type { ClientObserver } from './observer.ts';

/** The options of a client that is connected to the nodes. */
export interface ClientOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  /** Nodes to contact first, `host:port`. At least one; one that responds is sufficient. */
  readonly seeds: readonly Address[];
  /** 32 hexadecimal digits. Without it, the client accepts the first cluster that responds, and no other one later. */
  readonly clusterId?: string | undefined;
  /** Bearer token, if the nodes require one. */
  readonly token?: string | undefined;
  /** In place of `token`, for one that is rotated: called for every new connection to a node. */
  readonly currentToken?: (() => string) | undefined;
  /** Default deadline of operations in milliseconds, from when they are sent. Default: DEADLINE_MS_DEFAULT (5 s). */
  readonly deadlineMs?: number | undefined;
  /** Faster checksums, if the platform has them. */
  readonly kernels?: Kernels | undefined;
  readonly observer?: ClientObserver | undefined;
  /**
   * Called for each operation without a trace of its own, in the context of its caller, so that an `AsyncLocalStorage`
   * can find the trace.
   */
  readonly trace?: (() => OperationTrace | undefined) | undefined;
  /**
   * Called for each operation, in the context of its caller. The work of the cluster becomes a part of the trace that it
   * names, if that is sampled.
   */
  readonly traceparent?: Traceparent | undefined;
  /** Name and version of the application, for the logs of the nodes. */
  readonly agent?: string | undefined;
  /**
   * Names the author of an administrative change for the audit log of the cluster. It is called in the context of the caller.
   * `connect` and `open` default to an actor of the type `client` with the `agent`. Otherwise, changes are not recorded without it.
   */
  readonly auditOrigin?: (() => AuditOrigin) | undefined;
  /** The zone in which this client runs. Weak reads and leaderless requests prefer a replica whose node has the same `HOLDFAST_ZONE`. */
  readonly zone?: string | undefined;
  /** Whether slow weak reads are also sent to a second replica. Default true. */
  readonly hedging?: boolean | undefined;
  /**
   * Makes every write idempotent. After a lost response the client can then repeat the write instead of reporting `unknown`,
   * and it is applied once. Puts, deletions and increments are numbered in a session, which costs little. Any other write, and
   * one whose deadline is longer than two minutes, costs a record of its own. Default true for `connect` and `open`, otherwise
   * false; always on over a gateway, because proxies repeat requests.
   */
  readonly exactlyOnce?: boolean | undefined;
  /**
   * For clients that act for other callers, who did not choose the token, certificate or cluster. When nodes reject it
   * for one of these, operations fail with `HF_UNAVAILABLE` and the reason in `cause`; `ready` throws the
   * reason itself. Such a client builds its operations from input that it has validated, so `submit` and
   * `inOrder` check only their limits, which saves about 0.5 µs per operation. It has no flow control, so that
   * the backlog stays with its callers, and every deadline counts from the call. Default: false.
   */
  readonly proxy?: boolean | undefined;
  /** Protocol versions to offer. Default: those of this release. Tests of upgrades use others. */
  readonly versions?: VersionRange | undefined;
}

/** Protocol versions that one side supports, both ends included. */
export interface VersionRange {
  readonly min: number;
  readonly max: number;
}
