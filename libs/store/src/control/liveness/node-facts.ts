import { decodeJsonObject, type DiskSpace, type MachineLoad, utf8 } from '@holdfast/io';
import type { NodeOptions } from '../../base/node-options.ts';
import type { Replica } from '../../range/replica.ts';
import type { Slowness } from '../../base/observer.ts';

/** Facts about a node that gossip spreads: hints for placement, routing and the console. */
export interface NodeFacts extends Pick<MachineLoad, 'busy' | 'idle'> {
  /** Nodes of one zone can fail together; '' = unknown. */
  readonly zone: string;
  /** Absent when unknown. */
  readonly machine?: string | undefined;
  /** Name and version of the software. */
  readonly agent: string;
  /** Size of the disk, and how much of it is free; 0 = unknown. */
  readonly capacityBytes: number;
  readonly freeBytes: number;
  /** Ranges on the node, and how many of them it leads. */
  readonly ranges: number;
  readonly leads: number;
  /** See `DiskEpochs`. */
  readonly diskEpoch: number;
  /** The port of its status routes, if it has any. */
  readonly httpPort?: number | undefined;
  /** All its files are encrypted. */
  readonly isEncrypted?: true | undefined;
  /** Present while its compactions lag: see `WriteThrottle`. */
  readonly writeBytesPerSecond?: number | undefined;
  /** See `DiskStallMonitor`. */
  readonly isDiskStalled?: true | undefined;
  /** See `SlownessMonitor`. A healthy node has neither. */
  readonly delayMs?: number | undefined;
  readonly slowness?: Slowness | undefined;
}

/** Changes below these steps are no news. */
const FREE_STEPS = 50;
const LOAD_STEPS = 10;

/** Rounds numbers that change all the time, so that few changes are spread. */
export function encodeFacts(facts: NodeFacts): Uint8Array {
  const step = Math.max(1, Math.ceil(facts.capacityBytes / FREE_STEPS));
  const rounded: NodeFacts = {
    ...facts,
    freeBytes: Math.round(facts.freeBytes / step) * step,
    busy: Math.round(facts.busy * LOAD_STEPS) / LOAD_STEPS,
    idle: Math.round(facts.idle * LOAD_STEPS) / LOAD_STEPS,
  };
  return utf8(JSON.stringify(rounded));
}

/** Undefined when they are not readable. */
export function decodeFacts(bytes: Uint8Array | undefined): NodeFacts | undefined {
  if (bytes === undefined || bytes.length === 0) return undefined;
  return decodeJsonObject(bytes) as NodeFacts | undefined;
}

/** @param space of the disk; undefined when it is unknown */
export function measureFacts(
  {
    zone = '',
    machine,
    agent = '',
    httpPort,
    isEncrypted,
  }: Pick<NodeOptions, 'zone' | 'machine' | 'agent' | 'httpPort' | 'isEncrypted'>,
  diskEpoch: number,
  space: DiskSpace | undefined,
  replicas: Iterable<Replica>,
  { busy, idle }: MachineLoad,
): NodeFacts {
  const all = [...replicas];
  const leads = all.filter(({ isLeader }) => isLeader).length;
  const { totalBytes: capacityBytes = 0, freeBytes = 0 } = space ?? {};
  return {
    zone,
    machine,
    agent,
    capacityBytes,
    freeBytes,
    busy,
    idle,
    ranges: all.length,
    leads,
    diskEpoch,
    httpPort,
    isEncrypted: isEncrypted?.() === true || undefined,
  };
}
