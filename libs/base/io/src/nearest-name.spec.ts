import { expect, it } from 'vitest';
import { nearestName } from './nearest-name.ts';

const NAMES = [
  'ttl',
  'key_encoding',
  'max_staleness',
  'prefix',
  'HOLDFAST_TLS_CERT_FILE',
  'HOLDFAST_TLS_CERT',
];

it.each([
  ['tll', 'ttl'],
  ['TTL', 'ttl'],
  ['perfix', 'prefix'],
  ['maxStaleness', 'max_staleness'],
  ['HOLDFAST_TLS_CERT_FIL', 'HOLDFAST_TLS_CERT_FILE'],
  ['HOLDFAST_TLS_CRET', 'HOLDFAST_TLS_CERT'],
  ['limit', undefined],
  ['x', undefined],
  ['', undefined],
  ['p'.repeat(100_000), undefined],
])('%s is meant to be %s', (name, meant) => {
  expect(nearestName(name, NAMES)).toBe(meant);
});
