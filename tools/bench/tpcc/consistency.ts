/** The consistency conditions of TPC-C (clause 3.3.2). Condition 11 depends on the initial sizes, and follows from 5 here. */
import type { Database } from './database.ts';

interface Condition {
  readonly name: string;
  /** Queries with the columns `k` and `v`. For each `k`, the sums of the two sides are equal. */
  readonly left: readonly string[];
  readonly right: readonly string[];
  /** It holds only for the groups that the left side has. */
  readonly isPartial?: boolean;
}

const WAREHOUSE_YTD = 'SELECT _key AS k, ytd AS v FROM warehouse';
const LAST_ORDER = 'SELECT _key AS k, next_order - 1 AS v FROM district';
/** The key of an order is the first part of the keys of its lines. */
const ORDER_OF_LINE = 'SUBSTRING(_key, 1, 18)';
const DELIVERED =
  'SELECT o.customer AS k, SUM(l.amount) AS v FROM order_line AS l JOIN orders AS o ON o._key = SUBSTRING(l._key, 1, 18) ' +
  'WHERE l.delivered_at IS NOT NULL GROUP BY o.customer';

const CONDITIONS: readonly Condition[] = [
  { name: '1', left: [WAREHOUSE_YTD], right: [group('warehouse', 'SUM(ytd)', 'district')] },
  { name: '2, orders', left: [LAST_ORDER], right: [group('district', 'MAX(id)', 'orders')] },
  {
    name: '2, new orders',
    left: [group('district', 'MAX(id)', 'new_order')],
    right: [LAST_ORDER],
    isPartial: true,
  },
  {
    name: '3',
    left: [group('district', 'MAX(id) - MIN(id) + 1', 'new_order')],
    right: [group('district', 'COUNT(*)', 'new_order')],
  },
  {
    name: '4 and 6',
    left: ['SELECT _key AS k, line_count AS v FROM orders'],
    right: [`SELECT ${ORDER_OF_LINE} AS k, 1 AS v FROM order_line`],
  },
  {
    name: '5',
    left: ['SELECT _key AS k, 1 AS v FROM orders WHERE carrier IS NULL'],
    right: ['SELECT _key AS k, 1 AS v FROM new_order'],
  },
  {
    name: '7',
    left: ['SELECT _key AS k, line_count AS v FROM orders WHERE carrier IS NULL'],
    right: [`SELECT ${ORDER_OF_LINE} AS k, 1 AS v FROM order_line WHERE delivered_at IS NULL`],
  },
  { name: '8', left: [WAREHOUSE_YTD], right: [group('warehouse', 'SUM(amount)', 'history')] },
  {
    name: '9',
    left: ['SELECT _key AS k, ytd AS v FROM district'],
    right: [group('district', 'SUM(amount)', 'history')],
  },
  {
    name: '10',
    left: ['SELECT _key AS k, balance AS v FROM customer', group('customer', 'SUM(amount)', 'history')],
    right: [DELIVERED],
  },
  { name: '12', left: ['SELECT _key AS k, balance + ytd_payment AS v FROM customer'], right: [DELIVERED] },
];

/** Describes the first violation of each condition. No transaction may be in progress. */
export async function findViolations(database: Database): Promise<string[]> {
  const violations: string[] = [];
  for (const { name, left, right, isPartial = false } of CONDITIONS) {
    const [lefts, rights] = [await sumByGroup(database, left), await sumByGroup(database, right)];
    const groups = isPartial ? [...lefts.keys()] : [...lefts.keys(), ...rights.keys()];
    const k = groups.find((key) => (lefts.get(key) ?? 0) !== (rights.get(key) ?? 0));
    if (k !== undefined) violations.push(`condition ${name} for ${k}: ${lefts.get(k)} and ${rights.get(k)}`);
  }
  return violations;
}

async function sumByGroup(database: Database, queries: readonly string[]): Promise<Map<string, number>> {
  const sums = new Map<string, number>();
  for (const text of queries)
    for (const { k, v } of await database.query(text))
      sums.set(String(k), (sums.get(String(k)) ?? 0) + Number(v));
  return sums;
}

function group(column: string, aggregate: string, table: string): string {
  return `SELECT ${column} AS k, ${aggregate} AS v FROM ${table} GROUP BY ${column}`;
}
