import type { NodeId } from '@holdfast/io';

/** The state that determines the next step of a repair. */
export interface DamagedReplica {
  readonly isLeader: boolean;
  /** 0 when unknown. */
  readonly leader: NodeId | 0;
  /** Ticks since the last request for an undamaged copy, or the last transfer of leadership; infinite: none yet. */
  readonly ticksWaited: number;
}

export type RepairStep =
  | { readonly kind: 'wait' }
  /** Only the leader sends snapshots, and its own copy is damaged. */
  | { readonly kind: 'hand-over' }
  | { readonly kind: 'request'; readonly leader: NodeId };

/** Ticks after which an unsuccessful step is repeated. A transfer in progress is not restarted. */
export const REPAIR_RETRY_TICKS = 40;

const WAIT: RepairStep = { kind: 'wait' };

/** The next step towards an undamaged copy. */
export function nextRepairStep({ isLeader, leader, ticksWaited }: DamagedReplica): RepairStep {
  if (ticksWaited < REPAIR_RETRY_TICKS) return WAIT;
  if (isLeader) return { kind: 'hand-over' };
  return leader === 0 ? WAIT : { kind: 'request', leader };
}
