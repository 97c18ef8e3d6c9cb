/** The sources of the golden log. A recorded case never changes, so anything new needs a new name. */
import { MUST_MATCH } from '@holdfast/expression';
import { PATCHED_PUT, PatchFlag } from '@holdfast/wire';
import { Resolution } from '../../../src/log/commands/command.ts';
import {
  answerCheck,
  type Command,
  condition,
  createIndex,
  createOptimistically,
  createWithResult,
  load,
  decideGroup,
  patch,
  prepareAlone,
  prepareGroup,
  put,
  changeRows,
  putRows,
  readCheck,
  resolveGroup,
  setSchema,
  statement,
} from './commands.ts';

const NUMBERS = [
  '{"a":7,"b":2}',
  '{"a":-5.5,"b":2}',
  '{"a":0.1,"b":0.2}',
  '{"a":2.5,"b":0}',
  '{"a":1,"b":3}',
  '{"a":-0.0,"b":-1}',
  '{"a":9007199254740993,"b":10}',
  '{"a":1e300,"b":1e299}',
  '{"a":1.255,"b":2}',
  '{"a":" +.75 ","b":1}',
  '{"a":"True"}',
  '{"a":true}',
  '{}',
];
const TEXTS = [
  '{"a":" Ab,cD,,e ","b":","}',
  '{"a":"İΣς ẞß😀x","b":"😀"}',
  String.raw`{"a":"\t\u0041%\u00a0","b":"_A\\%_"}`,
  '{"a":"aaab","b":"aab"}',
  '{"a":"","b":""}',
  '{"a":[1],"b":1}',
  '{}',
];
const MIXED = [
  '{"a":1,"b":1.0}',
  '{"a":10,"b":9}',
  '{"a":"1","b":1}',
  '{"a":false,"b":true}',
  String.raw`{"a":"😀","b":"\ufffd"}`,
  '{"a":[1,2],"b":[1]}',
  '{"a":{"x":1,"y":2},"b":{"y":2,"x":1}}',
  '{"a":"2026-01-02T10:00:00Z","b":"2026-01-02T10:00:00.000Z"}',
  '{"a":0,"a":2,"b":2}',
  '{"a":null,"b":false}',
  '{}',
];
const ARRAYS = [
  '{"a":[1, 2.50,"1",null,1.0],"b":1}',
  '{"a":[{"x":[1,2]},{"x":[3]},{}],"b":{}}',
  '{"a":[],"b":null}',
  '{"a":[0.1,0.2],"b":[0.2]}',
  '{"a":"x","b":"x"}',
  '{}',
];
const TIMES = [
  '2026-01-02T10:00:00Z',
  '2026-01-02t15:45:00.000+05:45',
  '2026-01-02 10:00',
  '2026-01-02 02:00:00,000001-08',
  '2026-01-02 10:00:00 UTC',
  '2026-08-31T23:59:59.9999999999-0100[Atlantic/Cape_Verde]',
  '2026-01-02',
  '2016-12-31T23:59:60Z',
  '1969-12-31T23:59:59.5Z',
  '0000-01-01T00:00+01',
  '2026-02-29',
  '2026-01-02-db.tar.gz',
  1_767_348_000_000,
  undefined,
].map((t) => JSON.stringify({ t, u: '2026-01-02T10:00:00.000Z' }));
const TIME_ARRAYS = [
  '{"ts":["soon","2026-01-02T02:00:00+02:00"]}',
  '{"ts":["2026-01-03",null]}',
  '{"ts":[]}',
];
const DOCUMENTS = [
  '{ "a": 1.50, "o": {"x": 1, "y/~": [2]}, "list": [1, "b", 1.0] }',
  '{"a":0,"a":"text"}',
  '[1]',
];
const ALL = Object.keys(DOCUMENTS);
const YEAR_2100_MS = 4_102_444_800_000;

const compare = (left: string, right: string): string =>
  ['=', '<>', '<', '<=', '>', '>='].map((operator) => `${left} ${operator} ${right}`).join('; ');

/** Stores the value of the nth expression in the field `rn` of each row, unless it is NULL. @param expressions separated by semicolons */
function evaluate(rows: readonly string[], expressions: string): Command[] {
  return [
    put(rows),
    ...expressions
      .split('; ')
      .map((one, i) =>
        statement(`UPDATE k SET r${i} = ${one} WHERE (${one}) IS NOT NULL`, Object.keys(rows)),
      ),
  ];
}

