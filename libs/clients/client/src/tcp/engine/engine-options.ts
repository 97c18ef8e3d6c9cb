import type { Address, Clock, Kernels, Network, Random } from '@holdfast/io';
import type { OperationTrace } from '@holdfast/transport';
import type { VersionRange } from '../../base/client-options.ts';
import type { ClientObserver } from '../../base/observer.ts';

export interface EngineOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly kernels: Kernels;
  readonly observer: ClientObserver;
  readonly seeds: readonly Address[];
  /** CLUSTER_ID_BYTES bytes. Empty: accept the first cluster that responds. */
  readonly clusterId: Uint8Array;
  /** A function is called for every new connection. */
  readonly token: string | (() => string);
  readonly agent: string;
  readonly zone?: string | undefined;
  readonly versions: VersionRange;
  readonly deadlineMs: number;
  readonly proxy: boolean;
  /** Slow weak reads are also sent to a second replica. */
  readonly hedging: boolean;
  /** Writes of single keys without an idempotency key join a session: see `joinsSession`. */
  readonly hasSessions?: boolean;
  readonly trace?: (() => OperationTrace | undefined) | undefined;
}
