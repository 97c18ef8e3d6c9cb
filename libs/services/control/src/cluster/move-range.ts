import {
  decodePlacementOrders,
  decodeRangeRecord,
  encodePlacementRecord,
  isPlaced,
  type Membership,
  PLACEMENT_ORDERS_KEY,
  type PlacementOrder,
  rangeRecordKey,
} from '@holdfast/catalog';
import { type NodeId, type RangeId, utf8 } from '@holdfast/io';
import type { OperationWithout, OpResult, RequestedStep } from '@holdfast/transport';
import { Condition, HoldfastError, OpKind } from '@holdfast/wire';

/** Why the cluster has a range on these nodes, for `explain`. */
const REASON = 'it was requested';

const JSON_TYPE = utf8('application/json');

type SystemOperation = OperationWithout<'keyspace'>;

/**
 * Orders that a range lives on these nodes. Its leader follows the order, in competition with those of the cluster itself.
 *
 * @returns false after a concurrent change of the orders
 * @throws HoldfastError `HF_BAD_REQUEST` when the range cannot live there; `HF_CONFLICT` when its leader has not reported it yet
 */
export async function orderMove(
  execute: (operation: SystemOperation) => Promise<OpResult>,
  membership: Membership,
  range: RangeId,
  nodes: readonly NodeId[],
): Promise<boolean> {
  const voters = [...new Set(nodes)].sort((a, b) => a - b);
  checkNodes(membership, voters);
  const record = await execute({ kind: OpKind.get, key: rangeRecordKey(range) });
  if (!record.found) {
    throw new HoldfastError('HF_CONFLICT', {
      detail: `range ${range} is new or gone: try again in some seconds`,
    });
  }
  const { confRevision } = decodeRangeRecord(record.value);
  const known = await execute({ kind: OpKind.get, key: PLACEMENT_ORDERS_KEY });
  const orders = known.found ? decodePlacementOrders(known.value) : [];
  // The range ignores orders that are older than the last one that it has followed.
  const latest = orders.reduce((most, { revision }) => Math.max(most, revision), confRevision);
  const order: PlacementOrder = { range, voters, reason: REASON, revision: latest + 1 };
  const check = { key: PLACEMENT_ORDERS_KEY, condition: Condition.revisionEquals, revision: known.revision };
  const step: RequestedStep = {
    kind: OpKind.put,
    key: PLACEMENT_ORDERS_KEY,
    value: encodePlacementRecord([...orders.filter((other) => other.range !== range), order]),
    contentType: JSON_TYPE,
  };
  const transaction = { checks: [check], success: [step], failure: [] };
  return (await execute({ kind: OpKind.transaction, key: PLACEMENT_ORDERS_KEY, transaction })).succeeded;
}

function checkNodes(membership: Membership, voters: readonly NodeId[]): void {
  const refuse = (detail: string): never => {
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  };
  if (!isPlaced(membership))
    refuse('every node has every range, while there are no more nodes than replicas');
  const { replicas, nodes } = membership;
  if (voters.length !== replicas) refuse(`a range lives on ${replicas} nodes`);
  for (const voter of voters) {
    const isUsable = nodes.some(
      ({ id, state, drained }) => id === voter && state === 'voter' && drained !== true,
    );
    if (!isUsable) refuse(`node ${voter} is no member, or takes no ranges now`);
  }
}