function jsonPatches(...operations: readonly object[]): Command[] {
  return [
    put(DOCUMENTS),
    ...operations.map((one) =>
      patch(JSON.stringify([one].flat()), ALL, PatchFlag.jsonPatch | PatchFlag.returnsNew),
    ),
  ];
}

/** The first half of the rows gets its entries from the build, and the other one from writes. */
function indexed(
  rows: readonly string[],
  ...indexes: readonly (readonly [fields: string, where?: string])[]
): Command[] {
  const entries = Object.entries(rows);
  return [
    put(Object.fromEntries(entries.slice(0, rows.length >> 1))),
    ...indexes.flatMap(([fields, where], i) => createIndex(i + 1, fields.split(' '), where)),
    put(Object.fromEntries(entries.slice(rows.length >> 1))),
  ];
}

/** Schemas, each with valid and invalid values. */
const SCHEMAS: Readonly<Record<string, string>> = {
  '{"type":"null"}': 'null 0',
  '{"type":"boolean"}': 'false "true"',
  '{"type":"integer"}': '1.0 1e2 1.5',
  '{"type":["string","null"]}': '"" null {}',
  '{"const":{"a":1,"b":[2]}}': '{"b":[2.0],"a":1} {"a":1}',
  '{"enum":["a",1,null]}': String.raw`"\u0061" 1.0 null true`,
  '{"type":"number","minimum":1,"maximum":9007199254740992}': '1 0.99 9007199254740992 9007199254740993 "1"',
  '{"exclusiveMinimum":0,"exclusiveMaximum":1,"multipleOf":0.1}': '0 0.3 0.35 1',
  '{"type":"string","minLength":2,"maxLength":3}': '"😀" "ab" "😀😀😀" "abcd" 1',
  [String.raw`{"pattern":"^(a|[^a-c]\\d{2,3})+\\w?\\p{Lt}*\\s*.$"}`]: String.raw`"ax12_ǅ\t😀" "b12x" "x1x" "a\n" 1`,
  '{"format":"date"}': '"2024-02-29" "2100-02-29" "2026-3-1"',
  '{"format":"time"}': '"23:59:60Z" "10:00:00.5+02:00" "10:00:00" "24:00:00Z"',
  '{"format":"date-time"}':
    '"2026-01-02t10:00:00.123456z" "2026-01-02T10:00:00-08:00" "2026-01-02" "2026-01-02T10:00Z"',
  '{"format":"uuid"}': '"123e4567-E89B-12d3-a456-426614174000" "123e4567"',
  '{"format":"ipv4"}': '"10.0.0.255" "10.0.0.256" "10.0.0.01"',
  '{"format":"ipv6"}': '"::1" "::ffff:10.0.0.1" "1::2::3"',
  '{"format":"email","title":"annotations have no effect"}': '"x"',
  '{"type":"array","prefixItems":[{"const":1}],"items":{"minimum":2},"minItems":1,"maxItems":2}':
    '[1] [1,2] [] [2] [1,1] [1,2,3] {}',
  '{"contains":{"const":1},"minContains":2,"maxContains":3}': '[1,2] [1,2,1] [1,1,1] [1,1,1,1]',
  '{"uniqueItems":true}': '[1,"1"] [1,1.0] [{"a":1,"b":2},{"b":2,"a":1}]',
  '{"type":"object","properties":{"a":{"const":1}},"required":["a"],"patternProperties":{"^x":{"const":2}},"additionalProperties":false}':
    '{"a":1,"xy":2} {} {"a":2} {"a":1,"x":1} {"a":1,"b":1} {"a":2,"a":1} []',
  '{"propertyNames":{"maxLength":1},"minProperties":1,"maxProperties":2}':
    '{} {"a":1} {"ab":1} {"a":1,"b":1,"c":1}',
  '{"dependentRequired":{"a":["b"]},"dependentSchemas":{"c":{"required":["a"]}}}':
    '{"b":1} {"a":1} {"c":1} {"a":1,"b":1,"c":1}',
  '{"allOf":[{"minimum":1},{"not":{"const":4}}],"anyOf":[{"maximum":6},{"const":9}],"oneOf":[{"multipleOf":2},{"multipleOf":3}]}':
    '-2 1 2 4 6 8 9',
  '{"if":{"minimum":5},"then":{"const":6},"else":{"const":1}}': '1 2 5 6',
  '{"anyOf":[{"properties":{"a":true},"prefixItems":[true]}],"unevaluatedProperties":false,"unevaluatedItems":false}':
    '{"a":1} {"b":1} [1] [1,2]',
  '{"$schema":"https://json-schema.org/draft/2020-12/schema","$id":"https://example.com/a","$defs":{"x":{"$anchor":"x","minimum":1,"$ref":"b"}},"definitions":{"y":{"$id":"b","maximum":2}},"$ref":"#x","items":{"$ref":"#/$defs/x"}}':
    '0 1 3 [2] [3]',
};

