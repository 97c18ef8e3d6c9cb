import type { IncomingMessage } from 'node:http';
import { expect, it } from 'vitest';
import { newTemporaryToken } from '../temporary/temporary-token.ts';
import { takeTokenFromAddress } from './token-in-address.ts';

const { token } = newTemporaryToken();

function taken(url: string, method = 'GET', headers: Record<string, string> = {}) {
  const request = { url, originalUrl: url, method, headers };
  const address = takeTokenFromAddress(request as unknown as IncomingMessage);
  expect(JSON.stringify([request.url, request.originalUrl])).not.toContain('access_token=');
  expect(request.url).toBe(address);
  return { address, authorization: headers['authorization'] };
}

it.each([
  [`/w?access_token=${token}`, '/w'],
  [`/w?prefix=a%26&access_token=${token}&from=7`, '/w?prefix=a%26&from=7'],
  ['/w?prefix=access_tokens', '/w?prefix=access_tokens'],
  ['/w', '/w'],
])('leaves no token in %s', (url, address) => {
  const authorization = url.includes(token) ? `Bearer ${token}` : undefined;
  expect(taken(url)).toEqual({ address, authorization });
});

it('counts for reading alone, for temporary tokens alone, and behind the header field', () => {
  const url = `/w?access_token=${token}`;
  expect(taken(url, 'PUT')).toEqual({ address: '/w', authorization: undefined });
  const key = 'hf_0123456789abcdef_0123456789012345678901234567890123456789012';
  expect(taken(`/w?access_token=${key}`)).toEqual({ address: '/w', authorization: undefined });
  expect(taken(url, 'GET', { authorization: 'Bearer x' }).authorization).toBe('Bearer x');
});
