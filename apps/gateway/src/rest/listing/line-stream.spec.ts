import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { createSlowReply } from '../../../test/slow-reader.ts';
import { LineStream } from './line-stream.ts';

it('waits for a slow reader, and writes the rest when it reads again', async () => {
  const { reply, output } = createSlowReply();
  const lines = '{"n":1}\n'.repeat(1000);
  const written = new LineStream(reply, 'application/x-ndjson').write(lines);
  await setImmediate();
  expect(output.writableLength).toBeLessThan(lines.length / 2);

  let text = '';
  output.on('data', (piece: string) => (text += piece));
  await setImmediate();
  expect(text).toBe(lines);
  await written;
});
