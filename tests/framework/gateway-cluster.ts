import type { GatewayClient } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { IS_FULL_SCALE } from '@holdfast/io/test-scale';
import type { Cluster } from '@holdfast/sim';
import type { Http } from './http.ts';

export type Way = 'holdfast://' | 'http://';
/** The two transports of a client, which are to behave alike. The small scale has only HTTP, whose gateway uses the other one. */
export const WAYS: readonly Way[] = IS_FULL_SCALE ? ['holdfast://', 'http://'] : ['http://'];
export type ClientOver<W extends Way> = W extends 'http://' ? GatewayClient : DirectClient;

/** Settings of a server by the names of their variables, such as `HOLDFAST_AUTH`. */
export type Settings = Readonly<Record<string, string>>;

/** The settings of a gateway that gives all rights to every request. */
export const WITHOUT_AUTH: Settings = { HOLDFAST_AUTH: 'off' };

/**
 * A {@link Cluster} with a gateway. `InProcessCluster` runs both in this process, with virtual time, and `LaunchedCluster` runs
 * real processes. A test that needs only this interface can use either.
 */
export interface GatewayCluster extends Cluster, AsyncDisposable {
  /** `http://127.0.0.1:port` */
  readonly gatewayUrl: string;
  /** The bearer token that has all rights. */
  readonly rootKey: string;
  /** Sends requests to the gateway with the root key. */
  readonly http: Http;
  /** The wall clock of the nodes, in milliseconds since 1970. */
  readonly nowMs: number;

  /** A client with all rights and a deadline that allows for a busy machine. The caller closes it. Default: to the nodes. */
  connect<W extends Way = 'holdfast://'>(way?: W): Promise<ClientOver<W>>;

  /**
   * Starts one more gateway, which ends with the cluster at the latest.
   * @param port default: any free one
   */
  addGateway(settings?: Settings, port?: number): Promise<RunningGateway>;
}

export interface RunningGateway {
  /** `http://127.0.0.1:port` */
  readonly url: string;
  /** Shuts the gateway down gracefully. */
  stop(): Promise<void>;
}
