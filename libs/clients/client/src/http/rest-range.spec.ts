import { type Revision, utf8, base64Url, fromBase64 } from '@holdfast/io';
import type { Operation, OpResult } from '@holdfast/transport';
import { type HoldfastError, OpKind } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { readRestAnswer } from './rest-answer.ts';
import { restRequest } from './rest-request.ts';

const scan = {
  kind: OpKind.scan,
  keyspace: 'users',
  key: utf8('a'),
  endKey: utf8('c'),
  limit: 5000,
};
const remove = { ...scan, kind: OpKind.deleteRange, limit: 1000 };
const answered = (operation: Operation, body: string): OpResult | HoldfastError =>
  readRestAnswer(operation, { kind: 'answer', status: 200, header: () => undefined, body: utf8(body) });
const target = (operation: Operation): string => restRequest(operation, 1000).target;

describe('the request for an interval', () => {
  it('names its bounds, and never more rows than a page has', () => {
    expect(target(scan)).toBe(
      '/v1/keyspaces/users/keys?key_encoding=base64url&with_position&start=YQ&end=Yw&limit=1000',
    );
    expect(
      target({ ...scan, key: utf8(''), endKey: utf8(''), reverse: true, keysOnly: true, limit: 2 }),
    ).toBe('/v1/keyspaces/users/keys?key_encoding=base64url&with_position&limit=2&reverse&keys_only');
  });

  it('always asks for a batch of a count or a deletion', () => {
    expect(target({ ...remove, limit: 0 })).toContain('&limit=1000');
    expect(target({ ...scan, countOnly: true, limit: 0 })).toContain('&limit=1000000');
  });

  it('asks by name for the removal of everything', () => {
    expect(target({ ...remove, key: utf8(''), endKey: utf8('') })).toContain('prefix=&limit=1000');
    expect(restRequest(remove, 1000).method).toBe('DELETE');
  });
});

describe('the response to it', () => {
  it.each([
    '',
    '[]',
    '{"rows":[',
    '{"rows":[{"key":"a"}]}',
    '{"rows":[{"key_base64url":"YQ","revision":1}',
    '{"rows":[{"key_base64url":"YQ","revision":1,"value":1}],"count":1}',
    '{"rows":[] }',
    'null',
  ])('is refused when no gateway gives it: %s', (body) => {
    expect(answered(scan, body)).toMatchObject({ code: 'HF_PROTOCOL', outcome: 'not_applied' });
  });

  it.each(['', 'null', '{}', '{"deleted":"7"}', '<html>'])(
    'leaves open what became of a removal: %s',
    (body) => {
      expect(answered(remove, body)).toMatchObject({ code: 'HF_PROTOCOL', outcome: 'unknown' });
    },
  );

  const continuationAt = (key: string): string =>
    `"position":{"key_base64url":"${base64Url(utf8(key))}","keyspace_id":42}`;

  it('continues at the position, also after a page without rows', () => {
    const row = '{"key_base64url":"YmI","revision":7,"content_type":"application/json","base64":"e30="}';
    const body = (tail: string): string => `{"rows":[${row}],"count":1,"revision":9${tail}}`;
    const page = answered(scan, body(`,${continuationAt('bc')}`)) as OpResult;
    expect(page.keyspaceId).toBe(42);
    expect(page.resumeKey).toEqual(utf8('bc'));
    expect((answered(scan, body('')) as OpResult).resumeKey).toBeUndefined();
    const empty = answered(scan, `{"rows":[],"count":0,${continuationAt('bd')}}`) as OpResult;
    expect([empty.rowCount, empty.resumeKey]).toEqual([0, utf8('bd')]);
    const rows = page.rows();
    rows.next();
    expect([rows.key, rows.value, rows.revision]).toEqual([utf8('bb'), utf8('{}'), 7 as Revision]);
  });

  it('is read with members in any order, and with unknown ones', () => {
    const row =
      '{"base64": "MS4w" ,"unknown":{"a":[1]},"revision":7,"content_type":"application/json","key_base64url":"YmI"}';
    const page = answered(
      scan,
      `{ "took_ms": 3, "count": 1, "rows": [ ${row} ], "revision": 9 }`,
    ) as OpResult;
    const rows = page.rows();
    expect(rows.next()).toBe(true);
    expect([rows.key, rows.value, rows.revision]).toEqual([utf8('bb'), utf8('1.0'), 7]);
  });

  it('returns where a count continues, and never reports a part as the total', () => {
    const count: Operation = { ...scan, countOnly: true };
    expect((answered(count, '{"count":3}') as OpResult).count).toBe(3);
    const cut = answered(count, `{"count":5,${continuationAt('b')}}`) as OpResult;
    expect([cut.count, cut.resumeKey]).toEqual([5, utf8('b')]);
    expect(answered(count, '{"count":5,"cursor":"Ag"}')).toMatchObject({ code: 'HF_UNSUPPORTED' });
  });

  it('repeats the deletion of the interval where it cannot follow a cursor', () => {
    expect((answered(remove, '{"deleted":5,"cursor":"Ag"}') as OpResult).resumeKey).toEqual(remove.key);
  });
});

it('base64 of both alphabets, padded or not, is read', () => {
  for (const [text, bytes] of [
    ['', []],
    ['-_8', [251, 255]],
    ['+/8=', [251, 255]],
    ['AAEC', [0, 1, 2]],
    ['AA==', [0]],
  ] as const) {
    expect([...fromBase64(text)]).toEqual(bytes);
  }
});
