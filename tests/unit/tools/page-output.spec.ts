import { expect, it } from 'vitest';
import { isSameOutput } from '../../framework/page-output.ts';

it.each([
  ['indented JSON', '{"a":[1,2]}', '{\n  "a": [1, 2]\n}\n'],
  ['another revision', '{"revision":128298557063169}', '{"revision":2123456789012}\n'],
  ['another id of a request', '{"request_id":"a-cd_fgh-1z"}', '{"request_id":"IhDhLqSJ-2"}\n'],
  ['an id that has only digits', '1234567890123456 revoked', 'ad43354635c40b12 revoked\n'],
  ['other widths of columns', 'ID  STATE\n10  ready\n', 'ID    STATE\n10    ready\n'],
  [
    'headers in another order',
    'HTTP/1.1 200 OK\r\nB: 2\r\nA: 1\r\n\r\nx',
    'HTTP/1.1 200 OK\nA: 1\nB: 2\n\nx\n',
  ],
  ['an omitted part of a line', '{"cursor":"a+b","n":1}', '{"cursor":"…","n":1}\n'],
  ['omitted lines', 'first\nsecond\nthird\nlast\n', 'first\n…\nlast\n'],
  ['omitted lines after a masked value', '8  default/a  2  2,3,4\nreason\n', '8  default/a  3  2,3,4\n…\n'],
  ['omitted lines at the end, where there are none', 'first\n', 'first\n…\n'],
])('accepts %s', (_, printed, shown) => {
  expect(isSameOutput(printed, shown)).toBe(true);
});

it.each([
  ['another value', '{"count":3}', '{"count":2}\n'],
  ['a member that the page lacks', '{"count":3,"more":true}', '{"count":3}\n'],
  ['a line that the page lacks', 'first\nsecond\n', 'first\n'],
  ['a missing revision', '{"revision":0}', '{"revision":2123456789012}\n'],
  ['another id that the caller has chosen', '{"request_id":"order-8"}', '{"request_id":"order-7"}\n'],
  ['lines that are joined', 'first second\n', 'first\nsecond\n'],
  ['several lines for a part of one', 'a b\nc d\n', 'a … d\n'],
  ['any character for a dot', '1x5\n', '1.5\n'],
  ['output where the page has none', 'surprise\n', ''],
])('rejects %s', (_, printed, shown) => {
  expect(isSameOutput(printed, shown)).toBe(false);
});
