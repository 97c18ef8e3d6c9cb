import { expect, it } from 'vitest';
import { planText, ResultTable } from './result-table.ts';

it('has heads over the first page, and again when a page has other columns', () => {
  const table = new ResultTable();
  expect(table.page(['{"name":"Ada","age":36}', '{"name":"Bob"}'])).toBe('name  age\nAda   36\nBob   -');
  expect(table.page(['{"name":"Cyd","age":null}'])).toBe('Cyd  null');
  expect(table.page(['{"name":"Dan","City":["Bern",{"n":1}]}'])).toBe(
    'name  age  City\nDan   -    ["Bern",{"n":1}]',
  );
});

it('has the columns of the statement in their order, also those that no row has', () => {
  expect(new ResultTable().page(['{"b":1}', '{"a":2}'], ['a', 'constructor', 'b'])).toBe(
    'a  constructor  b\n-  -            1\n2  -            -',
  );
});

it('keeps digits, and shows what would move lines or command the terminal', () => {
  const rows = ['{"n":12345678901234567890.10,"text":"a\\nb\\u001b[2J\\u009b"}'];
  expect(new ResultTable().page(rows)).toBe(
    'n                        text\n12345678901234567890.10  "a\\nb\\u001b[2J\\u009b"',
  );
});

it('shows a plan as a tree', () => {
  const actual = { given: 2, rows: 3, entries: 0, bytes: 174, ms: 3.6 };
  const scan = { step: 'full scan', estimatedRows: 3 };
  const range = {
    step: 'range 1',
    actual,
    from: [{ step: 'filter', detail: "city = 'Bern'", from: [scan] }],
  };
  expect(planText({ step: 'merge', from: [range] })).toBe(
    [
      'merge',
      '  range 1: 2 given of 3 rows and 0 entries read, 174 bytes, 4 ms',
      "    filter: city = 'Bern'",
      '      full scan: about 3 rows',
    ].join('\n'),
  );
});
