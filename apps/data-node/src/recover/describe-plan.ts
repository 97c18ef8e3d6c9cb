import { decodeUtf8 } from '@holdfast/io';
import { isDataKey, decodeKeyspaceId, type RecoveryPlan, decodeUserKey } from '@holdfast/store';

/** The consequences of a plan, as the operator sees them before the confirmation. */
export function describePlan(plan: RecoveryPlan): string {
  const { clusterId, survivors, lostNodes, losses, keyspaces } = plan;
  const lines = [
    `Cluster ${clusterId}`,
    `Surviving nodes: ${survivors.join(', ')}`,
    `Nodes that are given up for good: ${lostNodes.join(', ') || 'none'}`,
    ...(plan.isStale
      ? [describeDamage(survivors[0], 'lacks `log` or `leaderless`, or counts as an outdated copy')]
      : []),
    ...plan.oldTrees.map((node) =>
      describeDamage(
        node,
        'has an outdated `tree`, so it LACKS ALL WRITES since that copy was made, even if its log is current',
      ),
    ),
    ...losses.map(
      ({ start, end, lastWriteMs }) =>
        `Keys from ${describeBound(start, plan)} to ${describeBound(end, plan)}: ${describeLoss(lastWriteMs)}`,
    ),
    'Other keys of strong keyspaces lose nothing, except for recent transactions that include the keys above.',
  ];
  for (const { name, leaderlessOn: nodes } of keyspaces) {
    if (nodes === undefined) continue;
    if (plan.isStale && nodes.includes(survivors[0])) {
      lines.push(
        `Leaderless keyspace ${name}: has only the rows on the surviving disk, which is outdated or incomplete`,
      );
      continue;
    }
    if (nodes.every((node) => survivors.includes(node))) continue;
    const loss = nodes.some((node) => survivors.includes(node))
      ? 'loses the writes that have reached no surviving replica, and ALL ROWS if `holdfast keyspace status` then shows none as complete'
      : 'LOSES ALL ROWS; delete it, so that the recovery can end';
    lines.push(`Leaderless keyspace ${name}: ${loss}`);
  }
  return lines.join('\n');
}

function describeDamage(node: number, damage: string): string {
  return `WARNING: the directory of node ${node} ${damage}. If you have the right files, put them back first: after the recovery it is too late.`;
}

function describeLoss(lastWriteMs: number | undefined): string {
  if (lastWriteMs === undefined) return 'ALL ROWS ARE LOST, because no replica has survived';
  return `${lastWriteMs === 0 ? 'any writes' : `writes after ${new Date(lastWriteMs).toISOString()}`} may be lost`;
}

/** @param bound a tree key in hexadecimal */
function describeBound(bound: string, { keyspaces }: RecoveryPlan): string {
  const treeKey = Buffer.from(bound, 'hex');
  if (!isDataKey(treeKey)) return 'the end';
  const id = decodeKeyspaceId(treeKey);
  const key = decodeUserKey(treeKey);
  const known = keyspaces.find((keyspace) => keyspace.id === id);
  // Such an id is unused, or belongs to a deleted keyspace, to a unique index, or to a keyspace whose record is lost.
  if (known === undefined && id !== 0) {
    const [previous] = keyspaces.filter((keyspace) => keyspace.id < id).sort((a, b) => b.id - a.id);
    return previous === undefined ? 'the start of the keyspaces' : `a point after keyspace ${previous.name}`;
  }
  const name = known === undefined ? 'the records of the cluster' : `keyspace ${known.name}`;
  if (key.length === 0) return `the start of ${name}`;
  const text = decodeUtf8(key);
  return `${text === undefined ? `0x${Buffer.from(key).toString('hex')}` : JSON.stringify(text)} in ${name}`;
}