const ORDERED_UPDATE = 'UPDATE k SET n = n + 1 WHERE n < 3 ORDER BY t DESC NULLS FIRST, a LIMIT 1';
const EXPLOSION = "REPLACE(REPLACE(a, 'x', a), 'x', a)";

export const CASES: Readonly<Record<string, readonly Command[]>> = {
  arithmetic: evaluate(NUMBERS, 'a + b; a - b; a * b; a / b; a % b; -a; a + 0.5'),
  rounding: evaluate(NUMBERS, 'ABS(a); CEIL(a); FLOOR(a); ROUND(a); ROUND(a, b)'),
  casts: evaluate(NUMBERS, 'a::integer; a::numeric; a::text; a::boolean'),
  text: evaluate(
    TEXTS,
    "a || b; LOWER(a); CASEFOLD(a); TRIM(a); LENGTH(a); SUBSTRING(a, 7); SUBSTRING(a, 0, 3); REPLACE(a, b, '-'); SPLIT_PART(a, b, 2); SPLIT_PART(a, b, -1)",
  ),
  checksums: evaluate(TEXTS, 'CRC32(a)'),
  patterns: evaluate(
    TEXTS,
    "a LIKE b; a LIKE '%ab%'; a ILIKE '%ab%'; a LIKE '%ß_x'; a LIKE '%!%_' ESCAPE '!'",
  ),
  'comparisons of fields': evaluate(MIXED, compare('a', 'b')),
  'comparisons with constants': evaluate(MIXED, `${compare('a', '2')}; ${compare("'1'", 'a')}`),
  'comparisons of computed values': evaluate(MIXED, compare('COALESCE(a, b)', 'COALESCE(b, 1)')),
  logic: evaluate(
    MIXED,
    "a > 1 AND b; a > 1 OR b; NOT a; a IS NULL; a IS MISSING; TYPE(a); CASE WHEN a > 1 THEN 'x' WHEN b THEN a END; NULLIF(a, b)",
  ),
  lists: evaluate(MIXED, "a IN (10, b); a NOT IN (1, '1'); a IN (1, 2, 3, 4, 5, 6, FALSE, '😀')"),
  elements: evaluate(
    ARRAYS,
    'a[1]; a[-1]; a[*].x[*]; b IN a; 1 IN a; ANY e IN a SATISFIES 3 IN e.x END; EVERY e IN a SATISFIES e > 0 END',
  ),
  'functions of arrays': evaluate(
    ARRAYS,
    'ARRAY_APPEND(a, b); ARRAY_REMOVE(a, b); ARRAY_SUM(a); ARRAY_OVERLAP(a, b); LENGTH(a); {x: COALESCE(b, NULL)}; a::text',
  ),
  'comparisons of times': evaluate(
    TIMES,
    `${compare('t', 'u')}; ${compare('t', "'2026-01-02T12:00+02'")}; t IN (u, '2017-01-01'); t IN (${[1, 2, 3, 4, 5, 6, 7, 8].map((day) => `'2026-01-0${day}T10:00Z'`).join()})`,
  ),
  'functions of times': evaluate(
    TIMES,
    "t::timestamptz; t::date; TIME_MS(t); TIME(TIME_MS(t)); t - u; t - INTERVAL '1 day 1 us'",
  ),
  'truncated times': evaluate(
    TIMES.slice(5),
    ['second', 'minute', 'hour', 'day', 'week', 'month', 'quarter', 'year']
      .map((unit) => `DATE_TRUNC('${unit}', t)`)
      .join('; '),
  ),
  'parts of times and months': evaluate(
    TIMES,
    [
      ...'epoch second minute hour day dow isodow doy week month quarter year isoyear'
        .split(' ')
        .map((part) => `EXTRACT(${part} FROM t)`),
      "t + INTERVAL '1 year 1 month'",
    ].join('; '),
  ),
  'arrays of times': evaluate(TIME_ARRAYS, "'2026-01-02' IN ts; '2026-01-02' < ANY(ts)"),
  columns: [
    put(['{}', '{}'], 'application/ld+json', YEAR_2100_MS),
    statement('UPDATE k SET a = [_key, _revision, _content_type, _expires_at] WHERE TRUE', ['0']),
    statement(
      '[6,[],[["update",[],[[["a"],["column","key bytes"]],[["b"],["call","COALESCE",[["column","lease id"],0]]]],[],[]]]]',
      ['1'],
    ),
  ],
  conditions: [
    put(['{"due":"2026-01-02T10:00:00Z"}', '{"due":"1999-01-01"}']),
    put({ 2: '{"due":"1999-01-01"}' }, 'text/plain', YEAR_2100_MS),
    ...[
      "due <> '2026-01-02T10:00:00.000Z'",
      "due::timestamptz <> '2026-01-02T10:00:00.000Z'",
      'due < NOW()',
      '_expires_at > NOW()',
      'due IS NULL',
      'due',
    ].map((text) => condition(text, [...ALL, 'absent'])),
  ],
  'invalid programs': [
    put(['{}']),
    ...[
      '[',
      '[6,[],["slot",0]]',
      '[6,[],["call","UPPER",["a"]]]',
      '[6,[],["call","DATE",[0,"UTC"]]]',
      '[6,[],["constant",0]]',
    ].map((text) => condition(text, ['0'])),
    statement('[6,[],[]]', ['0']),
    readCheck('[', 1, { newestRevision: 10 }),
  ],
  assignments: [
    put(DOCUMENTS),
    ...[
      'SET a = a + 1, old = a',
      'SET p.q = 1.0e1, list[1] = o',
      'SET n = nothing',
      'SET a.x = 1',
      'SET list[9] = 1',
      'SET a = 1 / (a - a)',
      'REMOVE a, o.x, nothing.x',
    ].flatMap((change) => ALL.map((key) => statement(`UPDATE k ${change} WHERE TRUE`, [key]))),
  ],
  upserts: [
    put(['{"n":1}', '{"n":9}'], undefined, YEAR_2100_MS),
    put({ text: 'x' }, 'text/plain'),
    statement(
      "INSERT INTO k (_key, n) VALUES ('0', 2), ('1', 3), ('2', 4.0) ON CONFLICT DO UPDATE SET n = k.n + excluded.n WHERE k.n < 5",
      ALL,
    ),
    ...['text', 'other'].map((key) =>
      statement(
        "INSERT INTO k (_key, n) VALUES ('text', 1) ON CONFLICT DO UPDATE SET _value = excluded._value",
        [key],
      ),
    ),
  ],
  deletions: [
    put(TIMES),
    statement("DELETE FROM k WHERE t <= '2026-01-02T10:00Z'", [...Object.keys(TIMES), 'absent']),
  ],
  guards: [
    put(['{"n":1,"t":"2026-01-02"}', '{"n":1}']),
    ...['2026-01-02T02:00+02', '2026-01-03', '2026-01-02', '2026-01-02'].map((t) =>
      statement(ORDERED_UPDATE, ['0'], JSON.stringify({ t })),
    ),
    statement(ORDERED_UPDATE, ['1'], '{}'),
    ...ALL.map((key) => statement('DELETE FROM k WHERE n = 2 LIMIT 1', [key], MUST_MATCH)),
  ],
  'checks of reads': [
    put(TIMES),
    ...[3, 4, 5].map((count) => readCheck('t = u', count)),
    readCheck('t = u', 2, { firstKey: '2' }),
    put({ unrelated: '{}' }),
    readCheck('t = u', 4),
    readCheck('t = u', 4, { revision: 11 }),
    readCheck('t = u', 4, { index: 1 }),
    ...createIndex(1, ['+t::timestamptz']),
    readCheck('t = u', 4, { index: 1 }),
    readCheck('t = u', 4, { keyspace: 99 }),
    readCheck('t = u', 4, { newestRevision: 15 }),
  ],
  'groups across ranges': [
    prepareGroup(1, [Resolution.success, Resolution.failure, Resolution.success, Resolution.success]),
    resolveGroup(1, [
      { resolution: Resolution.success, revision: 50 },
      { resolution: Resolution.failure, revision: 51 },
      { resolution: Resolution.success, revision: 52 },
    ]),
    prepareGroup(2, [Resolution.dropped, Resolution.success]),
    decideGroup([{ key: 'a' }, { key: 'a', fails: true }, { key: 'a' }, { key: 'b' }]),
  ],
  'locks on an index': [
    put(['{"a":1}']),
    ...createIndex(1, ['+a'], 'a = 1'),
    prepareAlone(1, readCheck('a = 1', 1, { index: 1, newestRevision: 10 })),
    put({ 0: '{"a":2}', inside: '{"a":1}', outside: '{"a":2}' }),
  ],
  'checks of answers': [
    put(['{"a":1,"b":2.0}', '{"a":1,"b":2}', '{"a":0,"b":2.0}', '{"a":1,"b":null}', '{"a":1}']),
    ...['{"a":1,"b":2.0,"c":3}', '{"a":1}', '{"a":0}', undefined].map((seen) =>
      answerCheck('SELECT b, a + 1 AS c FROM k WHERE a > 0', seen),
    ),
    answerCheck('SELECT b FROM k', '{"b":2}', { keyspace: 99 }),
    answerCheck('', undefined, { revision: 11 }),
    answerCheck('', undefined, { revision: 0 }),
    answerCheck('[', undefined),
  ],
  'several changes of a row': [
    put(['{"n":1}', '{"n":5}']),
    statement('UPDATE k SET n = n + 1 WHERE TRUE; UPDATE k SET m = n, r = _revision WHERE n < 5', ['0', '1']),
    statement('UPDATE k SET n = 7 WHERE TRUE; UPDATE k SET n = 8 WHERE n < 5', ['0'], MUST_MATCH),
    statement('UPDATE k SET n = 7 WHERE TRUE; DELETE FROM k WHERE n = 7', ['1']),
  ],
  'merge patches': [
    put(DOCUMENTS),
    patch('{"a":null,"o":{"x":2.0,"z":{"gone":null}},"list":[null]}', [...ALL, 'absent']),
    patch('"text"', ['2'], PatchFlag.returnsOld),
    patch('{', ['0']),
    patch('{"n":1,"n":2}', ['0']),
  ],
  'flags of patches': [
    put(['{}', '{}'], undefined, YEAR_2100_MS),
    put({ text: '{}' }, 'text/plain'),
    patch('{"a":1}', ['0', 'text', 'new'], PatchFlag.creates | PatchFlag.keepsExpiry),
    patch('{"a":null}', ['1', 'text'], PatchFlag.replaces),
    ...[12, 13].map((bytesMax) => patch('{"b":2}', ['new'], 0, bytesMax)),
  ],
  'add, remove and replace': jsonPatches(
    { op: 'add', path: '/o/y~1~0/-', value: 3 },
    { op: 'add', path: '/0', value: null },
    { op: 'remove', path: '/a' },
    { op: 'replace', path: '/list/1', value: {} },
    { op: 'remove', path: '/list/01' },
  ),
  'move, copy and test': jsonPatches(
    [
      { op: 'test', path: '/a', value: 1.5 },
      { op: 'move', from: '/list/0', path: '/list/2' },
    ],
    { op: 'copy', from: '/a', path: '/b' },
    { op: 'move', from: '/o', path: '/o/x' },
  ),
  'increments and sets': jsonPatches(
    { op: 'increment', path: '/a', value: 0.1 },
    { op: 'increment', path: '/n', value: -2 },
    { op: 'add_to_set', path: '/list', value: 'b' },
    { op: 'add_to_set', path: '/list', value: 2 },
    { op: 'remove_from_set', path: '/list', value: 1 },
  ),
  'limits of work': [
    put([90, 200].map((length) => JSON.stringify({ a: 'x'.repeat(length) }))),
    condition(`${EXPLOSION} IS NOT NULL`, ['0', '1']),
    readCheck(`a IS NOT NULL AND ${EXPLOSION} IS NULL`, 1, { reads: 1000, newestRevision: 11 }),
    statement(`UPDATE k SET a = ${EXPLOSION} WHERE TRUE`, ['1']),
    patch(
      JSON.stringify(Array.from({ length: 13 }, (_, i) => ({ op: 'copy', from: '', path: `/${i}` }))),
      ['0'],
      PatchFlag.jsonPatch,
    ),
    patch('{"b":1}', ['0', '0', '0']),
  ],
  'indexes of values': indexed([...MIXED, ...NUMBERS, JSON.stringify({ a: 'x'.repeat(1100) })], ['+a -b']),
  'indexes of functions': indexed(TEXTS, ['+LOWER(a)'], ['-CASEFOLD(TRIM(a))']),
  'indexes of elements': indexed(ARRAYS, ['+a'], ['+a[*].x[*]'], ['+b -a[0]']),
  'indexes of times': indexed(TIMES, ['+t'], ['-t::timestamptz'], ['+TIME_MS(t)']),
  'indexes of arrays of times': indexed(TIME_ARRAYS, ['+ts::timestamptz'], ['+ts[*]::timestamptz']),
  'partial indexes of times': indexed(
    TIMES,
    ['+a', "t > '2026-01-02T12:00+02'"],
    ['+a', "t <= '2026-01-02'"],
  ),
  'partial indexes': [
    ...indexed(MIXED, ['+b', "a IN (1, 2, '1') AND b >= 1"], ['+b', 'a IS NULL']),
    patch('{"a":null}', ['0']),
    statement('DELETE FROM k WHERE TRUE', ['2']),
    put({ expiring: MIXED[0] }, undefined, YEAR_2100_MS),
  ],
  ...Object.fromEntries(
    Object.entries(SCHEMAS).map(([text, values]) => [
      `the schema ${text}`,
      [setSchema(text), put(values.split(' '))],
    ]),
  ),
  'a schema after other writes': [
    setSchema('{"properties":{"n":{"maximum":2}}}'),
    put(['{"n":1}']),
    put(['{}'], 'text/plain'),
    patch('{"n":3}', ['0']),
    ...[1, 2].map((n) => statement(`UPDATE k SET n = n + ${n} WHERE TRUE`, ['0'])),
  ],
  'decimals in statements': [
    put(['{"a":12345678901234.5678,"b":0.0001}', '{"a":12345678901234.5,"b":0.00001}']),
    statement(
      'UPDATE k SET sum = a + b, difference = b - a, product = a * a, rest = a % 7, third = a / 3, opposite = -a, size = ABS(-a), rounded = ROUND(a, 4), total = ARRAY_SUM(JSON_ARRAY(a, b)), converted = CAST(a AS NUMERIC) + b, marked = COALESCE(a, CAST(c AS NUMERIC)) + b WHERE TRUE',
      ['0', '1'],
    ),
    statement('UPDATE k SET a = a * a * a WHERE TRUE', ['0']),
    condition('a + b = 12345678901234.5679', ['0', '1']),
    readCheck('a + b = 12345678901234.5679', 1, { revision: 200, newestRevision: 111 }),
    answerCheck('SELECT a + b FROM k', '{"a":12345678901234.5679,"b":0}'),
  ],
  'values of the wrong type': [
    put(['{"n":2,"a":[1],"d":"2020-01-01"}', '{"n":"2","a":[1,"2"],"d":"soon"}', '{"n":2,"o":[{"x":1}]}']),
    ...[
      'n <> 1',
      "n NOT IN (1, 3) AND TYPE(n) = 'number'",
      'o.x IS NULL',
      'o.x = 1',
      'ARRAY_SUM(a) > 0',
      'd < NOW()',
      '_key = n',
    ].flatMap((where) => ['0', '1', '2'].map((key) => condition(where, [key]))),
    ...[
      'UPDATE k SET m = 1 WHERE n <> 1',
      'UPDATE k SET m = COALESCE(ARRAY_SUM(a), o.x, 0) WHERE TRUE',
      'UPDATE k REMOVE o.x WHERE TRUE',
      'DELETE FROM k WHERE o.x IS NULL AND NOT n = 1',
    ].flatMap((text) => ['0', '1', '2'].map((key) => statement(text, [key]))),
  ],
  durations: [
    put(['{"d":"PT90M"}', '{"d":"-P1DT0.0000005S"}', '{"d":"1 day 02:30:00"}', '{"d":"P1M"}', '{"d":5}']),
    ...['0', '1', '2', '3', '4'].map((key) =>
      statement('UPDATE k SET ms = d::interval, twice = DURATION(2 * d::interval) WHERE TRUE', [key]),
    ),
    condition("d::interval > '1 hour'", ['0', '1', '2']),
  ],
  'arrays of times and durations': [
    put([
      '{"v":["2026-01-01T01:00:00+01:00","x"],"d":["PT60M",5]}',
      '{"v":["2026-01-01T00:00:01Z"],"d":["P1D"]}',
    ]),
    condition("ARRAY_OVERLAP(v, [DATE '2026-01-01'])", ['0', '1']),
    condition("d = [INTERVAL '24 hours']", ['0', '1']),
    statement(
      "UPDATE k SET v = ARRAY_REMOVE(v, DATE '2026-01-01'), d = ARRAY_REMOVE(d, INTERVAL '1 hour') WHERE TRUE",
      ['0', '1'],
    ),
  ],
  'parts of different types': [
    put(['{"l":["2"],"o":{"a":"2"}}', '{"l":[3],"o":{"a":3}}']),
    ...['0', '1'].flatMap((key) =>
      ['l <> [2]', 'o <> {a: 2}', 'NOT ARRAY_OVERLAP(l, [2])'].map((text) => condition(text, [key])),
    ),
  ],
  'values that are no durations': [
    put(['{"d":"PT90M"}', '{"d":"P1M"}', '{"d":5}', '{}']),
    ...['0', '1', '2', '3'].map((key) => condition("d > INTERVAL '1 hour'", [key])),
  ],
  'times and durations in calculations': [
    put(['{"v":"2026-01-01","l":["PT1H"]}', '{"v":"PT1H","l":["P1M"]}', '{"v":"x","l":[1]}', '{"v":5}']),
    ...['0', '1', '2', '3'].flatMap((key) =>
      [
        'v + 1 > 0',
        "v + INTERVAL '1 day' > '2026-01-01'",
        "COALESCE(v, DATE '2026-01-01') = '2026-01-01'",
        "l = [INTERVAL '1 hour']",
      ].map((text) => condition(text, [key])),
    ),
  ],
  'increments of decimals': [
    setSchema(
      '{"properties":{"d":{"$ref":"#/$defs/d"},"list":{"items":{"anyOf":[{"$ref":"#/$defs/d"},{"type":"null"}]}},"map":{"additionalProperties":{"format":"decimal"}}},"$defs":{"d":{"type":"number","format":"decimal"}}}',
    ),
    put([
      '{"long":12345678901234.5678,"n":12345678901234.5,"d":12345678901234.5,"list":[12345678901234.5],"map":{"x":12345678901234.5}}',
    ]),
    ...['/long', '/n', '/d', '/list/0', '/map/x'].map((path) =>
      patch(`[{"op":"increment","path":"${path}","value":0.00001}]`, ['0'], PatchFlag.jsonPatch),
    ),
    patch('[{"op":"increment","path":"/d","value":1e-25}]', ['0'], PatchFlag.jsonPatch),
  ],
  'the operation assign': [
    put([
      '{"a":1,"note":"x","n":1.50,"o":{"z":[1]},"list":[{"k":1,"u":1},{"k":2}],"map":{"p":{"u":1},"q":{}}}',
      '{"list":[{"k":3,"u":1}]}',
    ]),
    put({ text: '{"u":1}' }, 'text/plain'),
    patch(
      '[{"op":"assign","path":"","value":{"a":2,"o":{},"list":[{"k":2},{"k":1}],"map":{"p":{}}},"known":{"members":{"note":true,"o":{},"list":{"items":{"members":{"k":true}}},"map":{"others":{}}}}}]',
      ['0', '1', 'text', 'new'],
      PATCHED_PUT,
    ),
    ...['{}', '{"others":false}', '{"other":true}'].map((known) =>
      patch(
        `[{"op":"assign","path":"/o","value":{"y":1},"known":${known}}]`,
        ['0', '1'],
        PatchFlag.jsonPatch,
      ),
    ),
  ],
  'the operation assign with alternatives and carried members': [
    put([
      '{"p":{"t":"a","u":1},"c":2,"list":[{"k":1,"u":1.0},{"k":2,"u":2}]}',
      '{"p":{"t":"b","u":1,"x":1},"list":[{"k":1,"u":2},{"k":2,"u":3}]}',
      '{"p":{"u":1}}',
      '{"p":{"t":"c"}}',
    ]),
    ...['true', '"/0"', 'false'].map((state) =>
      patch(
        `[{"op":"assign","path":"","value":{"p":{"t":"a"},"c":2,"list":[{"k":3,"u":1},{"k":2}]},"known":{"members":{"p":{"anyOf":[{"tags":{"t":["a"]}},{"tags":{"t":["b"]},"required":["u"],"members":{"u":true}}]},"list":{"items":{"members":{"k":true}}}}},"carried":{"c":true,"list":{"0":{"u":${state}}}}}]`,
        ['0', '1', '2', '3', 'new'],
        PATCHED_PUT,
      ),
    ),
  ],
  'the operation assign with definitions, aliases and moved objects': [
    put([
      '{"a":{"n":1},"m":1,"z":1}',
      '{"a":{"n":1,"u":1}}',
      '{"b":{"n":2,"u":1},"m":1,"old":2}',
      '{"old":2}',
      '[]',
    ]),
    ...['0', '1'].map((index) =>
      patch(
        `[{"op":"assign","path":"","partial":true,"value":{"b":{"n":1},"m":3},"known":{"members":{"a":0,"b":${index},"m":true,"old":true},"aliases":{"old":["m"]}},"definitions":[{"members":{"n":true,"next":0}}]}]`,
        ['0', '1', '2', '3', '4'],
        PatchFlag.jsonPatch,
      ),
    ),
  ],
  'a result is recorded only with a success': [
    put(['{}']),
    createWithResult('0', 1),
    createWithResult('1', 2),
    createWithResult('2', 3),
  ],
  'the failure of an optimistic check is not recorded': [
    put(['{}']),
    createOptimistically('0', '1'),
    createOptimistically('1', '0'),
    createOptimistically('1', '2'),
  ],
  'puts without results record only their greatest key': [put(['{}']), load('2', '0'), load('1', '3')],
  'blocks of rows': [
    ...createIndex(1, ['+a']),
    setSchema('{"properties":{"a":{"type":"integer"}}}'),
    putRows('unused', { 1: 1, 3: 3 }, true),
    putRows('unused', { 1: 1, 3: 3 }, true),
    putRows('existing', { 0: 0, 3: 4 }, true),
    putRows('between', { 0: 0, 2: 2 }, true),
    putRows('replacing', { 2: 5, 4: 4 }),
    putRows('invalid', { 4: 6, 5: 'five' }),
  ],
  'blocks of changed rows': [
    ...createIndex(1, ['+a']),
    setSchema('{"properties":{"a":{"type":"integer"}}}'),
    putRows('rows', { 1: 1, 2: 2, 3: 3, 4: 4 }),
    changeRows('first', [
      ['1', 311, 5],
      ['2', 310],
    ]),
    changeRows('first', [
      ['1', 311, 5],
      ['2', 311],
    ]),
    changeRows('first', [['3', 311, 6]]),
    changeRows('second', [
      ['3', 311],
      ['4', 311, 'four'],
    ]),
    changeRows('second', [['2', 311, 7]]),
    changeRows('second', [
      ['3', 311, 3],
      ['4', 311],
    ]),
  ],
  'the keys of a table': [
    setSchema('{}', [
      { name: 'p', type: 'N' },
      { name: 's', type: 'S' },
    ]),
    put({
      '1.5/a': '{"p":1.50,"s":"a"}',
      '1/b': '{"p":2,"s":"b"}',
      '1/c': '{"p":"1","s":"c"}',
      '1/d': '{"p":1}',
    }),
  ],
};
