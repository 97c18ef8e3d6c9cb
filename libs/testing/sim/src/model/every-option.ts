import type { Random } from '@holdfast/io';
import { Generator, OPERATION_NAMES } from './generator.ts';
import type { Knowledge } from './knowledge.ts';
import type { Request, RequestFor } from './request.ts';
import { KEYSPACES } from './schema.ts';

/** The candidates for each operation. Drawing one takes microseconds, and the rarest option is in one of twenty. */
const CANDIDATES = 1000;
/** The members whose value selects a variant. Of all others, only the presence counts. */
const VARIANTS = new Set(['consistency', 'followUp', 'exists', 'keyspace']);

/** A short list of requests in which every operation has each option that the generator knows, with and without paging. */
export function* enumerateOptions(random: Random, knowledge: Knowledge): Iterable<Request> {
  // These have a second page, whatever the later requests delete.
  const paging = { pageSize: 100, pauseMs: 0 };
  const select = { keyspace: 'docs', where: undefined, projection: 'documents' } as const;
  yield { operation: 'paged select', select, freshness: {}, paging };
  yield { operation: 'scan', listing: { keyspace: 'docs' }, freshness: {}, paging };
  yield { operation: 'range deletion', interval: { keyspace: 'docs', start: 'k010', end: 'k013' }, limit: 1 };
  // Over HTTP, the client sends a prefix only if it is empty.
  yield { operation: 'range deletion', interval: { keyspace: 'docs', prefix: '' }, limit: 1 };
  // A drawn statement that asks for batches can have a LIMIT, which excludes them.
  yield {
    operation: 'delete statement',
    mutation: { keyspace: 'docs', where: { test: 'b-equals', text: 'none' } },
    paging: undefined,
    idempotencyKey: undefined,
    isBatched: true,
  };
  const generator = new Generator(random, knowledge, [], true);
  for (const operation of OPERATION_NAMES) {
    const seen = new Set<string>();
    for (let i = 0; i < CANDIDATES; i++) {
      const drawn = generator.request(operation);
      const request = drawn.operation === 'batch' ? keepTogether(drawn) : drawn;
      if (request === undefined) continue;
      const before = seen.size;
      const isPaged = 'paging' in request && request.paging !== undefined;
      for (const option of listOptions(request, isPaged ? 'paged' : '')) seen.add(option);
      if (seen.size > before) yield request;
    }
  }
}

/** The client sends an item by itself if it waits for its key or if no other one shares its options. This batch has no such item. */
function keepTogether(batch: RequestFor<'batch'>): Request | undefined {
  if (batch.items.filter(({ op }) => op !== 'get').length === 1) return undefined;
  const items = batch.items
    .map((item, i) => ({ ...item, key: KEYSPACES[item.keyspace].keys[i] }))
    .flatMap((item): typeof batch.items =>
      item.op === 'get' ? [item, { ...item, keyspace: 'docs', key: 'k100' }] : [item],
    );
  return { ...batch, items };
}

/** The paths of the members that are set. */
function listOptions(value: unknown, path: string): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => listOptions(item, path));
  if (value === undefined || value === false) return [];
  if (typeof value !== 'object' || value === null) return [path];
  const prefix = 'op' in value ? `${path}.${String(value.op)}` : path;
  return Object.entries(value).flatMap(([name, member]) =>
    VARIANTS.has(name) ? [`${prefix}.${name}=${member}`] : listOptions(member, `${prefix}.${name}`),
  );
}
