import { LimitError, type Meter } from './meter.ts';
import type { SchemaNode } from './schema-node.ts';

/** A token of a JSON pointer, which can stand for a member or for an element. */
export interface PointerToken {
  /** UTF-8. */
  readonly name: Uint8Array;
  readonly index: number | undefined;
}

/**
 * Whether any schema that can apply to the value at a pointer has the format `decimal`. Replicas compute increments by it, so neither
 * its results nor its steps change within a version of the commands.
 */
export function declaresDecimal(root: SchemaNode, pointer: readonly PointerToken[], meter: Meter): boolean {
  try {
    let nodes = listInPlace([root], meter);
    for (const token of pointer)
      nodes = listInPlace(
        nodes.flatMap((node) => listChildren(node, token, meter)),
        meter,
      );
    return nodes.some(({ format }) => format === 'decimal');
  } catch (error) {
    if (!(error instanceof LimitError)) throw error;
    // An exact result is never a wrong one.
    return true;
  }
}

/** The steps to visit one schema. */
const NODE_STEPS = 10;

/** These schemas, and those that they apply to the same value. */
function listInPlace(first: readonly (SchemaNode | undefined)[], meter: Meter): readonly SchemaNode[] {
  const nodes = new Set(first);
  for (const node of nodes) {
    const { allOf = [], anyOf = [], oneOf = [], whenTrue, whenFalse } = node?.applicators ?? {};
    const applied = [...allOf, ...anyOf, ...oneOf, whenTrue, whenFalse];
    meter.charge(NODE_STEPS * applied.length);
    for (const one of applied) nodes.add(one);
  }
  return [...nodes].filter((node) => node !== undefined);
}

function listChildren(
  { object, array, unevaluatedProperties, unevaluatedItems }: SchemaNode,
  { name, index }: PointerToken,
  meter: Meter,
): readonly (SchemaNode | undefined)[] {
  meter.charge(name.length);
  const named = [
    object?.properties?.get(name)?.schema ?? [],
    ...(object?.patterns ?? []).map(({ pattern, schema }) =>
      pattern.test(name, 0, name.length, meter) ? schema : [],
    ),
  ].flat();
  const members = named.length > 0 ? named : [object?.additional ?? unevaluatedProperties];
  return index === undefined
    ? members
    : [...members, array?.prefix.at(index) ?? array?.items ?? unevaluatedItems];
}
