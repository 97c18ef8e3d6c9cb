/** Recognizes a possible down section by what its statements do, because its heading can be in any words of any language. */
import { parseQuery } from '@holdfast/query';
import type { Step } from './migration-step.ts';

/** A part of a keyspace, and what a statement does to it. */
type Write = readonly [part: string, verb: 'add' | 'remove' | 'modify'];

const INVERSE = { add: 'remove', remove: 'add', modify: 'modify' } as const;

/** Finds the first statement of a file that could undo an earlier one. */
export function findReversal(
  steps: readonly Step[],
): { readonly earlier: Step; readonly later: Step } | undefined {
  const written = new Map<string, Step>();
  for (const step of steps) {
    const { keyspace } = step.action;
    const writes = listWrites(step);
    for (const [part, verb] of writes) {
      const earlier = written.get(`${INVERSE[verb]} ${keyspace} ${part}`);
      if (earlier !== undefined) return { earlier, later: step };
    }
    for (const [part, verb] of writes) written.set(`${verb} ${keyspace} ${part}`, step);
  }
  return undefined;
}

function listWrites({ action, text }: Step): readonly Write[] {
  switch (action.kind) {
    case 'createKeyspace':
      return [['keyspace', 'add']];
    case 'dropKeyspace':
      return [
        ['keyspace', 'remove'],
        ['rows', 'remove'],
      ];
    case 'createIndex':
      return [[`index ${action.name}`, 'add']];
    case 'dropIndex':
      return [[`index ${action.name}`, 'remove']];
    case 'alterKeyspace':
      return Object.keys(action.settings).map((name) => [`setting ${name}`, 'modify']);
    case 'setSchema':
    case 'dropSchema':
      return [['schema', 'modify']];
    case 'change':
      return listRowWrites(text);
  }
}

function listRowWrites(text: string): readonly Write[] {
  const { statement } = parseQuery(text);
  if (statement.kind !== 'insert' && statement.kind !== 'update') return [['rows', 'remove']];
  const update = statement.kind === 'update' ? statement : statement.onConflict;
  const paths =
    typeof update === 'string' ? [] : [...update.assignments.map(({ path }) => path), ...update.removals];
  const fields = paths.map((path): Write => [`field ${JSON.stringify(path[0])}`, 'modify']);
  return statement.kind === 'insert' ? [['rows', 'add'], ...fields] : fields;
}
