import { expect, it } from 'vitest';
import { ordinaryOptions, parseRequestHead } from './request-head.ts';

const METHOD = [':method', 'DELETE'] as const;
const SCHEME = [':scheme', 'http'] as const;
const PATH = [':path', '/a?b'] as const;
const HOST = [':authority', 'x:1'] as const;
const ALL = [METHOD, SCHEME, PATH, HOST];

it.each<readonly [string, readonly (readonly string[])[]]>([
  ['no method', [SCHEME, PATH, HOST]],
  ['no path', [METHOD, SCHEME, HOST]],
  ['an empty path', [METHOD, SCHEME, [':path', ''], HOST]],
  ['an absolute path', [METHOD, SCHEME, [':path', 'http://y/'], HOST]],
  ['a path with a blank', [METHOD, SCHEME, [':path', '/a HTTP/1.1'], HOST]],
  ['a method in lower case', [[':method', 'delete'], SCHEME, PATH, HOST]],
  ['two hosts', [...ALL, ['host', 'y']]],
  ['a line feed', [...ALL, ['a', 'b\nc: d']]],
  ['a blank at the end', [...ALL, ['a', 'b ']]],
])('refuses a request with %s', (_what, fields) => {
  expect(parseRequestHead(fields.flat())).toBeUndefined();
});

it('passes on the fields of a request, and frames a body of unknown length', () => {
  const more = [
    ['host', 'x:1'],
    ['te', 'trailers'],
    ['cookie', 'a'],
    ['cookie', 'b'],
    ['empty', ''],
  ] as const;
  const head = parseRequestHead([...ALL, ...more].flat());
  expect(head).toMatchObject({ method: 'DELETE', url: '/a?b', isUnusual: true, declaredBytes: Number.NaN });
  const headers = { host: 'x:1', cookie: ['a', 'b'], empty: '' };
  expect(ordinaryOptions(head!, false)).toMatchObject({ method: 'DELETE', path: '/a?b', headers });
  expect(ordinaryOptions(head!, true).headers).toEqual({ ...headers, 'transfer-encoding': 'chunked' });
});
