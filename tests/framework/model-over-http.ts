import { backupWorld, openDirectory } from '@holdfast/backup/node';
import type { Prng } from '@holdfast/io';
import { asDirect, ModelTest } from '@holdfast/sim';
import { type HttpSender, plainHttp } from './plain-http.ts';
import type { ProcessCluster } from './process-cluster.ts';
import { SystemClock } from '@holdfast/io-node';

export interface ModelOverHttpOptions {
  readonly random: Prng;
  /** Where the sessions send their requests: a gateway, or a proxy in front of it. */
  readonly gatewayUrl: string;
  readonly token: string;
  /** Sends plain requests to the same place. */
  readonly http: HttpSender;
  /** An empty directory for backups. */
  readonly backupDirectory: string;
  /** The longest pause between two requests of a session, in milliseconds. */
  readonly thinkMs: number;
  readonly deadlineMs: number;
  /** Without the sessions for coordination and schemas. */
  readonly hasOnlyKeys?: boolean;
  /** Stretches the turns of the clients to so many milliseconds, so that more calls share a pipeline. */
  readonly turnMs?: number;
}

/** More than four changes a second succeed, although many conflict or wait for a node that is down. */
const RANGE_CHANGE_MS = 40;
const RANGE_OPERATORS = 16;
const SESSIONS = 8;

/** The model test with sessions that use HTTP. Only splits, merges and backups use a connection to the nodes. */
export function createModelOverHttp(cluster: ProcessCluster, options: ModelOverHttpOptions): ModelTest {
  const {
    random,
    gatewayUrl,
    token,
    http,
    backupDirectory,
    thinkMs,
    deadlineMs,
    hasOnlyKeys = false,
  } = options;
  const { turnMs } = options;
  const clock = new SystemClock();
  if (turnMs !== undefined) clock.defer = (task) => void clock.schedule(turnMs, task);
  return new ModelTest({
    cluster,
    random,
    clients: [
      cluster.newGatewayClient(gatewayUrl, token, { clock }),
      cluster.newGatewayClient(gatewayUrl, token, { clock }),
    ],
    http: plainHttp(http),
    backups: backupWorld(asDirect(cluster.newClient()), openDirectory(backupDirectory)),
    sessions: SESSIONS,
    thinkMs,
    deadlineMs,
    hasCoordination: !hasOnlyKeys,
    hasSchemas: !hasOnlyKeys,
    hasLists: !hasOnlyKeys,
    rangeChangeMs: RANGE_CHANGE_MS,
    rangeOperators: RANGE_OPERATORS,
  });
}
