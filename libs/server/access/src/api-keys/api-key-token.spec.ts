import { bearerToken } from '@holdfast/http';
import { describe, expect, it } from 'vitest';
import { apiKeyId, newApiKey } from './api-key-token.ts';

describe('API keys', () => {
  it('show their id, and are never the same', () => {
    const keys = Array.from({ length: 100 }, () => newApiKey());
    for (const { id, token } of keys) {
      expect(apiKeyId(token)).toBe(id);
      expect(bearerToken(`Bearer ${token}`)).toBe(token);
    }
    expect(new Set(keys.map(({ token }) => token)).size).toBe(100);
  });

  it('are nothing else', () => {
    const { token } = newApiKey();
    for (const other of [
      `${token}x`,
      token.slice(0, -1),
      token.toUpperCase(),
      ` ${token}`,
      'hf_dev_x',
      'a.b.c',
    ])
      expect(apiKeyId(other)).toBeUndefined();
  });
});
