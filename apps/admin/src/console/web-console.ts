import type { KeyspaceInfo } from '@holdfast/client';
import type { Collector } from './collector.ts';
import { ConsoleStreams } from './console-stream.ts';
import type { GatewayConnections } from './gateway-connections.ts';
import { findInternal, type InternalKeyspace } from './internal-keys.ts';
import type { QueueMonitor } from './queue-monitor.ts';

export interface ConsoleOptions {
  readonly collector: Collector;
  /** Absent without a connection to the nodes. */
  readonly queues?: QueueMonitor;
  /** All keyspaces, also the internal ones. Absent without a connection to the nodes. */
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

  constructor(options: ConsoleOptions) {
    this.options = options;
    this.streams = new ConsoleStreams(options.collector);
  }

  /** Without a majority of the nodes, they are the last known ones. */
  async readInternalKeyspaces(): Promise<ReadonlyMap<number, InternalKeyspace>> {
    this.#keyspaces = (await this.options.listKeyspaces?.().catch(() => undefined)) ?? this.#keyspaces;
    return findInternal(this.#keyspaces);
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
