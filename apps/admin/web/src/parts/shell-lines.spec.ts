import { expect, it } from 'vitest';
import { cliLine, curlLine } from './shell-lines.ts';

it('sends a value that begins with @ as text, and not the file of that name', () => {
  expect(curlLine('http://gateway', { method: 'PUT', path: '/k', body: '@/etc/passwd' })).toMatch(
    / --data-raw @\/etc\/passwd$/,
  );
});

it('writes both lines, with the token from the environment', () => {
  const put = {
    method: 'PUT',
    path: '/v1/keyspaces/default/keys/a',
    headers: { 'If-Match': '"7"' },
    body: 'x y',
  };
  expect(curlLine('http://127.0.0.1:7700', put)).toBe(
    `curl -H "Authorization: Bearer $HOLDFAST_TOKEN" -X PUT http://127.0.0.1:7700/v1/keyspaces/default/keys/a -H 'If-Match: "7"' --data-raw 'x y'`,
  );
  expect(cliLine('get', "it's")).toBe(String.raw`holdfast get 'it'\''s'`);
});
