import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { refuseRepeatedKeys } from './repeated-keys.ts';

it('finds every repeated key while its table grows, and no other', async () => {
  const records = Array.from({ length: 5003 }, (_, i) => ({
    line: i + 1,
    entry: { key: Buffer.from(`k${i % 5000}`) },
  }));
  const reasons: string[] = [];
  for await (const record of refuseRepeatedKeys(Readable.from(records)))
    if ('reason' in record) reasons.push(`${record.line}: ${record.reason}`);
  expect(reasons).toEqual(
    [1, 2, 3].map((line) => `${5000 + line}: its key "k${line - 1}" is that of line ${line}`),
  );
});
