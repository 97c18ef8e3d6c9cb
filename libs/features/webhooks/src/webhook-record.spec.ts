import { expect, it } from 'vitest';
import {
  listValidSecrets,
  rotateSecrets,
  WEBHOOK_SECRETS_MAX,
  type WebhookSecret,
} from './webhook-record.ts';

const validAt = (secrets: readonly WebhookSecret[], nowMs: number): string =>
  listValidSecrets(secrets, nowMs)
    .map(({ wrapped }) => wrapped)
    .join('');

it('a second rotation neither ends nor prolongs the overlap of the first', () => {
  const secrets = rotateSecrets(rotateSecrets([{ wrapped: 'a' }], 'b', 100, 0), 'c', 100, 50);
  expect([99, 100, 150].map((nowMs) => validAt(secrets, nowMs))).toEqual(['cba', 'cb', 'c']);
});

it('limits the valid secrets, and removes all earlier ones with an overlap of 0', () => {
  let secrets: readonly WebhookSecret[] = [{ wrapped: 'a' }];
  while (secrets.length < WEBHOOK_SECRETS_MAX) secrets = rotateSecrets(secrets, 'b', 100, 0);
  expect(() => rotateSecrets(secrets, 'c', 100, 0)).toThrow('at most 4 valid secrets');
  expect(rotateSecrets(secrets, 'c', 0, 0)).toEqual([{ wrapped: 'c' }]);
});
