import { utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { findEnd, listElements, listMembers, visitItems } from './items.ts';

it.each<[string, string[]]>([
  ['{ }', []],
  ['[ ]', []],
  ['[ 1 ,"],", [2,{}]\n]', ['1', '"],"', '[2,{}]']],
  ['{ "a" : 1 ,"\\"}":{"b":[]},"a":null }', ['"a"=1', '"\\"}"={"b":[]}', '"a"=null']],
])('visits and lists the items of %j', (text, expected) => {
  const json = utf8(text);
  const read = (at: number): string => text.slice(at, findEnd(json, at));
  const visited: string[] = [];
  const end = visitItems(json, 0, (value, name, nameEnd, position) => {
    visited[position] = (name < 0 ? '' : `${text.slice(name, nameEnd)}=`) + read(value);
    return findEnd(json, value);
  });
  const listed = text.startsWith('[')
    ? listElements(json, 0).map(read)
    : listMembers(json, 0).map(({ nameAt, at }) => `${read(nameAt)}=${read(at)}`);
  expect({ visited, listed, end }).toEqual({ visited: expected, listed: expected, end: text.length });
});
