import type { NodeId, RangeId } from '@holdfast/io';
import type { PlacementRecords } from '../placement/placement-records.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';

/** A range and the node that probably leads it. */
export interface LocatedRange {
  readonly id: RangeId;
  /** Undefined when the range is on other nodes only. */
  readonly replica: Replica | undefined;
  /** 0: unknown. */
  readonly leader: NodeId | 0;
  readonly voters: readonly NodeId[];
}

/** Finds ranges by their keys. A hint: the leader of the range checks the keys again. */
export class RangeLocator {
  readonly #ranges: Pick<Ranges, 'at'>;
  readonly #records: Pick<PlacementRecords, 'find'>;

  constructor(ranges: Pick<Ranges, 'at'>, records: Pick<PlacementRecords, 'find'>) {
    this.#ranges = ranges;
    this.#records = records;
  }

  /** @param key tree key of a row */
  locate(key: Uint8Array): LocatedRange | undefined {
    const replica = this.#ranges.at(key);
    if (replica !== undefined)
      return {
        id: replica.id,
        replica,
        leader: replica.likelyLeader,
        voters: replica.descriptor.conf.voters,
      };
    const record = this.#records.find(key);
    return record === undefined
      ? undefined
      : { id: record.id, replica: undefined, leader: record.leader, voters: record.voters };
  }
}
