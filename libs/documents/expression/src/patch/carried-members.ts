import { Char, findEnd, visitItems } from '@holdfast/json';
import { type Carried, readName } from './json-part.ts';
import { PatchError } from './patch-error.ts';

/** Reads the member `carried` of the operation `assign`. @param json valid JSON @throws PatchError */
export function parseCarried(json: Uint8Array): Carried {
  /** The end of the value that was read last. */
  let end = 0;
  const parseObject = (at: number): Carried => {
    if (json[at] !== Char.openObject)
      throw new PatchError('malformed', 'carried must be an object of true, indexes and such objects');
    const carried = new Map<string, Carried>();
    end = visitItems(json, at, (value, name, nameEnd) => {
      carried.set(readName(json, name, nameEnd), parse(value));
      return end;
    });
    return carried;
  };
  const parse = (at: number): Carried => {
    if (json[at] !== Char.lowerT && json[at] !== Char.quote) return parseObject(at);
    end = findEnd(json, at);
    return json[at] === Char.quote ? readName(json, at, end) : '';
  };
  return parseObject(0);
}

/** At any depth. */
export function listCarriedNames(
  carried: Carried | undefined,
  names = new Set<string>(),
): ReadonlySet<string> {
  for (const [name, inner] of typeof carried === 'object' ? carried : [])
    if (typeof inner === 'string') names.add(name);
    else listCarriedNames(inner, names);
  return names;
}
