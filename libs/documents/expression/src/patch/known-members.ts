import { keyText } from '@holdfast/io';
import { Char, findEnd, visitItems } from '@holdfast/json';
import { type Members, readName, readScalar } from './json-part.ts';
import { PatchError } from './patch-error.ts';

/** The members that the writer of a value knows, which is the member `known` of the operation `assign`. */
export interface KnownMembers {
  /** Of an object, by {@link readName}. */
  readonly members: ReadonlyMap<string, KnownMembers>;
  /** What happens to the other members of an object. Those of a record are known too. */
  readonly others: 'kept' | 'refused' | KnownMembers;
  /** Of the elements of an array. */
  readonly items: KnownMembers;
  /** The alternatives of a union, which describe an object in the place of this. */
  readonly anyOf: readonly KnownMembers[] | undefined;
  /** An object fits an alternative if it has the required members, and no tag with another value than those, by {@link readScalar}. */
  readonly required: readonly string[];
  readonly tags: ReadonlyMap<string, ReadonlySet<string>>;
  /** The text of those two, which is equal for the same alternative in two places. */
  readonly marks: string;
  /** For a further name of a field, the names that the model prefers. */
  readonly aliases: ReadonlyMap<string, readonly string[]>;
}

const NO_NAMES: readonly string[] = [];
const NO_ENTRIES: ReadonlyMap<string, never> = new Map<string, never>();

/** All members at any depth, which is `true` in JSON. */
export const ALL: KnownMembers = {
  members: NO_ENTRIES,
  get others() {
    return ALL;
  },
  get items() {
    return ALL;
  },
  anyOf: undefined,
  required: NO_NAMES,
  tags: NO_ENTRIES,
  marks: '',
  aliases: NO_ENTRIES,
};

/** @param known valid JSON, like `definitions`, whose elements a number stands for @throws PatchError */
export function parseKnownMembers(known: Uint8Array, definitions: Uint8Array | undefined): KnownMembers {
  /** Each is filled when it is read, because they can refer to each other. */
  const defined = new Map<number, KnownMembers>();
  const refer = (index: number): KnownMembers => {
    const target = defined.get(index) ?? { ...ALL };
    defined.set(index, target);
    return target;
  };
  let json = known;
  /** The end of the value that was read last. */
  let end = 0;
  const visitMembers = (at: number, visit: (name: string, value: number) => void): void => {
    if (json[at] !== Char.openObject) throw malformed();
    end = visitItems(json, at, (value, name, nameEnd) => {
      visit(readName(json, name, nameEnd), value);
      return end;
    });
  };
  const parseMap = <T>(at: number, read: (at: number) => T): ReadonlyMap<string, T> => {
    const map = new Map<string, T>();
    visitMembers(at, (name, value) => map.set(name, read(value)));
    return map;
  };
  const parseList = <T>(at: number, read: (at: number) => T): readonly T[] => {
    if (json[at] !== Char.openArray) throw malformed();
    const list: T[] = [];
    end = visitItems(json, at, (value) => {
      list.push(read(value));
      return end;
    });
    return list;
  };
  const parseName = (at: number): string => {
    if (json[at] !== Char.quote) throw malformed();
    return readName(json, at, (end = findEnd(json, at)));
  };
  const parseTag = (at: number): ReadonlySet<string> =>
    new Set(parseList(at, (value) => readScalar(json, value, (end = findEnd(json, value)))));
  const parse = (at: number): KnownMembers => {
    if (json[at] === Char.lowerT) {
      end = findEnd(json, at);
      return ALL;
    }
    if (json[at] >= Char.zero && json[at] <= Char.nine)
      return refer(Number(readScalar(json, at, (end = findEnd(json, at)))));
    return parseObject(at);
  };
  const parseObject = (at: number): KnownMembers => {
    let { members, items, anyOf, required, tags, marks, aliases } = ALL;
    let others: KnownMembers['others'] = 'kept';
    visitMembers(at, (keyword, value) => {
      if (keyword === 'members') members = parseMap(value, parse);
      else if (keyword === 'items') items = parse(value);
      else if (keyword === 'anyOf') anyOf = parseList(value, parseObject);
      else if (keyword === 'required') required = parseList(value, parseName);
      else if (keyword === 'tags') tags = parseMap(value, parseTag);
      else if (keyword === 'aliases') aliases = parseMap(value, (list) => parseList(list, parseName));
      else if (keyword !== 'others') throw malformed();
      else if (json[value] === Char.lowerF) [others, end] = ['refused', findEnd(json, value)];
      else others = parse(value);
      if (keyword === 'required' || keyword === 'tags') marks += keyText(json.subarray(value, end));
    });
    return { members, others, items, anyOf, required, tags, marks, aliases };
  };
  const root = parse(0);
  json = definitions ?? json;
  const all = definitions === undefined ? [] : parseList(0, parseObject);
  for (const [index, target] of defined) {
    if (all[index] === undefined) throw malformed();
    Object.assign(target, all[index]);
  }
  return root;
}

/** Whether the model does not read a member of this object, because that also has a name which it prefers for the field. */
export function isShadowed({ aliases }: KnownMembers, name: string, object: Members): boolean {
  return aliases.get(name)?.some((preferred) => object.has(preferred)) ?? false;
}

/** What is known of the value of a member; undefined if the member itself is unknown. */
export function enterMember({ members, others }: KnownMembers, name: string): KnownMembers | undefined {
  return members.get(name) ?? (typeof others === 'object' ? others : undefined);
}

function malformed(): PatchError {
  const keywords = 'members, others, items, anyOf, required, tags and aliases';
  return new PatchError(
    'malformed',
    `known must be true, the index of a definition, or an object with ${keywords}`,
  );
}
