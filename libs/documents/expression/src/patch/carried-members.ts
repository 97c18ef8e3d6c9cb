import { Char, findEnd, visitItems } from '@holdfast/json';
import { type Carried, readName } from './json-part.ts';
import { PatchError } from './patch-error.ts';

/** Reads the member `carried` of the operation `assign`. @param json valid JSON @throws PatchError */
export function parseCarried(json: Uint8Array): Carried {
  /** The end of the value that was read last. */
  let end = 0;
  const parseObject = (at: number): Carried => {
    if (json[at] !== Char.openObject)
      throw new PatchError('malformed', 'carried must be an object of true, "edited" and such objects');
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
    if (json[at] === Char.lowerT) return 'unchanged';
    return readName(json, at, end) === 'edited' ? 'edited' : parseObject(at);
  };
  return parseObject(0);
}
