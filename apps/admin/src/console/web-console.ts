import type { KeyspaceInfo } from '@holdfast/client';
import type { Collector } from './collector.ts';
import { ConsoleStreams } from './console-stream.ts';
import type { GatewayConnections } from './gateway-connections.ts';
import type { HeatmapOptions } from './heatmap.ts';
import { findInternal } from './internal-keys.ts';
import type { QueueMonitor } from './queue-monitor.ts';

export interface ConsoleOptions {
  readonly collector: Collector;
  /** Absent without a connection to the nodes. */
  readonly queues?: QueueMonitor;
  /** All keyspaces, also the internal ones, and also without a majority. Absent without a connection to the nodes. */
  readonly listKeyspaces?: () => Promise<readonly KeyspaceInfo[]>;
  /** Addresses of gateways, for the data browser. */
  readonly gateways: readonly string[];
  readonly connections: GatewayConnections;
  /** The directory with the built page. */
  readonly webDirectory: string;
}

/** The state behind the console page, which `ConsoleModule` serves. */
export class WebConsole {
  readonly options: ConsoleOptions;
  readonly streams: ConsoleStreams;
  #keyspaces: readonly KeyspaceInfo[] = [];
  /** The first id of each keyspace that a restore has made. A keyspace itself knows only its first id and its current one. */
  readonly #origins = new Map<number, number>();

  constructor(options: ConsoleOptions) {
    this.options = options;
    this.streams = new ConsoleStreams(options.collector);
  }

  /** What the heatmap needs to name its rows. If no node responds, it is the last known state. */
  async readNames(): Promise<Pick<HeatmapOptions, 'internal' | 'successors'>> {
    this.#keyspaces = (await this.options.listKeyspaces?.().catch(() => undefined)) ?? this.#keyspaces;
    const current = new Map<number, number>();
    for (const { id, origin, state, staging } of this.#keyspaces) {
      if (origin === undefined || state !== 'active' || staging !== undefined) continue;
      this.#origins.set(origin, origin).set(id, origin);
      current.set(origin, id);
    }
    const successors = new Map(Array.from(this.#origins, ([id, origin]) => [id, current.get(origin) ?? id]));
    return { internal: findInternal(this.#keyspaces), successors };
  }

  start(): void {
    this.options.collector.start();
  }

  /** Ends the streams of open pages, which would delay the shutdown of the server. */
  close(): void {
    this.options.collector.close();
    this.streams.close();
  }
}
