import { expect, it } from 'vitest';
import { BUFFERED_LINES_MAX, StartupLog } from './startup-log.ts';

const INFO = '{"level":"info","msg":"serving"}';
const CONNECTING = '{"level":"warn","msg":"cannot connect to a node yet"}';
const WARNING = '{"level":"warn","msg":"the disk is almost full"}';
const ERROR = '{"level":"error","msg":"a table is damaged"}';

function write(lines: readonly string[]): { log: StartupLog; printed: string[] } {
  const printed: string[] = [];
  const log = new StartupLog((_, line) => printed.push(line));
  for (const line of lines) log.write('node-1', line);
  return { log, printed };
}

it('prints errors and crashes at once', () => {
  expect(write([INFO, ERROR, WARNING, 'Segmentation fault']).printed).toEqual([ERROR, 'Segmentation fault']);
});

it('keeps only the unexpected warnings of a successful start, and prints every later line', () => {
  const { log, printed } = write([INFO, CONNECTING, WARNING]);
  log.discardRoutine();
  log.flush();
  log.write('gateway', CONNECTING);
  expect(printed).toEqual([WARNING, CONNECTING]);
});

it('loses no line when its buffer is full', () => {
  const lines = Array.from({ length: BUFFERED_LINES_MAX + 2 }, () => INFO);
  expect(write(lines).printed).toEqual(lines);
});
