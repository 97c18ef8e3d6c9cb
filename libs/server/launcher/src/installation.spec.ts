import { expect, it } from 'vitest';
import { isOfCheckout } from './installation.ts';

it.each([
  ['/work/holdfast/.holdfast/servers', true],
  // The package before it is published, as the pages for operators run it.
  ['/work/holdfast/packages/server', false],
  ['/srv/app/node_modules/holdfast', false],
])('the bundles in %s are those of npm start: %s', (root, expected) => {
  expect(isOfCheckout(root)).toBe(expected);
});
