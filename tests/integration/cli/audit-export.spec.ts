import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { command } from '../../framework/command.ts';

it.each([
  ['1', 'the records 2 to 7 have been removed'],
  ['7', undefined],
])(
  'holdfast audit export --after %s writes the rest, and fails if retention has left a gap',
  async (after, warning) => {
    const page = { records: [{ sequence: 8 }], head: { sequence: 8 }, cursor: 8, more: false };
    await using gateway = createServer((_, response) => response.end(JSON.stringify(page))).listen(
      0,
      '127.0.0.1',
    );
    await once(gateway, 'listening');
    const url = `http://127.0.0.1:${(gateway.address() as AddressInfo).port}`;
    expect(await command(['audit', 'export', '--after', after, '--url', url], {})).toMatchObject({
      code: warning === undefined ? 0 : 1,
      out: '{"sequence":8}\n',
      err: warning === undefined ? '' : expect.stringContaining(warning),
    });
  },
);
