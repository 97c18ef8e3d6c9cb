import { expect, it } from 'vitest';
import { AllowList, isAllowListEntry } from './allow-list.ts';

const PUBLIC = '93.184.215.14';
const permits = (entries: string, url: string, address: string): boolean =>
  new AllowList(entries.split(',')).permits(new URL(url), address);

it.each(
  (
    '127.0.0.1 0.0.0.0 10.1.2.3 172.16.0.1 192.168.1.1 169.254.169.254 100.100.100.200 168.63.129.16 192.0.0.192 198.18.0.1 ' +
    '224.0.0.1 255.255.255.255 :: ::1 fe80::1 fe80::1%eth0 fec0::1 fd00:ec2::254 ff02::1 ::ffff:10.0.0.1 ::ffff:7f00:1 ::7f00:1 ' +
    '64:ff9b::a00:1 64:ff9b:1::a00:1 2002:a00:1:: 2001::1'
  ).split(' '),
)('no host name permits the internal address %s', (address) => {
  expect(permits('*,hooks.example.com', 'https://hooks.example.com', address)).toBe(false);
});

it.each([
  ['*', 'https://a.example', PUBLIC, true],
  ['*', 'https://a.example', '2606:4700::1111', true],
  ['*', 'http://a.example', PUBLIC, false],
  ['a.example', 'https://A.example:8443/x', PUBLIC, true],
  ['a.example', 'https://b.a.example', PUBLIC, false],
  ['*.a.example', 'https://b.a.example', PUBLIC, true],
  ['*.a.example', 'https://ba.example', PUBLIC, false],
  ['*.a.example', 'https://b.a.example.org', PUBLIC, false],
  ['10.2.0.0/16', 'http://billing', '10.2.3.4', true],
  ['10.2.0.0/16', 'http://billing', '::ffff:10.2.3.4', true],
  ['10.2.0.0/16', 'http://billing', '10.3.0.1', false],
  ['10.2.0.0/16', 'https://a.example', PUBLIC, false],
  ['::1,127.0.0.1', 'http://localhost', '::1', true],
  ['::1,127.0.0.1', 'http://localhost', '127.0.0.2', false],
])('with %s, %s at %s is permitted: %s', (entries, url, address, expected) => {
  expect(permits(entries, url, address)).toBe(expected);
});

it('accepts only entries with one meaning', () => {
  const valid = ['*', '*.a.example', 'localhost', '10.0.0.0/8', '10.0.0.1', 'fd00::/8'];
  const invalid = [
    '',
    '*a.example',
    'a.*',
    'https://a.example',
    'a.example:443',
    '10/8',
    '10.1',
    '10.0.0.0/33',
  ];
  expect([...valid, ...invalid].filter(isAllowListEntry)).toEqual(valid);
});
