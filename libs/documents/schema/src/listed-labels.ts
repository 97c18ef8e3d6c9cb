import { decodeUtf8 } from '@holdfast/io';
import {
  createPathMeter,
  listDeclaring,
  listElementSchemas,
  listMemberSchemas,
  type PathStep,
} from './possible-types.ts';
import { JsonType, type SchemaNode } from './schema-node.ts';

/** Undefined stands for all strings. */
type Labels = ReadonlySet<string> | undefined;

const NONE: Labels = new Set();

/**
 * The strings that `enum` and `const` allow at a path; undefined if there can be others. In a union, the alternatives that list a
 * member decide. The work is bounded.
 */
export function listLabels(root: SchemaNode, path: readonly PathStep[]): Labels {
  const meter = createPathMeter();
  const known = path.map(() => new Map<SchemaNode, Labels>()).concat(new Map());
  const combine = (sets: readonly Labels[], how: 'union' | 'intersection'): Labels => {
    const listed = sets.filter((set) => set !== undefined);
    if (how === 'union' ? listed.length < sets.length : listed.length === 0) return undefined;
    return listed.slice(1).reduce((all, set) => {
      meter.charge(all.size + set.size);
      return all[how](set);
    }, listed[0] ?? NONE);
  };
  const findOwn = (node: SchemaNode, depth: number): Labels => {
    const step = path.at(depth);
    const type = step === undefined ? 'string' : typeof step === 'string' ? 'object' : 'array';
    if ((node.types & JsonType[type]) === 0) return NONE;
    if (step === undefined) {
      const lists = node.values.map(({ strings: { keys } }) => {
        meter.charge(keys.length);
        return new Set(keys.flatMap((key) => decodeUtf8(key) ?? []));
      });
      return combine(lists, 'intersection');
    }
    const inChild = (child: SchemaNode | undefined): Labels => child && find(child, depth + 1);
    return typeof step === 'string'
      ? combine(listMemberSchemas(node, step, meter).map(inChild), 'intersection')
      : combine(listElementSchemas(node, step).map(inChild), 'union');
  };
  const find = (node: SchemaNode, depth: number): Labels => {
    meter.charge(1);
    if (known[depth].has(node)) return known[depth].get(node);
    const inPlace = (schema: SchemaNode): Labels => find(schema, depth);
    const { allOf = [], anyOf, oneOf } = node.applicators ?? {};
    const unions = [anyOf, oneOf].map(
      (schemas) => schemas && combine(listDeclaring(schemas, path.at(depth), meter).map(inPlace), 'union'),
    );
    const labels = combine([findOwn(node, depth), ...allOf.map(inPlace), ...unions], 'intersection');
    known[depth].set(node, labels);
    return labels;
  };
  try {
    return find(root, 0);
  } catch {
    // The work or the nesting has exceeded a limit, so nothing is known.
    return undefined;
  }
}
