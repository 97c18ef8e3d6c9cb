import { keyspaceId, toHex, utf8 } from '@holdfast/io';
import { dataKey, type RecoveryPlan } from '@holdfast/store';
import { expect, it } from 'vitest';
import { describePlan } from './describe-plan.ts';

const at = (keyspace: number, key = ''): string => toHex(dataKey(keyspaceId(keyspace), utf8(key)));
const keyspaces = [
  { id: 5, name: 'shop' },
  { id: 2, name: 'big' },
];

it.each([
  [
    at(0),
    at(1),
    'Keys from the start of the records of the cluster to the end of the records of the cluster',
  ],
  [at(2, 'a'), at(5, 'b'), 'Keys from "a" in keyspace big to "b" in keyspace shop'],
  [at(0), at(5, 'b'), 'to "b" in keyspace shop, including all of keyspace big'],
  [at(2, 'a'), at(3), 'Keys from "a" in keyspace big to the end of keyspace big'],
  [at(2, 'a'), at(5), 'Keys from "a" in keyspace big to the end of keyspace big'],
  [at(3, 'a'), 'ff', 'Keys from the start of keyspace shop to the end of keyspace shop'],
  [at(3), at(4, 'a'), 'Keys of no known keyspace, such as the entries of a unique index'],
])('names the lost keys from %s to %s by their keyspaces', (start, end, text) => {
  const losses = [{ start, end, lastWriteMs: 0 }];
  const plan = { survivors: [3], lostNodes: [1, 2], oldTrees: [], losses, keyspaces };
  expect(describePlan(plan as unknown as RecoveryPlan)).toContain(`${text}: any writes may be lost`);
});
