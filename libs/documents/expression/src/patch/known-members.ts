import { keyText } from '@holdfast/io';
import { Char, unescapeString, findEnd, visitItems } from '@holdfast/json';
import { PatchError } from './patch-error.ts';

/**
 * The members that the writer of a value knows, which is the member `known` of the operation `assign`. Undefined, or `true` in JSON,
 * stands for all of them, at any depth.
 */
export interface KnownMembers {
  /** Of an object, by {@link readName}. */
  readonly members: ReadonlyMap<string, KnownMembers | undefined>;
  /** What happens to the other members of an object. Those of a record are known too. */
  readonly others: 'kept' | 'refused' | { readonly known: KnownMembers | undefined };
  /** Of the elements of an array. */
  readonly items: KnownMembers | undefined;
}

/** @param json valid JSON @throws PatchError */
export function parseKnownMembers(json: Uint8Array): KnownMembers | undefined {
  /** The end of the value that `parse` has read last. */
  let end = 0;
  const visitMembers = (at: number, visit: (name: string, value: number) => void): void => {
    if (json[at] !== Char.openObject) throw malformed();
    end = visitItems(json, at, (value, name, nameEnd) => {
      visit(readName(json, name, nameEnd), value);
      return end;
    });
  };
  const parse = (at: number): KnownMembers | undefined => {
    if (json[at] === Char.lowerT) {
      end = findEnd(json, at);
      return undefined;
    }
    const members = new Map<string, KnownMembers | undefined>();
    let others: KnownMembers['others'] = 'kept';
    let items: KnownMembers | undefined;
    visitMembers(at, (keyword, value) => {
      if (keyword === 'members') visitMembers(value, (name, inner) => members.set(name, parse(inner)));
      else if (keyword === 'items') items = parse(value);
      else if (keyword !== 'others') throw malformed();
      else if (json[value] === Char.lowerF) [others, end] = ['refused', findEnd(json, value)];
      else others = { known: parse(value) };
    });
    return { members, others, items };
  };
  return parse(0);
}

/** The name `[start, end)`, with its quotes, in a form that does not depend on its escapes. */
export function readName(json: Uint8Array, start: number, end: number): string {
  return keyText(unescapeString(json, start + 1, end - 1));
}

export function isKnown({ members, others }: KnownMembers, name: string): boolean {
  return typeof others === 'object' || members.has(name);
}

/** What is known of the value of a member. One that is unknown itself is taken as a whole. */
export function enterMember({ members, others }: KnownMembers, name: string): KnownMembers | undefined {
  return typeof others === 'object' && !members.has(name) ? others.known : members.get(name);
}

function malformed(): PatchError {
  return new PatchError('malformed', 'known must be true, or an object with members, others and items');
}
