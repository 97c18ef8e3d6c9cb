import { encodeUtf8 } from '@holdfast/io';
import { createPathMeter, listElementSchemas, listMemberSchemas, type PathStep } from './possible-types.ts';
import { JsonType, type SchemaNode } from './schema-node.ts';

/** What a schema says about the name of a member. `open`: it lists no properties there. `absent`: it allows no such object. */
type Mention = 'named' | 'open' | 'unlisted' | 'absent';

/** By precedence, among schemas that all apply, and among alternatives. */
const OF_ALL: readonly Mention[] = ['absent', 'named', 'unlisted', 'open'];
const OF_ANY: readonly Mention[] = ['named', 'open', 'unlisted', 'absent'];

/**
 * The properties that a schema lists for the object at a path, if a name is none of them. Undefined if it is one, if the schema lists
 * none, or if it explicitly allows others with `additionalProperties`, `unevaluatedProperties` or a pattern. The work is bounded.
 */
export function listOtherNames(
  root: SchemaNode,
  path: readonly PathStep[],
  name: string,
): readonly string[] | undefined {
  const meter = createPathMeter();
  const listed = new Set<string>();
  const known = path.map(() => new Map<SchemaNode, Mention>()).concat(new Map());
  const findOwn = (node: SchemaNode, depth: number): Mention => {
    const step = path.at(depth) ?? name;
    if ((node.types & (typeof step === 'string' ? JsonType.object : JsonType.array)) === 0) return 'absent';
    const children =
      typeof step === 'string' ? listMemberSchemas(node, step, meter) : listElementSchemas(node, step);
    if (depth < path.length) {
      const mentions = children.map((child) => (child === undefined ? 'open' : find(child, depth + 1)));
      return combine(typeof step === 'string' ? OF_ALL : OF_ANY, mentions);
    }
    const { properties } = node.object ?? {};
    const isAllowed = [...children, node.unevaluatedProperties].some(
      (child) => child !== undefined && child.types !== 0,
    );
    if (isAllowed || properties?.get(encodeUtf8(name) ?? new Uint8Array(0)) !== undefined) return 'named';
    const described = properties?.values.filter(({ schema }) => schema !== undefined) ?? [];
    for (const property of described) listed.add(property.name);
    return described.length > 0 ? 'unlisted' : 'open';
  };
  const find = (node: SchemaNode, depth: number): Mention => {
    meter.charge(1);
    let mention = known[depth].get(node);
    if (mention !== undefined) return mention;
    const inPlace = (schema: SchemaNode): Mention => find(schema, depth);
    const { allOf = [], anyOf, oneOf, condition, whenTrue, whenFalse } = node.applicators ?? {};
    const implied = node.object?.hasDependencies === true ? node.object.properties?.values : undefined;
    // A schema that applies only to some documents can add a name, but excludes none.
    const conditional = [condition, whenTrue, whenFalse, ...(implied ?? []).map(({ implies }) => implies)];
    mention = combine(OF_ALL, [
      findOwn(node, depth),
      ...allOf.map(inPlace),
      ...[anyOf, oneOf].map((schemas) => (schemas ? combine(OF_ANY, schemas.map(inPlace)) : 'open')),
      conditional.some((schema) => schema !== undefined && inPlace(schema) === 'named') ? 'named' : 'open',
    ]);
    known[depth].set(node, mention);
    return mention;
  };
  try {
    return find(root, 0) === 'unlisted' ? [...listed] : undefined;
  } catch {
    // The work or the nesting has exceeded a limit, so nothing is known.
    return undefined;
  }
}

function combine(precedence: readonly Mention[], mentions: readonly Mention[]): Mention {
  return precedence.find((mention) => mentions.includes(mention)) ?? 'open';
}
