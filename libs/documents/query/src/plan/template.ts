import { type Literal, literal, type Value } from '@holdfast/expression';

/** A class whose instances can contain expressions. All of those are in `parts`. */
export interface Composite<Parts> {
  readonly parts: Parts;
  withParts(parts: Parts): Composite<Parts>;
}

type Replace = (placeholder: Literal) => Literal;
type Copy = (replace: Replace) => unknown;

/** A plan with placeholders. Its copies share all parts that have none. */
export class Template<T> {
  readonly body: T;
  readonly #copy: Copy | undefined;

  constructor(body: T) {
    this.body = body;
    this.#copy = compileCopy(body, new Map());
  }

  /** The plan of one call. @param values by the positions of the placeholders */
  fill(values: readonly Value[]): T {
    return this.map(({ at, type, placeholder }) =>
      literal(at, values[placeholder?.position as number], type),
    );
  }

  map(replace: Replace): T {
    return this.#copy === undefined ? this.body : (this.#copy(replace) as T);
  }
}

/** Undefined for a part without placeholders. @param known a plan can refer to one expression many times */
function compileCopy(part: unknown, known: Map<object, Copy | undefined>): Copy | undefined {
  if (typeof part !== 'object' || part === null) return undefined;
  if (!known.has(part)) known.set(part, compileObjectCopy(part, known));
  return known.get(part);
}

function compileObjectCopy(part: object, known: Map<object, Copy | undefined>): Copy | undefined {
  if ('kind' in part && part.kind === 'literal')
    return 'placeholder' in part ? (replace) => replace(part as Literal) : undefined;
  if ('withParts' in part) {
    const composite = part as Composite<unknown>;
    const copy = compileCopy(composite.parts, known);
    return copy && ((replace) => composite.withParts(copy(replace)));
  }
  const members = Object.entries(part).flatMap(([name, member]) => {
    const copy = compileCopy(member, known);
    return copy === undefined ? [] : { name: Array.isArray(part) ? Number(name) : name, copy };
  });
  if (members.length === 0) return undefined;
  return (replace) => {
    const result = (Array.isArray(part) ? part.slice() : { ...part }) as Record<string, unknown>;
    for (const { name, copy } of members) result[name] = copy(replace);
    return result;
  };
}
