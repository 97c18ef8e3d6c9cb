import { HoldfastError } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { parseGateways, parseTarget } from './target.ts';

describe('parseTarget', () => {
  it('reads one address and many, without duplicates', () => {
    expect(parseTarget('holdfast://127.0.0.1:7711')).toEqual(['127.0.0.1:7711']);
    expect(parseTarget('holdfast://a.example:1,[::1]:65535,a.example:1/')).toEqual([
      'a.example:1',
      '[::1]:65535',
    ]);
  });

  it.each([
    'http://127.0.0.1:7700',
    'holdfast://',
    'holdfast://host',
    'holdfast://host:0',
    'holdfast://host:65536',
    'holdfast://host:1,,host:2',
    'holdfast://user@host:1',
    'holdfast://host:1/path',
  ])('refuses %s', (target) => {
    expect(() => parseTarget(target)).toThrow(HoldfastError);
  });
});

describe('parseGateways', () => {
  it('recognizes gateways', () => {
    for (const target of ['http://127.0.0.1:7700', 'https://db.example', 'http://[::1]:7700/']) {
      expect(parseGateways(target)).toEqual([target.replace(/\/$/, '')]);
    }
    expect(parseGateways('holdfast://127.0.0.1:7711')).toBeUndefined();
  });

  it('reads several, with or without their scheme, without duplicates', () => {
    expect(parseGateways('https://a:1,b,https://[::1]:3/,a:1')).toEqual([
      'https://a:1',
      'https://b',
      'https://[::1]:3',
    ]);
  });

  it.each([
    'http://',
    'http://host:0',
    'https://user:secret@host',
    'http://host/path',
    'http://host?a=b',
    'http://a:1,',
    'https://a:1,http://b:2',
  ])('refuses %s', (target) => {
    expect(() => parseGateways(target)).toThrow(HoldfastError);
  });
});
