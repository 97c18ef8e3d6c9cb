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
      ({ start, end, lastWriteMs }) => `${describeSpan(start, end, plan)}: ${describeLoss(lastWriteMs)}`,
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

/**
 * Names every keyspace between two tree keys in hexadecimal. The ids between those of keyspaces are unused, or belong to
 * a unique index, a deleted keyspace, or one whose record is lost.
 */
function describeSpan(startHex: string, endHex: string, { keyspaces }: RecoveryPlan): string {
  const [start, end] = [decodeBound(startHex), decodeBound(endHex)];
  const inside = [
    { id: 0, name: 'the records of the cluster' },
    ...keyspaces.map(({ id, name }) => ({ id, name: `keyspace ${name}` })),
  ]
    .filter(({ id }) => id >= start.id && (id < end.id || (id === end.id && end.key !== undefined)))
    .sort((a, b) => a.id - b.id);
  const [first, last] = [inside.at(0), inside.at(-1)];
  if (first === undefined || last === undefined)
    return 'Keys of no known keyspace, such as the entries of a unique index';
  const from = first.id === start.id && start.key !== undefined ? `${start.key} in` : 'the start of';
  const to = last.id === end.id ? `${end.key} in` : 'the end of';
  // They are in the order of their ids, which the operator does not know.
  const between = inside.slice(1, -1).map(({ name }) => name);
  const span = `Keys from ${from} ${first.name} to ${to} ${last.name}`;
  return between.length === 0 ? span : `${span}, including all of ${between.join(', ')}`;
}

/** The key is quoted, and undefined at the start of a keyspace. */
function decodeBound(hex: string): { readonly id: number; readonly key?: string } {
  const treeKey = Buffer.from(hex, 'hex');
  if (!isDataKey(treeKey)) return { id: Number.POSITIVE_INFINITY };
  const [id, key] = [decodeKeyspaceId(treeKey), decodeUserKey(treeKey)];
  if (key.length === 0) return { id };
  const text = decodeUtf8(key);
  return { id, key: text === undefined ? `0x${Buffer.from(key).toString('hex')}` : JSON.stringify(text) };
}
